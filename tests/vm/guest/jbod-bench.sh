# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Runs tests/vm/takeover.c for each case of rf.cases=LUNS:LATENCY_MS,... on the kernel command line.
# If the image has the fencer of another tree, the two fencers take turns.
. ./jbodlib.sh
cases=$(sed -n 's/.*rf.cases=\([0-9:,]*\).*/\1/p' /proc/cmdline | tr , ' ')
created=0
fencers=ringfence-fencer
[ ! -e /bin/other-fencer ] || fencers="other-fencer $fencers other-fencer $fencers"
for case in $cases; do
	luns=${case%:*}
	while [ $created -lt $luns ]; do
		created=$((created + 1))
		add_disks $created
	done
	for fencer in $fencers; do
		if result=$(LD_PRELOAD=/bin/rf-latency.so RF_LATENCY_MS=${case#*:} rf-takeover $fencer $luns $((luns > 1 ? 3 : 9)) 2>/tmp/log); then
			ok "$fencer, $luns LUNs, ${case#*:} ms added per command: $result"
		else
			not_ok "$fencer, $luns LUNs: $(tail -n 3 /tmp/log)"
		fi
		grep -v 'is reserved on' /tmp/log | sed 's/^/# /' | head -n 3
	done
done
