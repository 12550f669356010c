#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that programs and the event pre-demote can still write while a leader gives its volume up,
# however long they take and whatever else happens to the daemon meanwhile. A fence request must not
# wait for them. See rule STOP_FIRST.
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart

lab_conf_more() {
	cat <<-END
		[hooks]
		dir = $LAB/hooks
		stop-timeout = 1s
		[restart]
		after-crash = yes
		[health]
		leader-command = test ! -e $LAB/sick$1 && touch $LAB/checked$1
		interval = 1s
		timeout = 1s
		failures = 1
		handovers-per-hour = 10
	END
}

lab_needs nbdcopy cc
lab_begin 2 --quorum survivors --heartbeat 100ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
lab_target

# `write NODE TEXT` stores a line in the first block of the volume, through the fence.
cat >"$LAB/write" <<END
#!/bin/sh
printf '%-4096s' "\$2" >"$LAB/block.\$\$"
exec nbdcopy --flush -- "$LAB/block.\$\$" [ "$LAB_BIN/ringfence" --socket "$(lab_socket '$1')" nbd-proxy --key-file "$LAB/key" $LAB_VOLUME ]
END
# `program NODE` saves its state after SIGTERM, but not while the file `hold` exists.
cat >"$LAB/program" <<END
#!/bin/bash
trap 'touch "$LAB/stopping"; while [ -e "$LAB/hold" ]; do sleep 0.05; done; "$LAB/write" \$1 "saved\$RINGFENCE_EPOCH"; exit' TERM
touch "$LAB/running"
sleep infinity &
wait
END
mkdir "$LAB/hooks"
cat >"$LAB/hooks/10-write" <<END
#!/bin/sh
# ringfence-events: pre-demote demote
# ringfence-needs: $LAB/hook-writes
"$LAB/write" "\$RINGFENCE_NODE_ID" "\$1" 2>/dev/null && result=wrote || result=rejected
echo "\$1 \$3 \$RINGFENCE_REASON \$result" >>"$LAB/events"
END
chmod 755 "$LAB/write" "$LAB/program" "$LAB/hooks/10-write"

holds() {
	dd if="$LAB_AREA" bs=4096 skip=$((LAB_OFFSET / 4096)) count=1 iflag=direct status=none | grep -aq "^$1 "
}

# Wait for a leader and a standby, and set `leader`, `standby` and `epoch`.
settle() {
	must 60 "a node leads" lab_find_leader
	leader=$LAB_LEADER standby=$((3 - LAB_LEADER))
	must 60 "the standby is ready" lab_status_is "$leader" ".volumes[0].standby == $standby"
	must 10 "the standby knows the leader" lab_knows_leader $standby "$leader"
	epoch=$(lab_epoch "$leader")
}

start_program() {
	settle
	rm -f "$LAB/running" "$LAB/stopping"
	tool "$leader" run --kill-after 60s "$LAB_VOLUME" -- "$LAB/program" "$leader" >>"$LAB/run.log" 2>&1 &
	LAB_PIDS+=($!)
	must 10 "the program runs" test -e "$LAB/running"
}

# begin_slow_stop NODE ARGUMENT...: start a command, and return while the program is stopping.
begin_slow_stop() {
	touch "$LAB/hold"
	tool "$@" >"$LAB/command" 2>&1 &
	command=$!
	must 10 "the program gets SIGTERM" test -e "$LAB/stopping"
}

# A check counts as failed only after it has passed once.
fail_check() {
	rm -f "$LAB/checked$leader"
	must 10 "the check passes" test -e "$LAB/checked$leader"
	touch "$LAB/sick$leader"
}

expect_saved() {
	must 30 "the standby takes over after $1" lab_is_leader $standby
	expect "the program has saved its state after $1" holds "saved$epoch"
}

finish_slow_stop() {
	rm "$LAB/hold"
	wait $command || lab_fail "the command has failed after $1: $(cat "$LAB/command")"
	expect_saved "$1"
}

lab_nodes 1 2

