#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Makes process creation fail. A starting daemon must exit with an error. A running daemon whose
# fencer dies must report that it cannot restart the fencer, remain responsive, and lead again
# once the restart succeeds.
. "$(dirname "$0")/../lib/lab.sh"

nofork=$LAB_BUILD/lib/rf-nofork.so
[ -f "$nofork" ] || lab_skip "needs $nofork; run make tests"

# node: as lab_node does, where it may be denied processes.
node() {
	LAB_UNDER="env LD_PRELOAD=$nofork RF_NOFORK=$LAB/no" lab_node 1
}
# below PID: the fencers of a process, and of its helper; theirs too.
below() {
	local p
	for p in $(cat "/proc/$1/task/"*/children 2>/dev/null); do
		grep -q '^State:.Z' "/proc/$p/status" || say "$p $(tr '\0' ' ' <"/proc/$p/cmdline")"
		below "$p"
	done
}
# fencer WORD: the one with this driver.
fencer() {
	below "${LAB_DAEMON[1]}" | sed -n "s/^\([0-9]*\) [^ ]*ringfence-fencer $1 .*/\1/p" | head -n 1
}
has_fencer() { [ -n "$(fencer "$1")" ]; }
said_times() { [ "$(grep -c "$1" "$LAB/node1.log")" -ge "$2" ]; }
# cannot_wait DRIVER MESSAGE EXIT: kill a fencer while no process can start, and then allow its restart.
# EXIT is the exit status of `ringfence status` meanwhile.
cannot_wait() {
	touch "$LAB/no"
	kill -KILL "$(fencer "$1")"
	must 8 "$1: it says that nobody can be started" lab_has_logged 1 "$2"
	must 8 "$1: and tries again" said_times "$2" 2
	expect_exit "$3" tool 1 status
	has_fencer "$1" && lab_fail "$1: there is one all the same"
	rm "$LAB/no"
	must 15 "$1: another fencer" has_fencer "$1"
}

lab_begin 1
lab_target
lab_conf 1 >"$LAB/node1.conf"

touch "$LAB/no"
node
wait "${LAB_DAEMON[1]}"
rc=$?
[ $rc -eq 75 ] || lab_fail "started without processes: exit $rc: $(cat "$LAB/node1.log")"
lab_has_logged 1 'Failed to start the hook runner: Resource temporarily unavailable' || lab_fail "says: $(cat "$LAB/node1.log")"
rm "$LAB/no"

node
must 8 "it leads" lab_is_leader 1
cannot_wait target 'fencer volume=.*: Failed to restart the fencer: Resource temporarily unavailable' 0
must 15 "it leads again" lab_is_leader 1
lab_stop_node 1
say "no-process: said at the start, tried again and again after it"
