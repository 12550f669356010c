#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Kills the leader's fencer with SIGKILL. The leader must report that it cannot close its gate,
# and keep the gate marked as open in its slot. When it resigns, another node must fence it at
# the NBD server instead of waiting indefinitely. A node must not become leader without a
# fencer, and must be able to lead again after the fencer has been restarted.
. "$(dirname "$0")/../lib/lab.sh"

# The fencer of a node's daemon: its child, or, started again, one of its helper.
fencer_of() {
	local p
	for p in $(cat "/proc/$1/task/"*/children 2>/dev/null); do
		case $(cat "/proc/$p/comm" 2>/dev/null) in
		ringfence-fence*) grep -q '^State:.Z' "/proc/$p/status" || say "$p" ;;
		ringfence-start) fencer_of "$p" ;;
		esac
	done
}
has_fencer() { [ -n "$(fencer_of "${LAB_DAEMON[$1]}")" ]; }

lab_begin 3
lab_target
lab_start_workload

first=$LAB_LEADER
grants() {
	tool "$first" metrics | awk '/^ringfence_fence_operations_total.*(verb|way)="grant".*result="ok"/ { n += $NF } END { print n + 0 }'
}

# It is started again while the leadership goes on, and told of it: it can shut the gate.
before=$(grants)
kill -KILL "$(fencer_of "${LAB_DAEMON[$first]}")"
must 8 "another fencer is started" lab_has_logged "$first" 'fencer .*was restarted'
told() { [ "$(grants)" -gt "$before" ]; }
must 8 "and is told what is led" told
expect "who led leads on" lab_is_leader "$first"
line=$(lab_count_log_lines "$first")
mark=$(lab_mark)
tool "$first" resign "$LAB_VOLUME" >/dev/null 2>&1
must 8 "the gate that it did not open is shut" lab_has_logged_since "$first" "$line" ' closed '
must 8 "somebody writes" lab_wrote_since "$mark"
expect "nothing was left undrained" eval '! lab_has_logged "$first" " undrained "'
must 8 "somebody leads" lab_find_leader
first=$LAB_LEADER

# It dies, and the leadership has to end before another one is there.
fencer=$(fencer_of "${LAB_DAEMON[$first]}")
expect "the leader has a fencer" [ -n "$fencer" ]
line=$(lab_count_log_lines "$first")
kill -KILL "$fencer"
must 3 "the daemon says that its fencer died" lab_has_logged_since "$first" "$line" 'fencer .*The fencer exited'
mark=$(lab_mark)
tool "$first" resign "$LAB_VOLUME" >/dev/null 2>&1
must 8 "somebody else writes" lab_wrote_since "$mark"
say "after the resignation: $LAB_GAP"
must 30 "the leader logs the end of its access" lab_has_logged_since "$first" "$line" ' (undrained|superseded|closed) '
must 8 "another fencer is there" has_fencer "$first"
must 30 "the daemon logs the restart of the fencer" lab_has_logged_since "$first" "$line" 'fencer .*was restarted'

# It leads again, with the other one.
drained() { ! tool "$first" status | grep -q undrained; }
must 15 "what was open is revoked by the new one" drained
mark=$("$LAB_BIN/rf-mark")
must 15 "it may lead again" eval 'lab_find_leader; tool "$LAB_LEADER" handover "$LAB_VOLUME" --to "$first" >/dev/null 2>&1; sleep 0.2; lab_is_leader "$first"'
LAB_LEADER=$first
must 8 "and writes" lab_wrote_since "$mark"

# One that dies each time is tried less and less often, and the node can be stopped.
for k in 1 2 3; do
	must 10 "fencer $k" has_fencer "$first"
	fencer=$(fencer_of "${LAB_DAEMON[$first]}")
	kill -KILL "$fencer"
	must 3 "fencer $k exits" eval '[ "$(fencer_of "${LAB_DAEMON[$first]}")" != "$fencer" ]'
done
must 30 "the wait grows to 2 s or more" lab_has_logged "$first" 'restarted in ([2-9]|[0-9]{2,})[0-9]{3} ms'
mark=$("$LAB_BIN/rf-mark")
wrote() { [ "$("$LAB_BIN/rf-gap" --last "$LAB"/write[0-9]*.log)" -gt "$mark" ]; }
must 15 "somebody writes" wrote
must 15 "its last fencer" has_fencer "$first"
last=$(fencer_of "${LAB_DAEMON[$first]}")
lab_stop_node "$first"
# a dead one may wait for whoever reaps here
expect "and no fencer stays" eval '! grep -q "^State:.[^Z]" "/proc/$last/status" 2>/dev/null'
lab_check

# The target goes away for good: a gate that cannot be drained is said, in words, and not at each try.
must 8 "a leader" lab_find_leader
first=$LAB_LEADER
lab_stop_process "$LAB_TARGET"
troubles() {
	grep -c 'fencer volume=.* way=[a-z]* epoch=[0-9]* result=\(failed\|uncertain\) ' "$LAB/node$first.log"
}
tries() {
	tool "$first" metrics | awk '/^ringfence_fence_operations_total.*result="(failed|uncertain)"/ { n += $NF } END { print n + 0 }'
}
begun=$(tries)
said=$(troubles)
tool "$first" resign "$LAB_VOLUME" --timeout 100ms >/dev/null 2>&1 # cannot be drained
tried() { [ "$(tries)" -gt $((begun + 20)) ]; }
must 15 "it is tried again and again" tried
said=$(($(troubles) - said))
[ $said -ge 1 ] && [ $said -le 6 ] || lab_fail "said $said times in $(($(tries) - begun)) tries"
say "fencer: $(($(tries) - begun)) tries without a target, said $said times"

# Who stops does not wait for it either: the target refuses what is late by itself.
kill -TERM "${LAB_DAEMON[$first]}"
must 10 "its daemon ends without the target" lab_has_exited "${LAB_DAEMON[$first]}"
