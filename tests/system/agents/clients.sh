# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture tests how clients follow the leader. Source it after pacemaker.sh in this
# directory. Each host runs an application that replies with the host's name. An external client
# queries the application continuously while faults move the leadership.
#
#   pm_node 1 ringfenced "$(clients_of 1)"   Start a host with the application.
#   clients_begin ADDRESS                    Start the client, which connects to ADDRESS.
#   clients_try NAME [MS]                    Inject each fault and print the downtime. Two
#                                            hosts may both reply for up to MS.

CLIENTS="/usr/bin/python3 $LAB_ROOT/tests/system/agents/traffic"

clients_of() {
	say "$CLIENTS serve host$1 7000"
}

clients_begin() {
	# shellcheck disable=SC2086 # words
	ip netns exec "$LAB_TAG-b" $CLIENTS watch "$1" 7000 >"$LAB/clients" 2>>"$LAB/clients.log" &
	LAB_PIDS+=($!)
}

node_leads() {
	in_pm "$1" ringfence -q is-leader "$LAB_VOLUME"
}

# a_leader [EXCLUDED-NODE]: set LEADER to a node that leads. Return 1 if there is none.
a_leader() {
	for LEADER in "${!PM_PID[@]}"; do
		[ "$LEADER" != "${1-}" ] && node_leads "$LEADER" && return 0
	done
	return 1
}

# served_by NODE: succeed if the client's last reply came from that node.
served_by() {
	tail -n 1 "$LAB/clients" | grep -q " host$1\$"
}

# daemon SIGNAL NODE: send a signal to the daemon of the node.
daemon() {
	# shellcheck disable=SC2016 # for the shell inside
	in_pm "$2" sh -c 'kill -"$0" $(pidof ringfenced)' "$1"
}

# led_since NODE: print the Unix time in milliseconds at which the node logged that it became
# leader.
led_since() {
	date -d "$(sed -n 's/ info active .*//p' "$LAB/pm$1/ringfenced.log" | tail -n 1)" +%s%3N
}

fault() {
	case $1 in
	handover) expect_exit 0 in_pm "$2" ringfence handover "$LAB_VOLUME" ;;
	frozen) daemon STOP "$2" ;;
	cut) lab_cut "$2" ;;
	killed) daemon KILL "$2" ;;
	esac
}

repair() {
	case $1 in
	frozen) daemon CONT "$2" ;;
	cut) lab_heal "$2" ;;
	esac
}

# clients_try NAME [MS]: inject each fault. Fail if another host still replies more than MS
# (default: 0) after the first reply of the new leader.
clients_try() {
	local name=$1 both=${2:-0} what from since text rc
	for what in handover frozen cut killed; do
		must 20 "a leader" a_leader
		from=$LEADER
		must 20 "$name: clients reach node $from" served_by "$from"
		fault $what "$from"
		must 20 "$what: another leader" a_leader "$from"
		since=$(led_since "$LEADER")
		must 20 "$name, $what: clients reach node $LEADER" served_by "$LEADER"
		lab_hold_fault $((both / 1000 + 1))
		# shellcheck disable=SC2086 # words
		text=$($CLIENTS gap "$LAB/clients" "$since" "host$LEADER" "$both")
		rc=$?
		say "$name, $what: $text"
		[ $rc -eq 0 ] || lab_fail "$name, $what: two hosts at once"
		repair $what "$from"
	done
}
