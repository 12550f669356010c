#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Stalls the disk heartbeat of a daemon. The status, the metrics, doctor and the log must report
# the stall within the suspect timeout. The daemon must stop its watchdog notifications to the
# service manager only if a restart would help. That is the case if the disk responds to all
# processes except this daemon, but not if the disk itself hangs for all I/O or for writes.
. "$(dirname "$0")/../lib/lab.sh"
. "$(dirname "$0")/../lib/notify.sh"

swallow=$LAB_BUILD/lib/rf-swallow.so
[ -f "$swallow" ] || lab_skip "needs $swallow; run make tests"
command -v jq >/dev/null || lab_skip "needs jq; run tools/packaging/bootstrap"
SUSPECT_MS=350
PATIENCE_S=2 # two leases

# node: as lab_node does, where the ends of its disk operations can get lost.
node() {
	ip netns exec "$LAB_TAG-n1" env LD_PRELOAD="$swallow" RF_SWALLOW="$LAB/swallow" \
		"$LAB_BIN/ringfenced" --config "$LAB/node1.conf" --socket "$(lab_socket 1)" >>"$LAB/node1.log" 2>&1 &
	LAB_DAEMON[1]=$!
	LAB_PIDS+=($!)
	must 12 "it leads" lab_is_leader 1
	must 3 "its heart beats" beats
}

health() {
	tool 1 --json status | json_true -r '.areas[0].health'
}
beats() {
	[[ "$(health)" != *no-heartbeat* ]]
}
stands_still() {
	[[ "$(health)" = *no-heartbeat* ]]
}
age_ms() {
	tool 1 --json status | json_true '.areas[0].heartbeat_age_ms'
}

# HEARTBEAT in ringfenced(8) promises the message after the suspect timeout. The daemon measures that time.
stops() {
	local ms
	"$@"
	must 5 "$*: health says so" stands_still
	must 2 "$*: the log says so" lab_has_logged_since 1 "$log" ' error heartbeat-stopped '
	ms=$(sed -n 's/.* heartbeat-stopped .*silent_ms=\([0-9]*\) .*/\1/p' "$LAB/node1.log" | tail -n 1)
	[ "$ms" -lt $((2 * SUSPECT_MS)) ] || lab_fail "$*: said after $ms ms"
	say "$*: said after $ms ms"
}

# Everybody who is asked says the same.
all_say() {
	expect "how long, as a figure" eval "tool 1 metrics |
		awk '/^ringfence_heartbeat_age_seconds/ { a = \$NF } END { exit !(a > 0.35) }'"
	expect "how long, in status" [ "$(age_ms)" -ge $SUSPECT_MS ]
	expect "in words" eval 'tool 1 status | grep -q "heartbeat of this node has not reached the quorum disks"'
}

doctor_fails() {
	"$LAB_BIN/ringfence" --socket "$(lab_socket 1)" doctor --config "$LAB/node1.conf" >"$LAB/doctor" 2>&1
	grep -Eq 'FAIL.*heartbeat' "$LAB/doctor" || lab_fail "doctor: $(cat "$LAB/doctor")"
}

# For so long the manager goes on hearing that the daemon lives.
lives_on() {
	never $((2 * PATIENCE_S + 1)) "$1: it wants to be started again" lab_has_logged_since 1 "$log" restart-needed
	from=$(heard_lines)
	must 2 "$1: the manager hears of it" heard_since "$from" '^WATCHDOG=1$'
}

LAB_FENCE=expiry
lab_begin 1
notify_listen 400000
lab_path 1
lab_conf 1 >"$LAB/node1.conf"

node
must 3 "the status shows a recent heartbeat" eval '[ "$(age_ms)" -lt $SUSPECT_MS ]'
log=$(lab_count_log_lines 1)
stops lab_path_stall 1
all_say
lives_on "a disk that hangs"
lab_path_resume 1
must 5 "it beats again" beats
must 2 "and says so" lab_has_logged_since 1 "$log" ' heartbeat-moves '

must 12 "it leads again" lab_is_leader 1
log=$(lab_count_log_lines 1)
stops touch "$LAB/swallow.writes"
lives_on "writes that hang"
rm "$LAB/swallow.writes"
lab_kill_with_holder 1

node
log=$(lab_count_log_lines 1)
stops touch "$LAB/swallow"
all_say
doctor_fails
must $((3 * PATIENCE_S)) "it wants to be started again" lab_has_logged_since 1 "$log" ' error restart-needed: '
from=$(heard_lines)
never 2 "the manager hears that it lives" heard_since "$from" '^WATCHDOG=1$'
rm "$LAB/swallow"
lab_kill_with_holder 1 # as the manager does

log=$(lab_count_log_lines 1)
node
expect "the next incarnation beats" beats
from=$(heard_lines)
must 2 "and is heard" heard_since "$from" '^WATCHDOG=1$'
say "heartbeat: still is said, and cured only where it can be"
