#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that, with fence = expiry, a command under `ringfence run` has exited and its dirty
# pages are on the medium before the next leader starts. Each node has its own loop device for
# the data.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
lab_begin 2 --quorum survivors
lab_disk data 8
data=()
for node in 1 2; do
	lab_attach_loop "$LAB_DISKS/data"
	data[node]=$LAB_LOOP
	sleep infinity 3<"${data[node]}" & # prevents the writeback at the last close
	LAB_PIDS+=($!)
done
lab_disk area 8
LAB_AREA=$LAB_DEV
lab_format "$LAB_AREA" --quorum survivors --reserve whole --grace 800ms
for node in 1 2; do
	LAB_DATA=${data[node]} lab_conf $node >"$LAB/node$node.conf"
done

# old DEVICE SECONDS: a detached process writes through the page cache. After SIGTERM the
# command continues for SECONDS.
cat >"$LAB/old" <<-'END'
	#!/bin/bash
	trap 'sleep "$2"; touch "$0.finished"; kill -KILL $!; exit' TERM
	setsid bash -c 'trap "" TERM; while printf old 1<>"$1"; do
		[ -s "$0.pid" ] || echo $$ >"$0.pid"; sleep 0.01; done' "$0" "$1" &
	wait
END
# new DEVICE PID: fails if the old writer is still alive, and otherwise writes with a sync.
cat >"$LAB/new" <<-'END'
	#!/bin/bash
	! grep -qs '^State:.[^Z]' "/proc/$2/status" && printf new | dd of="$1" conv=notrunc,fsync status=none
END
chmod +x "$LAB/old" "$LAB/new"

# start_old SECONDS: starts the old command on the leader. Sets old, new, run and writer.
start_old() {
	must 10 "a node leads" lab_find_leader
	old=$LAB_LEADER new=$((3 - LAB_LEADER))
	must 10 "the other node follows" lab_knows_leader $new "$old"
	rm -f "$LAB"/old.*
	"$LAB_BIN/ringfence" --socket "$(lab_socket "$old")" run --kill-after 60s "$LAB_VOLUME" -- \
		"$LAB/old" "${data[old]}" "$1" 2>"$LAB/run.log" &
	run=$!
	LAB_PIDS+=("$run")
	must 10 "the old command writes" test -s "$LAB/old.pid"
	writer=$(cat "$LAB/old.pid")
	LAB_PIDS+=("$writer")
}

expect_clean_takeover() {
	tool $new run --timeout 15s "$LAB_VOLUME" -- "$LAB/new" "${data[new]}" "$writer" 2>"$LAB/out" ||
		lab_fail "$1: the old command outlived its leadership: $(cat "$LAB/out" "$LAB/run.log")"
	sync "${data[old]}" # as the kernel would do later
	expect "$1: a dirty page of the old leader landed late" [ "$(head -c 3 "$LAB_DISKS/data")" = new ]
}

expect_run_exit() {
	wait "$run"
	local rc=$?
	expect "run exits with $rc, not $1: $(cat "$LAB/run.log")" [ $rc = "$1" ]
}

is_dead() {
	! grep -qs '^State:.[^Z]' "/proc/$1/status"
}

lab_nodes 1 2

start_old 2.5
tool "$old" handover "$LAB_VOLUME" >/dev/null 2>&1 &
LAB_PIDS+=($!)
expect_clean_takeover "slow handover"
expect "the command had more than a lease to finish" test -e "$LAB/old.finished"
expect_run_exit 110

start_old 60
kill -STOP "${LAB_DAEMON[$old]}" "$run"
expect_clean_takeover "daemon and run are suspended"
kill -CONT "${LAB_DAEMON[$old]}" "$run"
expect_run_exit 110
expect "run explains the kill" grep -q 'killed before --kill-after' "$LAB/run.log"

start_old 60
kill -KILL "$run"
must 2 "the detached process is killed with run" is_dead "$writer"
wait "$run" 2>/dev/null

start_old 60
read -r supervisor <"/proc/$run/task/$run/children"
kill -KILL "$supervisor"
expect_run_exit 137
expect "the detached process is killed with the supervisor" is_dead "$writer"

start_old 60
lab_kill_with_holder "$old"
expect_clean_takeover "daemon and state holder are killed"
expect_run_exit 110
