# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Runs tests/vm/takeover.c for each case of rf.cases=LUNS:LATENCY_MS,... on the kernel command line.
. ./jbodlib.sh
cases=$(sed -n 's/.*rf.cases=\([0-9:,]*\).*/\1/p' /proc/cmdline | tr , ' ')
created=0
for case in $cases; do
	luns=${case%:*}
	while [ $created -lt $luns ]; do
		created=$((created + 1))
		add_disks $created
	done
	if result=$(LD_PRELOAD=/bin/rf-latency.so RF_LATENCY_MS=${case#*:} rf-takeover $luns $((luns > 1 ? 3 : 9)) 2>/tmp/log); then
		ok "$luns LUNs, ${case#*:} ms added per command: $result"
	else
		not_ok "$luns LUNs: $(tail -n 3 /tmp/log)"
	fi
	grep -v 'commands=5 ' /tmp/log | sed 's/^/# /' | head -n 3
done
