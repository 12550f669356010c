#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a host keeps its locks in a pool with fence = reservation across restarts that no
# state holder process bridges, and that it keeps only the locks whose holders still exist.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array
. "$LAB_ROOT/tests/lib/lock-clients.sh"
lab_use restart

lab_conf_more() {
	printf '%s\n' '[restart]' 'after-crash = yes' '[volume vol0]' "area = $volume_disk" 'fence = expiry'
}

# Node 2 reads the records without a request, so it never evicts node 1 during a restart.
expect_lock_kept() {
	client_expect a "set kept $EXCLUSIVE"
	client_expect b "holders kept" "1:$EXCLUSIVE ok"
	must 10 "node 1 has its first epoch" lab_status_is 1 '.volumes[0].epoch == 1'
}

await_volume() {
	restart_await_log 1 ' joined '
}

kill_with_holder() {
	RESTART_LINE=$(lab_count_log_lines 1)
	lab_kill_with_holder 1
}

lab_require_built rf-lock-client
lab_begin_pool 2
lab_use_array 1 2
lab_add_lun other
lab_disk volume 8
volume_disk=$LAB_DEV
expect_exit 0 rf format --cluster lab --nodes 2 --quorum survivors --volume vol0 --profile fast \
	--reserve whole --yes "$volume_disk"
disks=()
for i in 1 2 3; do
	lab_disk "quorum$i" 8
	disks+=("$LAB_DEV")
done
lab_format "${disks[@]}"
LAB_AREA=${disks[0]},${disks[1]},${disks[2]}
lab_conf 2 >"$LAB/node2.conf"
lab_path 1 quorum3
LAB_AREA=${disks[0]},${disks[1]},${LAB_PATH_DEV[1]}
unset 'LAB_PATH_DEV[1]'
lab_conf 1 >"$LAB/node1.conf"
lab_start_pool 1 2
client_start a 1
client_start b 2
client_start gone 1
client_expect a "set kept $EXCLUSIVE"
client_expect gone "set temporary $EXCLUSIVE"
client_expect gone "set persistent $EXCLUSIVE $PERSISTENT"
hold_lock 1 job --isolation-timeout 0 --kill-after 100ms

say "The daemon and its state holder are killed. A holder exits, and the LUN is renamed."
kill_with_holder
client_kill gone
ln -s "$LAB/host1/data" "$LAB/alias"
sed -i "s|^device = $LAB/host1/data|device = $LAB/alias|" "$LAB/node1.conf"
lab_node 1
must 10 "the lock of the dead holder is released" client_answers b "holders temporary" ok
client_expect a "holders persistent $LOCAL" "1:$EXCLUSIVE:orphan ok"
expect_lock_kept

say "A restart adds a LUN in front of the first, and another restart removes it."
await_volume
sed -i "s|^device = .*|device = $LAB/host1/other, $LAB/alias|" "$LAB/node1.conf"
kill_with_holder
lab_node 1
must 20 "node 1 registers on the added LUN" lab_has_key 1 other
must 20 "node 1 declares both LUNs" lab_has_logged 2 '(2 there, 1 here)'
expect_lock_kept
await_volume
sed -i "s|^device = .*|device = $LAB/alias|" "$LAB/node1.conf"
restart_daemon USR2 1
expect_lock_kept

say "The daemon crashes twice, which releases the volume."
restart_daemon KILL 1
restart_daemon KILL 1
restart_await_log 1 ' restart-failed '
expect_lock_kept

say "A planned restart finds the state holder dead."
await_volume
lab_signal_holder KILL 1
must 10 "the state holder has exited" lab_has_logged 1 'ringfence-will has exited'
restart_daemon USR2 1
expect "the restart exits with $RESTART_EXIT" [ "$RESTART_EXIT" = 0 ]
restart_await_log 1 ' left '
expect_lock_kept

say "One quorum disk hangs during a restart."
await_volume
lab_path_stall 1
client_expect a "set before $EXCLUSIVE"
restart_daemon USR2 1
client_expect a "set after $EXCLUSIVE"
lab_path_resume 1
expect_lock_kept
client_expect b "holders job" "1:$EXCLUSIVE ok"
lab_has_exited "$WORKER" && lab_fail "the command of ringfence lock was stopped"

say "The host is evicted while it has no daemon."
kill_with_holder
sed -i "s|^device = $LAB/alias|device = $LAB/host1/other|" "$LAB/node1.conf"
lab_node 1
expect_exit 78 wait "${LAB_DAEMON[1]}"
expect "another LUN is refused" lab_has_logged 1 'the list of LUNs has changed completely'
sed -i "s|^device = $LAB/host1/other|device = $LAB/host1/data|" "$LAB/node1.conf"
client_expect b "set kept $EXCLUSIVE"
lab_node 1
client_expect a await-loss
expect_holder_exit 110
lab_is_in_pool 1 && lab_fail "node 1 has rejoined although a session is open"
client_kill a
must 30 "node 1 rejoins" lab_is_in_pool 1
must 10 "only the lock of node 2 remains" client_answers b "holders *" "1 ok"

say "A state file that is older than the slot is ignored."
cp "$(lab_socket 1).state" "$LAB/old.state"
lab_stop_node 1
cp "$LAB/old.state" "$(lab_socket 1).state"
lab_start_pool 1
must 30 "the old state is rejected" lab_has_logged 1 ' not-resumed '
