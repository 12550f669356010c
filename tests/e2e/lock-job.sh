#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test that the lock of `ringfence lock` lasts as long as its control group, and that no group is left
# behind (rule LOCK_JOB).
. "$(dirname "$0")/../lib/lab.sh"
lab_use array restart
. "$LAB_ROOT/tests/lib/lock-clients.sh"

lab_require_programs python3 unshare
lab_begin_pool 2 --lease 5s --in-flight 5s --suspect 5s --isolation 10s
lab_use_array 1 2
guards=$(lab_socket 1).guards
mkdir "$guards"
mount -t tmpfs -o size=64k,nr_inodes=64 none "$guards" || lab_skip "cannot mount a tmpfs"
LAB_MOUNTS+=("$guards")
lab_start_pool 1 2
hierarchy=$(findmnt -nt cgroup2 -o TARGET | head -n 1)
unit=$hierarchy$(sed -n 's/^0:://p' /proc/self/cgroup)/$LAB_TAG
mkdir "$unit" || lab_skip "cannot create a control group"
lab_on_exit find "$unit" -depth -type d -exec rmdir {} +
lab_on_exit find "${unit%/*}" -maxdepth 1 -name ringfence-supervisors -exec rmdir {} ';'
lock=("$LAB_BIN/ringfence" --socket "$(lab_socket 1)" lock)
inside=(sh -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$unit")

has_no_group() {
	[ -z "$(find "$unit" -mindepth 1 -type d)" ]
}

# leave_worker [WRAPPER...]: kill both processes of the tool. An unprivileged WORKER without descriptors remains.
leave_worker() {
	rm -f "$LAB/worker"
	"${inside[@]}" "$@" "${lock[@]}" pool0 job python3 -c 'import subprocess, sys
worker = subprocess.Popen(["sleep", "1000"], user=65534, start_new_session=True)
open(sys.argv[1], "w").write(str(worker.pid))
worker.wait()' "$LAB/worker" &
	HOLDER=$!
	must 30 "the worker runs" test -s "$LAB/worker"
	WORKER=$(<"$LAB/worker")
	LAB_PIDS+=("$WORKER")
	expect "the job stays below its caller's group" grep -q "^0::.*/$LAB_TAG/ringfence-lock" "/proc/$WORKER/cgroup"
	lab_suspend_process "$HOLDER"
	kill -KILL "$(pgrep -P "$HOLDER")" "$HOLDER"
	expect_holder_exit 137
}

expect_worker_holds() {
	must 30 "the status names the worker" lab_status_is 1 \
		".processes == [{pool: \"pool0\", name: \"job\", mode: \"exclusive\", state: \"unsupervised\", pid: $WORKER, command: \"sleep\"}]"
	expect_exit 1 tool 2 lock -w 0.3 pool0 job true
}

expect_release_after_worker() {
	kill -KILL "$WORKER"
	expect_exit 0 tool 2 lock -w 30 pool0 job true
	must 10 "the control group is removed" has_no_group
}

say "A worker keeps the lock through restarts of the daemon, and through the loss of its guard. /run is full."
expect_exit 1 cp /dev/zero "$guards/filler"
leave_worker
expect_worker_holds
restart_daemon USR2 1
expect_worker_holds
guard=$(print_guards 1)
lab_kill_with_holder 1
kill -KILL "$guard"
lab_start_pool 1
expect_worker_holds
expect_release_after_worker
rm "$guards/filler"

say "A guard that cannot create its files reports the cause."
expect_exit 0 tool 1 lock pool0 job true
must 10 "the guards have exited" eval '! print_guards 1'
expect_exit 1 touch "$guards"/filler{1..64}
expect_exit 74 "${lock[@]}" pool0 job true
expect_output 'node1.sock.guards: Failed to create a file: No space left on device'
expect_exit 75 "${lock[@]}" --no-flush pool0 job true
expect_output 'node1.sock.guards: Failed to create a file: No space left on device'
rm "$guards"/filler1
# The release of the last lock needs a guard, and thus the free inode.
expect_exit 0 tool 2 lock -w 30 pool0 job true
must 10 "the guards have exited" eval '! print_guards 1'
expect_exit 75 "${lock[@]}" pool0 job true
expect_output 'not started.*node1.sock.guards: Failed to create a file'
rm "$guards"/filler*

say "The daemon creates the group for a container that hides the hierarchy, or has it read-only."
for how in 'umount -l "$0"' 'mount -t tmpfs none "$0"' 'mount -o remount,bind,ro "$0"'; do
	leave_worker unshare --mount --cgroup sh -c "$how"' && exec "$@"' "$hierarchy"
	expect_worker_holds
	expect_release_after_worker
done

say "A worker keeps the lock if a later mount hides its control group."
leave_worker unshare --mount
expect_exit 0 nsenter --target "$WORKER" --mount mount -t tmpfs none "$unit"
expect_exit 1 tool 2 lock -w 1 pool0 job true
expect_worker_holds
expect_release_after_worker

say "A worker is stopped when its host leaves the pool."
leave_worker
expect_exit 0 tool 1 resign pool0
must 10 "the worker has ended" lab_has_exited "$WORKER"
must 30 "node 1 rejoins" lab_is_in_pool 1

say "A hung helper that has a request of an ended session does not prevent a rejoin."
expect_exit 0 tool 1 lock pool0 job true
forker=$(pgrep --exact --parent "${LAB_DAEMON[1]}" ringfence-fork)
LAB_PIDS+=("$forker")
lab_suspend_process "$forker"
"${lock[@]}" pool0 job true &
must 30 "the helper has the request" grep -qs '^scm_fds: [1-9]' "/proc/$forker/fdinfo/"*
kill -KILL $!
must 30 "the helper is killed" eval "! grep -qs '^State:.T' /proc/$forker/status"
expect_exit 0 tool 1 resign pool0
must 30 "node 1 rejoins" lab_is_in_pool 1

say "The supervisor is named after the tool has exited."
mkfifo "$LAB/go"
expect_exit 0 "${inside[@]}" "${lock[@]}" pool0 job -c "read line <$LAB/go >/dev/null 2>&1 &"
expect_exit 0 tool 1 locks --config "$LAB/node1.conf"
expect_output '^job +exclusive +holds +[0-9]+ +ringfence-run$'
echo >"$LAB/go"

say "Nested commands that are killed leave no lock and no group."
for signal in TERM KILL; do
	rm -f "$LAB/inner"
	"${inside[@]}" "${lock[@]}" pool0 outer "${lock[@]}" pool0 inner -c "touch $LAB/inner; exec sleep 1000" &
	must 30 "the inner command runs" test -e "$LAB/inner"
	kill -$signal $!
	expect_exit 0 tool 2 lock -w 30 pool0 outer true
	expect_exit 0 tool 2 lock -w 30 pool0 inner true
done
must 10 "all control groups are removed" has_no_group
# The record and the socket of the pool's epochs are reused.
must 10 "the guards have removed their files" eval "[ \"\$(ls -I pool0.epoch -I aa704d35644d6029 '$guards')\" = pool0.errors ]"

say "A new guard follows a worker outside the container of the daemon."
box=$unit-daemon
remove_box() {
	local pid
	while read -r pid; do
		echo "$pid" >"${box%/*}/cgroup.procs"
	done <"$box/cgroup.procs"
	rmdir "$box"
}
mkdir "$box"
lab_on_exit wait_until 10 remove_box
cat >"$LAB/enter-box" <<END
echo \$\$ >"/sys/fs/cgroup${box#"$hierarchy"}/cgroup.procs"
exec unshare --cgroup sh -c 'umount /sys/fs/cgroup && mount -nt cgroup2 -o "\$0" cgroup2 /sys/fs/cgroup && exec "\$@"' \\
	"$LAB_CGROUP_OPTIONS" "\$@"
END
LAB_UNDER="sh -e $LAB/enter-box" restart_daemon USR2 1
leave_worker
guard=$(print_guards 1)
kill -KILL "$guard"
must 30 "the guard is replaced" lab_has_logged_since 1 "$RESTART_LINE" 'gets a new ringfence-cache'
expect_exit 1 tool 2 lock -w 1 pool0 job true
expect_worker_holds
kill -KILL "$WORKER"
expect_exit 0 tool 2 lock -w 30 pool0 job true