for verb in handover resign move; do
	start_program
	expect_exit 0 tool "$leader" $verb "$LAB_VOLUME"
	expect_saved $verb
done

start_program
lab_stop_node "$leader"
expect_saved "a shutdown"
lab_node "$leader"

start_program
fail_check
expect_saved "a failed check"
rm "$LAB/sick$leader"

settle
touch "$LAB/hook-writes"
expect_exit 0 tool "$leader" handover "$LAB_VOLUME"
rm "$LAB/hook-writes"
expect "only pre-demote can write: $(cat "$LAB/events")" \
	[ "$(cat "$LAB/events")" = $'pre-demote leader handover wrote\ndemote follower handover rejected' ]

# A standby requests the move. The stop outlasts the lease and the suspect timeout.
start_program
lines=$(lab_count_log_lines $standby)
begin_slow_stop $standby --json move "$LAB_VOLUME"
must 10 "the standby reports the move" lab_status_is $standby '.volumes[0].service_state == "moving"'
expect_exit 124 tool "$leader" run --timeout 4s "$LAB_VOLUME" -- true
expect "the standby does not suspect the leader" eval "! lab_has_logged_since $standby $lines ' suspect '"
finish_slow_stop "a slow stop"
expect "the move is clean and verified" grep -Pzq '"verified": *true,\s*"clean": *true' "$LAB/command"

for signal in USR2 KILL; do
	start_program
	begin_slow_stop "$leader" move "$LAB_VOLUME"
	restart_daemon $signal "$leader"
	finish_slow_stop "a restart with SIG$signal"
done

start_program
begin_slow_stop "$leader" handover "$LAB_VOLUME"
expect_exit 0 kill -KILL "$(pgrep -P "${LAB_DAEMON[$leader]}" -x ringfence-hooks)"
finish_slow_stop "a crash of the hook runner"

# The program that requests the end waits for it, and ignores SIGTERM.
settle
expect_exit 110 tool "$leader" run --kill-after 1s "$LAB_VOLUME" -- \
	sh -c 'trap "" TERM; "$0" --socket "$1" resign "$2"; sleep 60' "$LAB_BIN/ringfence" "$(lab_socket "$leader")" "$LAB_VOLUME"
must 30 "the standby takes over from a program that has resigned" lab_is_leader $standby

# After a fault, a program that uses the library and never stops is killed.
cc -I"$LAB_ROOT/include" -o "$LAB/stubborn" -x c - -x none "$LAB_BUILD/lib/libringfence.a" <<'END' || lab_fail "cannot compile"
#include <stdio.h>
#include <unistd.h>
#include <ringfence/ringfence.h>
int main(int argc, char **argv)
{
	struct ringfence *r;

	if (argc != 3 || ringfence_open(&r, argv[1], argv[2]) || ringfence_acquire(r, 10000))
		return 1;
	puts("leads");
	fflush(stdout);
	return pause();
}
END
settle
"$LAB/stubborn" "$LAB_VOLUME" "$(lab_socket "$leader")" >"$LAB/stubborn.out" &
stubborn=$!
LAB_PIDS+=($!)
must 10 "the program leads" grep -q leads "$LAB/stubborn.out"
fail_check
must 30 "the standby takes over from a program that does not stop" lab_is_leader $standby
rm "$LAB/sick$leader"
expect_exit 137 wait $stubborn
expect "the kill is logged" lab_has_logged "$leader" 'unclean-stop .*libringfence'

# A fence request closes the gate at once, and the move reports that.
start_program
begin_slow_stop "$leader" move "$LAB_VOLUME"
tool $standby fence --config "$LAB/node$standby.conf" "$leader" >"$LAB/fence" 2>&1 &
LAB_PIDS+=($!)
expect_exit 74 wait $command
expect "the move names the cause: $(cat "$LAB/command")" grep -q 'before the writeback was complete' "$LAB/command"
rm "$LAB/hold"
must 30 "the standby takes over from a fenced host" lab_is_leader $standby
expect "the late write is rejected" eval "! holds saved$epoch"
