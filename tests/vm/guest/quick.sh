# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# limit: 900
# Runs the guest scripts of `make check-vm QUICK=1`.
. ./lib.sh
export FAULTS="kill stop"
together basics driver cluster stock
