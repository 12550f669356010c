#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the stop of a service stays on the quorum disk through everything that can happen to the
# daemons and the area, that it takes no space from the application's state, and that corrupt records
# start nothing.
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart
. "$LAB_ROOT/tests/e2e/service-files.sh"

lab_begin 2 --quorum survivors --lease 4s --in-flight 4s
lab_target
write_service_files

# lead_alone NODE: start one daemon while the other one is stopped.
lead_alone() {
	lab_node "$1"
	must 20 "node $1 leads" lab_is_leader "$1"
}

follow() {
	lab_node "$1"
	must 20 "node $1 hears the leader" lab_has_heard "$1" $((3 - $1))
	must 20 "node $1 follows" lab_knows_leader "$1" $((3 - $1))
}

# corrupt_half NODE: damage the newest readable half of the node.
corrupt_half() {
	local at
	at=$(rf --json dump --unused --record state "$LAB_AREA" 2>/dev/null |
		jq "[.records[] | select(.index == $1)] | sort_by(.fields.state_version) | .[1].offset_bytes") || lab_fail "no half was found"
	write_bytes "$LAB_AREA" $((at + 100)) rot
}

lead_alone 1
follow 2

say "Bad input changes nothing."
expect_exit 105 ask 1 stop mail
expect_exit 2 ask 1 stop db --reason $'two\nlines'
expect_exit 2 ask 1 stop db --reason "$(printf %0200d 0)"
expect "nothing is recorded" history_is '.events == []'

say "A standby passes a stop to the leader, with its user and reason."
expect_exit 0 ask 2 --json stop db --reason 'Größere Wiederherstellung'
expect "the command reports a change" json_true .changed "$LAB/out"
expect "the history has the request" history_is '.events | length == 1 and (.[0] |
	.service == "db" and .request == "stop" and .user == "ann" and .node == 2 and .cause == "Größere Wiederherstellung")'
expect_exit 0 rf dump --record state "$LAB_AREA"
expect "both halves have the stop" [ "$(grep -c 'annex  *stop db$' "$LAB/out")" = 2 ]
expect_only_db_stopped 2

say "The application keeps all of its space, also while requests arrive."
for ((i = 0; i < 8; i++)); do
	ask 2 restart web >/dev/null &
	pids+=($!)
done
for ((i = 0; i < 16; i++)); do
	expect_exit 0 tool 1 work begin "$LAB_VOLUME" "job$i"
done
for pid in "${pids[@]}"; do
	wait "$pid" || lab_fail "one of eight requests at once: exit $?"
done
expect "each request is recorded once" history_is '[.events[] | select(.request == "restart")] | length == 9'
head -c 5088 /dev/urandom >"$LAB/state"
expect_exit 0 tool 1 state put "$LAB_VOLUME" "$LAB/state"

say "The stop survives a move, a restart of the daemon, a crash and a change of the area."
SUDO_USER=bob expect_exit 0 tool 2 move "$LAB_VOLUME" --to 2 --step release --reason patching
must 10 "the history shows who has moved it" history_is '.leaderships[-1] | .request == "move" and .user == "bob" and .reason == "patching"'
expect_only_db_stopped 1
tool 2 state get "$LAB_VOLUME" | cmp - "$LAB/state" || lab_fail "the state has changed"
expect_exit 0 tool 2 state put "$LAB_VOLUME" /dev/null
restart_daemon USR2 2
expect_only_db_stopped 2
lab_kill_node 2
expect_only_db_stopped 1
expect "node 1 has taken over" lab_is_leader 1
follow 2
expect_exit 0 rf change --yes --nodes 3 "$LAB_AREA"
expect_only_db_stopped 2
expect_exit 0 rf verify "$LAB_AREA"

say "A request that the network delivers again after a restart of one or both daemons has no effect."
in_node 1 python3 - "$LAB/request" <<-'END' &
	import socket, sys
	port = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(0x800))
	datagram = open(sys.argv[1], "wb")
	while len(packet := port.recv(2000)) != 622 or packet[15] != 2:
	    pass
	datagram.write(packet[28:])
	datagram.close()
END
LAB_PIDS+=($!)
must 5 "the capture begins" test -e "$LAB/request"
expect_exit 0 ask 2 start db
must 5 "the request is captured" test -s "$LAB/request"
expect_exit 0 ask 1 stop db
restart_daemon USR2 1
must 5 "the leader accepts requests again" ask 2 stop db
in_node 2 bash -c 'cat >/dev/udp/10.99.0.1/7411' <"$LAB/request"
expect_only_db_stopped 2
lab_stop_node 2
follow 2
restart_daemon USR2 1
in_node 2 bash -c 'cat >/dev/udp/10.99.0.1/7411' <"$LAB/request"
expect_only_db_stopped 2

say "Without the network, only the leader accepts a request."
lab_filter 2 'chain out { type filter hook output priority 0; meta l4proto udp udp length > 560 udp length < 620 drop; }'
expect_exit 69 ask 2 start db
expect_output 'run the command on the leader'
lab_heal 2
expect_only_db_stopped 1

say "One corrupt half loses no acknowledged stop, and neither does a repair."
expect_exit 0 ask 1 start "$LAB_VOLUME"
expect_exit 0 ask 1 stop db --unmount
lab_stop_node 2
lab_stop_node 1
corrupt_half 1
rf repair --all-stopped --yes "$LAB_AREA" >"$LAB/out" 2>&1
lead_alone 2
expect_only_db_stopped 2

say "If both halves of the last leader are corrupt, nothing starts until the volume is started."
lab_stop_node 2
corrupt_half 2
corrupt_half 2
expect_exit 1 rf verify "$LAB_AREA"
expect_output 'list of stopped services is corrupt'
lead_alone 1
must 5 "the log has the remedy" lab_has_logged 1 "Run .ringfence start $LAB_VOLUME. to start all"
lab_stop_node 1
lead_alone 1
for action in restart start; do
	expect_exit 65 ask 1 $action web
	expect_output "run .ringfence start $LAB_VOLUME."
done
expect_exit 65 rf history "$LAB_AREA"
expect_exit 0 ask 1 start "$LAB_VOLUME"
expect_exit 0 ask 1 restart db
expect_exit 0 rf history "$LAB_AREA"
expect_output ' db +restart requested +- ann '
