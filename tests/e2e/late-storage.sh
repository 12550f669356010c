#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Starts the daemon before its quorum disks exist. The daemon must report the missing disks, log
# them once, and start as soon as a majority is available. It must exit on an error that waiting
# cannot resolve.
# See tests/CASES 28.
. "$(dirname "$0")/../lib/lab.sh"
. "$(dirname "$0")/../lib/notify.sh"

export LAB_FENCE=expiry
lab_begin 1 --quorum survivors
notify_listen 4000000
disk=$LAB_AREA
LAB_AREA=$LAB/late
lab_nodes 1
missing="waiting for storage: $LAB/late: Failed to open the quorum disk: No such file"
must 8 "the service manager hears it" heard "^STATUS=$missing"
expect "others may start" heard '^READY=1$'
expect_exit 113 tool 1 --json status
expect_output "$missing"
tool 1 status >"$LAB/out" 2>&1
expect_output "$missing"
tool 1 is-leader "$LAB_VOLUME" && lab_fail "it says that it leads"
expect_exit 1 tool 1 handover "$LAB_VOLUME"
expect_output "does not lead"
expect_exit 1 tool 1 handover "$LAB_VOLUME" --to 1
expect_output "does not lead"
expect_exit 75 tool 1 state get "$LAB_VOLUME"
from=$(heard_lines)
must 8 "the watchdog is fed" heard_since "$from" '^WATCHDOG=1$'
[ "$(grep -c 'late: Failed to open the quorum disk' "$LAB/node1.log")" = 1 ] || lab_fail "not said once"
tool 1 wait "$LAB_VOLUME" --leader --timeout 60s >"$LAB/wait.log" 2>&1 &
waiter=$!
must 30 "the command wait is connected" grep -q Waiting "$LAB/wait.log"
ln -s "$disk" "$LAB/late"
must 8 "it starts when the disk is there" lab_is_leader 1
wait $waiter && ! grep -qv Waiting "$LAB/wait.log" || lab_fail "wait reports an error: $(cat "$LAB/wait.log")"
lab_stop_node 1

# A device that is there, and its bytes are not: nbd without a server.
lab_disk medium 0 2>"$LAB/out"
ln -sf "$LAB_DEV" "$LAB/late"
from=$(heard_lines)
lab_nodes 1
must 8 "it waits for the medium" heard_since "$from" '^STATUS=waiting for storage: .*late: The quorum disk has no medium'
cp --sparse=always "$LAB_DISKS/shared" "$LAB_DISKS/medium"
losetup -c "$LAB_DEV" || lab_skip "losetup -c does not work here"
must 8 "it starts with the medium" lab_is_leader 1
disk=$LAB_DEV
lab_stop_node 1

# It ends in order also while it waits; nothing was started.
rm "$LAB/late"
lines=$(lab_count_log_lines 1)
lab_nodes 1
must 8 "it waits again" lab_has_logged_since 1 "$lines" 'storage-missing'
lab_signal TERM 1 >/dev/null
must 5 "it ends" lab_has_exited "${LAB_DAEMON[1]}"
wait "${LAB_DAEMON[1]}" || lab_fail "exit $? of a daemon that was told to end"
unset "LAB_DAEMON[1]"
[ ! -e "$(lab_socket 1)" ] || lab_fail "its socket is left"

# The device of the volume is late: the node joins, and leads when it is there.
rm "$LAB/node1.conf"
data=$LAB_DATA LAB_AREA=$disk LAB_DATA=$LAB/data
lines=$(lab_count_log_lines 1)
lab_nodes 1
says_why() {
	tool 1 status >"$LAB/out" 2>&1
	grep -q "no leader: waiting for storage: volume vol0: Failed to open the data device $LAB/data:" "$LAB/out"
}
must 8 "status names the device" says_why
[ "$(grep -c "Failed to open the data device $LAB/data:" <(tail -n "+$((lines + 1))" "$LAB/node1.log"))" -le 2 ] ||
	lab_fail "said again and again"
ln -s "$data" "$LAB/data"
must 8 "it leads when the device is there" lab_is_leader 1
lab_stop_node 1

# Two of three are late: it waits for one of them.
disks=()
make_three_quorum_disks
LAB_AREA="${disks[0]}, $LAB/second, $LAB/third" LAB_DATA=
from=$(heard_lines)
lab_nodes 1
must 8 "it names both" heard_since "$from" "^STATUS=waiting for storage: $LAB/second: .*; $LAB/third: "
ln -s "${disks[2]}" "$LAB/third"
must 8 "a majority is enough" lab_is_leader 1
lab_stop_node 1

# A volume that the area does not have is no matter of time.
rm "$LAB/third"
sed -i "s/\[volume $LAB_VOLUME\]/[volume other]/" "$LAB/node1.conf"
lab_nodes 1
must 8 "it waits" test -S "$(lab_socket 1)"
ln -s "${disks[2]}" "$LAB/third"
must 8 "it ends" lab_has_exited "${LAB_DAEMON[1]}"
wait "${LAB_DAEMON[1]}"
[ $? -eq 78 ] || lab_fail "another exit than 78"
unset "LAB_DAEMON[1]"
# A device that is there and answers nothing, as multipath without a path: Timed out probing the quorum disks.
if command -v nbdfuse >/dev/null && [ -w /dev/fuse ]; then
	lab_disk hangs 8
	expect_exit 0 rf format --yes --cluster lab --nodes 1 --quorum survivors --volume "$LAB_VOLUME" \
		--profile fast --reserve whole "$LAB_DEV"
	rm "$LAB/node1.conf"
	lab_path 1 hangs
	lab_path_stall 1
	from=$(heard_lines)
	lab_nodes 1
	must 25 "it says that the disk hangs" heard_since "$from" '^STATUS=waiting for storage: .*Timed out probing the quorum disks'
	expect_exit 113 tool 1 status
	lab_path_resume 1
	must 15 "it leads when the disk answers" lab_is_leader 1
fi
say "late: one of one, two of three; told to end; a wrong configuration"
