# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# limit: 900
# Tests a host whose kernel rejects our unsigned module. The script injects the faults of the
# quick suite and those that are specific to the dm-flakey gate.
. ./lib.sh
export STOCK=1 FAULTS="kill stop resign"
together stock stock-faults cluster
