# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# limit: 7200
# Runs the scripts of `make check-vm-debug`, or those named in the kernel parameter rf.scripts.
# They share one boot, because the debug kernel takes minutes to start.
. ./lib.sh
scripts=$(sed -n 's/.*rf.scripts=\([a-z,]*\).*/\1/p' /proc/cmdline | tr , ' ')
# shellcheck disable=SC2086 # words
together ${scripts:-basics limits hold faults paths driver attach filesystems cycles cluster}
