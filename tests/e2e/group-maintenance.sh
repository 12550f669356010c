#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Hands a group of volumes over in maintenance mode. If a reconcile hook fails on the new
# leader, the whole group must return to the previous leader.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
lab_needs jq

lab_conf_more() {
	cat <<-END
		group = db
		[volume log]
		area = $LAB_AREA
		fence = expiry
		group = db
		[hooks]
		dir = $LAB/hooks$1
	END
}

leads_both() { tool "$1" -q is-leader vol0 && tool "$1" -q is-leader log; }

lab_begin 3 --volume log
for i in 1 2 3; do
	mkdir -m 755 "$LAB/hooks$i"
	printf '#!/bin/sh\n[ ! -e "%s-$1-$2" ]\n' "$LAB/fails$i" >"$LAB/hooks$i/check"
	chmod 755 "$LAB/hooks$i/check"
done
lab_nodes 1 2 3
must 10 "a node leads" lab_find_leader
old=$LAB_LEADER
must 5 "it leads the group" leads_both "$old"
expect_exit 0 "$LAB_BIN/ringfence" maintenance on --for 1h --reason test "$LAB_AREA"

for volume in vol0 log; do
	new=$((old % 3 + 1))
	expect_exit 0 tool "$old" handover $volume --to $new
	must 5 "a handover of $volume moves the group" leads_both $new
	old=$new
done

for volume in vol0 log; do
	new=$((new % 3 + 1))
	touch "$LAB/fails$new-reconcile-$volume"
	tool "$old" handover vol0 --to $new >"$LAB/out" 2>&1 && lab_fail "the handover reports success: $(cat "$LAB/out")"
	must 30 "node $new logs the failure of the hook" lab_has_logged $new "reconcile-failed volume=$volume"
	must 5 "the group returns after a failure of $volume" leads_both "$old"
done
say "group-maintenance: the handover and the failback succeeded"
