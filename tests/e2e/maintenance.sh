#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks maintenance mode as described in ringfence-maintenance(8). No failover or fencing may
# occur, all nodes must report the mode, and the mode must expire automatically.
. "$(dirname "$0")/../lib/lab.sh"

ringfence() { "$LAB_BIN/ringfence" "$@" --config "$LAB/node1.conf"; }
example() { eval "$("$(dirname "$0")/../system/manual/example" man/ringfence.8.md "$1" || echo false)"; }
said() { grep -Fq -- "$1" "$LAB/out" || lab_fail "no '$1' in: $(cat "$LAB/out")"; }
shows() { grep -Eq -- "$3" <<<"$(tool "$1" "$2")"; }

lab_begin 3
lab_target
lab_nodes 1 2 3
must 8 "a first leader" lab_find_leader
leader=$LAB_LEADER other=$((LAB_LEADER % 3 + 1))
lab_writers --stale

expect_exit 64 ringfence maintenance on --for 2h
expect_exit 64 ringfence maintenance of
expect_exit 2 ringfence maintenance on --for 2h --reason "$(printf 'x%.0s' {1..128})"
expect_exit 0 ringfence maintenance
said "maintenance mode is off"

expect_exit 0 example on
said "no failover until"
expect_exit 0 ringfence maintenance --json
expect "all agree" [ "$(grep -c '"agrees"' "$LAB/out")" = 3 ]
must 5 "status says why" shows $other status "maintenance: Maintenance mode disables failover until .*: new switch"
expect "a metric" shows $other metrics '^ringfence_health\{area=.*reason="maintenance"\} 1'
must 5 "the log says why" lab_has_logged $other "new switch"
expect_exit 75 ringfence fence "$leader"
said "new switch"

lab_kill_node "$leader"
must 5 "the volume waits" shows $other status "no leader: Maintenance mode reserves the volume for node $leader "
lab_node "$leader"
must 15 "its leader is back" lab_is_leader "$leader"
expect "nobody led between" shows "$leader" metrics '^ringfence_epoch\{.*\} 2$'
expect_exit 0 tool "$leader" handover "$LAB_VOLUME" --to $other
must 5 "a handover goes through" lab_is_leader $other
expect_exit 0 example off
said "maintenance mode is off"

# An order that its node has not seen yet is not wiped out.
lab_signal STOP "$leader" >/dev/null
expect_exit 112 ringfence fence "$leader"
expect_exit 0 ringfence maintenance ON --for 1h --reason $'50% "a"\n\e[2Jü'
expect_output "control characters .* stored as"
said "Node $leader is not responding"
said '50% "a"??[2Jü'
lab_signal CONT "$leader" >/dev/null
must 5 "it obeys" lab_has_logged "$leader" stop-ordered
lab_stop_node "$leader"
lab_node "$leader"

lab_kill_node $other
must 10 "who starts later knows" shows "$leader" status "reserves the volume for node $other "
expect_exit 0 ringfence maintenance on --for 2s --reason "nearly done"
must 10 "it ends by itself" lab_find_other_leader $other
lab_check
