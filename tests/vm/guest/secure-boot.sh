# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# limit: 900
# A host whose kernel takes no module of ours: the faults of the quick level, and those of its own.
. ./lib.sh
export STOCK=1 FAULTS="kill stop resign"
together stock stock-faults cluster
