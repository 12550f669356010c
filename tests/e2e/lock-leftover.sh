#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a lock stays held while its command has left a user on a LUN, but not for the users of other holders
# (rule LOCK_LEFTOVER).
#
# An unmount must reach the daemons, as it does under systemd, and no concurrent test may copy a mount.
# shellcheck disable=SC2016 # The inner shell expands the script.
[ -n "${HAS_OWN_MOUNTS-}" ] || [ "$EUID" != 0 ] ||
	HAS_OWN_MOUNTS=1 exec unshare --mount sh -c 'mount --make-rshared / && exec "$0"' "$0"
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"
lab_use restart

lab_require_programs mkfs.ext4 unshare
lab_begin_pool 2 --lease 10s --in-flight 10s --suspect 5s --isolation 10s
lab_disk lun 16
lun=$LAB_DEV
lab_exclude_udev "$lun"
mkfs.ext4 -q "$lun"
lab_attach_loop "$LAB_DISKS/lun"
LAB_DEVICE=('' "$lun" "$LAB_LOOP")
lab_start_pool 1 2
mkdir "$LAB/mnt"
LAB_MOUNTS+=("$LAB/mnt")
mkfifo "$LAB"/{first,second,unit}
lock=("$LAB_BIN/ringfence" --socket "$(lab_socket 1)" lock)
groups=$(findmnt -nt cgroup2 -o TARGET | head -n 1)$(sed -n 's/^0:://p' /proc/self/cgroup)/$LAB_TAG
mkdir -p "$groups"/{caller,session} || lab_skip "cannot create a control group"
lab_on_exit wait_until 10 find "$groups" -depth -type d -exec rmdir {} +

expect_held() {
	expect_exit 1 tool 2 lock -n pool0 "$1" true
}

expect_free() {
	expect_exit 0 tool 2 lock -w 30 pool0 "$1" true
}

expect_fault() {
	must 30 "the status names $1" lab_status_is 1 \
		".volumes[0] | .trouble_cause == \"leftover\" and (.trouble | test(\"$1\"))"
}

# start_job NAME COMMAND [OPTION...]: run a command under the lock NAME, and wait for a line on that FIFO after it. Set JOB.
start_job() {
	rm -f "$LAB/$1.runs"
	"${lock[@]}" "${@:3}" pool0 "$1" sh -ec "$2; touch $LAB/$1.runs; read line <$LAB/$1" &
	JOB=$!
	LAB_PIDS+=("$JOB")
	must 30 "the job $1 runs" test -e "$LAB/$1.runs"
}

# end_job NAME PID STATUS
end_job() {
	echo >"$LAB/$1"
	expect_exit "$3" wait "$2"
}

say "A mount keeps the lock, also through a restart of the daemon and the loss of the guard."
expect_exit 74 "${lock[@]}" pool0 first mount "$lun" "$LAB/mnt"
expect_output "stays held until the mount $LAB/mnt.* is gone"
expect_fault "first.*the mount $LAB/mnt"
expect_held first
restart_daemon USR2 1
expect_fault "the mount"
print_guards 1 | xargs kill -KILL
must 30 "the guard is replaced" lab_has_logged_since 1 "$RESTART_LINE" 'gets a new ringfence-cache'
expect_held first

say "That mount is older than the next job, even for a new guard."
start_job second true --no-flush
print_guards 1 | xargs kill -KILL
end_job second "$JOB" 0
expect_free second
expect_held first
umount "$LAB/mnt"
expect_free first
must 30 "the fault clears" lab_status_is 1 '.volumes[0].trouble_cause != "leftover"'

say "A loop device keeps the lock, unless the command has -o."
expect_exit 74 "${lock[@]}" --no-flush pool0 first -c "losetup --find --show $lun >$LAB/loop"
expect_held first
losetup --detach "$(<"$LAB/loop")"
expect_free first
expect_exit 0 "${lock[@]}" -o pool0 first mount "$lun" "$LAB/mnt"
expect_free first
umount "$LAB/mnt"

say "A new writer outside the job keeps the lock. An older one, a redirection and another holder do not."
sleep 1000 3<>"$lun" &
LAB_PIDS+=($!)
expect_exit 0 "${lock[@]}" pool0 first true 3<>"$lun"
start_job first true
first=$JOB
start_job second "exec 3<>$lun"
end_job first "$first" 0
expect_free first
end_job second "$JOB" 0
start_job first true
sleep 1000 3<>"$lun" &
writer=$!
LAB_PIDS+=("$writer")
must 30 "the writer runs" grep -qx sleep "/proc/$writer/comm"
end_job first "$JOB" 74
expect_fault "process $writer"
kill "$writer"
expect_free first

say "A program that has opened the LUN and waits for the lock gets it."
start_job first true
client_start waiter 1 3<>"$lun"
client_send waiter "set first $EXCLUSIVE $AWAIT"
must 30 "the program waits" lab_status_is 1 'any(.processes[]; .state == "waits")'
end_job first "$JOB" 0
expect "the waiter has failed" client_receive waiter ok
client_kill waiter
expect_free first

say "A mount that another job uses, or has in its own namespace, does not keep the lock."
for command in "mount $lun $LAB/mnt; cd $LAB/mnt; touch $LAB/second.runs; read line <$LAB/unit; cd /; umount $LAB/mnt" \
	"unshare --mount sh -c 'mount $lun $LAB/mnt; touch $LAB/second.runs; read line <$LAB/unit'"; do
	start_job first true
	first=$JOB
	start_job second "$command"
	end_job first "$first" 0
	expect_exit 0 tool 2 lock -n pool0 first true
	echo >"$LAB/unit"
	end_job second "$JOB" 0
done

say "A mount keeps the lock of its job, although a later job has its working directory there."
start_job first "mount $lun $LAB/mnt"
first=$JOB
start_job second "cd $LAB/mnt"
end_job first "$first" 0
end_job second "$JOB" 0
expect_free second
expect_held first
umount "$LAB/mnt"
expect_free first

say "A job that unmounts a device and mounts it again has left a new mount."
mount "$lun" "$LAB/mnt"
expect_exit 74 "${lock[@]}" pool0 first -c "umount $LAB/mnt && mount $lun $LAB/mnt"
expect_held first
umount "$LAB/mnt"
expect_free first

say "A mount that may belong to either job keeps both locks, and fails only the last."
start_job first true
first=$JOB
start_job second "mount $lun $LAB/mnt"
end_job first "$first" 0
expect_held first
end_job second "$JOB" 74
expect_held first
expect_held second
umount "$LAB/mnt"
expect_free first
expect_free second

say "A process that has moved out of the caller's control group keeps the lock after a kill of that group."
expect_exit 0 sh -c 'echo $$ >"$0/cgroup.procs" && exec "$@"' "$groups/caller" "${lock[@]}" pool0 first -c \
	"sh -c 'echo \$\$ >$groups/session/cgroup.procs; echo \$\$ >$LAB/moved; exec sleep 1000' &"
must 30 "the process has moved" test -s "$LAB/moved"
moved=$(<"$LAB/moved")
LAB_PIDS+=("$moved")
echo 1 >"$groups/caller/cgroup.kill"
expect_exit 1 tool 2 lock -w 3 pool0 first true
kill "$moved"
expect_free first
