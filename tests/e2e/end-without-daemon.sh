#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the state holder stops in order when no daemon resumes (rule HOLDER_STOPS), that the next
# daemon kills a state holder that hangs, and that the result of a stop survives a restart.
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart ending
lab_needs mkfs.ext4 nsenter strace

LAB_FENCE=expiry
lab_conf_more() {
	printf '[hooks]\ndir = %s\n[restart]\nafter-crash = yes\n' "$LAB/hooks"
}

lab_begin 2 --quorum survivors
lab_disk data 16
LAB_DATA=$LAB_DEV
lab_attach_loop "$LAB_DISKS/data"
LAB_DEVICE[2]=$LAB_LOOP
lab_disk area 8
LAB_AREA=$LAB_DEV
lab_format "$LAB_AREA" --quorum survivors --reserve whole --lease 6s --in-flight 6s --suspect 1s --isolation 2s
expect_exit 0 mkfs.ext4 -q "$LAB_DATA"
ending_install_hooks "$LAB_DISKS/data"

# lead: wait until node 1 leads, and start its program.
lead() {
	must 60 "node 1 leads" lab_is_leader 1
	epoch=$(lab_epoch 1)
	ending_start_program 1
}

say "The new daemon cannot resume, because the name of the device has changed."
lab_node 1
lead
ln -s "$LAB_DATA" "$LAB/alias"
sed -i "s|^device = .*|device = $LAB/alias|" "$LAB/node1.conf"
restart_daemon USR2 1
ending_expect_orderly "$epoch"
expect_session_lost "$ENDING_RUN"
expect "the old daemon has stopped with a renewed lease" eval "sed '/ restarting /q' '$LAB/node1.log' | grep -q ' stopping .*cause=shutdown'"

say "The daemon restarts while the reconcile hook runs."
printf '#!/bin/sh\n# ringfence-events: reconcile\nwhile [ -e %s ]; do sleep 0.05; done\n' "$LAB/slow" >"$LAB/hooks/30-slow"
chmod 755 "$LAB/hooks/30-slow"
must 60 "node 1 leads" lab_is_leader 1
epoch=$(($(lab_epoch 1) + 1))
touch "$LAB/slow"
expect_exit 0 tool 1 resign "$LAB_VOLUME"
must 60 "reconcile begins" grep -qx "reconcile $epoch" "$LAB/events"
restart_daemon USR2 1
rm "$LAB/slow"
expect "pre-demote has run" grep -qx "pre-demote $epoch" "$LAB/events"

say "The daemon crashes twice, and the standby waits for the stop."
lead
lab_node 2
must 30 "node 2 knows the leader" lab_knows_leader 2 1
restart_daemon KILL 1
restart_end_daemon KILL 1
ending_expect_orderly "$epoch"
must 30 "node 2 leads" lab_is_leader 2
expect "node 2 finds the last line" eval "(ending_enter 2 grep -q $ENDING_LINE $LAB/mnt/file)"

say "The result of a move survives a restart of both daemons."
lab_node 1
must 30 "node 1 knows the leader" lab_knows_leader 1 2
printf '#!/bin/sh\n# ringfence-events: pre-demote\nwhile [ -e %s ]; do sleep 0.05; done\n' "$LAB/stop-waits" >"$LAB/hooks/20-wait"
chmod 755 "$LAB/hooks/20-wait"
touch "$LAB/stop-waits"
"$LAB_BIN/ringfence" --socket "$(lab_socket 1)" move "$LAB_VOLUME" >"$LAB/move.log" 2>&1 &
move=$!
LAB_PIDS+=("$move")
must 30 "the stop begins" grep -qx "pre-demote $((epoch + 1))" "$LAB/events"
lab_suspend_process "$move"
rm "$LAB/stop-waits"
must 30 "node 1 leads" lab_is_leader 1
expect_exit 0 eval "(ending_enter 1 umount $LAB/mnt)"
restart_daemon USR2 2
restart_daemon USR2 1
kill -CONT "$move"
wait "$move" || lab_fail "move has exited with $?: $(<"$LAB/move.log")"
lab_stop_node 2

# Each daemon of the lab has its own mount namespace, so the program needs a new mount.
say "No daemon starts in time."
lab_stop_node 1
lab_node 1
lead
restart_end_daemon USR2 1
ending_expect_orderly "$epoch"

say "The hook runner dies during the stop of the state holder."
lab_node 1
lead
runner=$(pgrep -x -P "${LAB_DAEMON[1]}" ringfence-hooks)
touch "$LAB/stop-waits"
sed -i "s|^device = .*|device = $LAB_DATA|" "$LAB/node1.conf"
restart_daemon KILL 1
must 30 "the stop begins" grep -qx "pre-demote $epoch" "$LAB/events"
expect_exit 0 nsenter --mount --target "$runner" umount --lazy "$LAB/mnt"
kill -KILL "$runner"
rm "$LAB/stop-waits"
must 60 "the next daemon runs the missing demote" grep -qx "demote $epoch" "$LAB/events"
must 60 "node 1 leads again" eval "lab_is_leader 1 && [ \$(lab_epoch 1) -gt $epoch ]"
lab_stop_node 1

# The daemon's exit would undo a SIGSTOP, so a stopped tracer holds the state holder.
say "The state holder hangs."
lab_node 1
must 60 "node 1 leads" lab_is_leader 1
epoch=$(lab_epoch 1)
expect_exit 0 eval "(ending_enter 1 umount $LAB/mnt)"
strace -o /dev/null -p "$(pgrep -x -P "${LAB_DAEMON[1]}" ringfence-will)" 2>"$LAB/strace.log" &
tracer=$!
LAB_PIDS+=("$tracer")
must 5 "the state holder is traced" grep -q attached "$LAB/strace.log"
lab_suspend_process "$tracer"
restart_end_daemon KILL 1
lab_node 1
must 30 "the state holder is killed" lab_has_logged_since 1 "$RESTART_LINE" 'ringfence-will .* is killed'
kill -KILL "$tracer"
must 60 "the next daemon runs the missing demote" grep -qx "demote $epoch" "$LAB/events"
must 60 "node 1 leads again" lab_is_leader 1
