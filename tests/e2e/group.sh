#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the three volumes of a group are all led by the same node or by none. The test
# covers startup, handover, a crash, a node that lacks a device, and a hook that fails for one
# of the volumes.
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart

LAB_FENCE=expiry

lab_conf_more() {
	cat <<-END
		group = db
		[volume index]
		area = $LAB_AREA
		fence = expiry
		group = db
		[volume log]
		area = $LAB_AREA
		device = $LAB/log-device$1
		fence = expiry
		group = db
		[hooks]
		dir = $LAB/hooks$1
	END
}

# has NODE ROLE COUNT
has() {
	[ "$(tool "$1" --json status | jq --arg r "$2" '[.volumes[] | select(.role == $r and .group == "db")] | length')" = "$3" ]
}
leads_all() { has "$1" active 3; }

lab_begin 2 --quorum survivors --volume log --volume index --lease 3s --in-flight 3s
lab_disk log 4
for i in 1 2; do
	mkdir -m 755 "$LAB/hooks$i"
	cat >"$LAB/hooks$i/note" <<-END
		#!/bin/sh
		[ \$1 != promote ] || echo \$2 >>"$LAB/promoted$i"
		[ "\$1 \$2" != "demote log" ] || [ ! -e "$LAB/leftover$i" ] || exit 1
		[ "\$1 \$2" = "reconcile log" ] || exit 0
		while [ -e "$LAB/slow" ]; do sleep 0.05; done
		[ ! -e "$LAB/refuses$i" ]
	END
	chmod 755 "$LAB/hooks$i/note"
done

lab_node 1
must 10 "status says why a node with two of three takes none" \
	eval 'tool 1 status | grep -q "cannot take over volume log, which is in the same group (db)"'
touch "$LAB/slow"
ln -s "$LAB_DEV" "$LAB/log-device2"
lab_node 2
must 10 "the node that has all opens all" has 2 reconciling 3
ln -s "$LAB_DEV" "$LAB/log-device1"
never 1 "one is promoted while another is not reconciled" test -e "$LAB/promoted2"
rm "$LAB/slow"
must 5 "then all are" leads_all 2

must 10 "node 1 has its device" lab_has_logged 1 "The data device .* is available"
from=2
for volume in index vol0 log index; do
	must 5 "the other node has closed all" has $((3 - from)) follower 3
	expect_exit 0 tool $from handover $volume --to $((3 - from))
	from=$((3 - from))
	expect "a handover of $volume moves all" leads_all $from
done
expect_exit 0 tool 2 rebalance
expect "one group cannot be spread: $(cat "$LAB/out")" grep -q "no ready node" "$LAB/out"

epoch=$(lab_epoch 2 log)
restart_daemon USR2 2
must 5 "all are led after a restart of the daemon" leads_all 2
expect "in the same epoch" test "$(lab_epoch 2 log)" = "$epoch"

rm -f "$LAB/promoted1"
touch "$LAB/refuses1"
line=$(lab_count_log_lines 1)
expect_exit 0 tool 2 resign index
must 10 "a hook that refuses one ends all" lab_has_logged_since 1 "$line" "Releasing volume vol0 because this node cannot lead volume log"
must 15 "they go back" leads_all 2
expect "none was promoted where one was refused" test ! -e "$LAB/promoted1"

rm "$LAB/refuses1"
expect_exit 0 tool 1 resume
lab_kill_node 2
must 15 "after a crash all are taken over" leads_all 1

touch "$LAB/leftover1"
expect_exit 0 tool 1 resign vol0
must 10 "the failed demote hook is a fault" lab_has_logged 1 "degraded volume=log cause=leftover"
epoch=$(lab_epoch 1)
never 3 "a node with a leftover takes a part of the group" eval "[ \$(lab_epoch 1) != $epoch ]"
rm "$LAB/leftover1"
must 30 "the node leads when nothing is left" leads_all 1
say "group: three volumes, one leader"
