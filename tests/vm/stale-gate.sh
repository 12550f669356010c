# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=bash disable=SC2154,SC2034,SC2016 # scenario and failed belong to tests/vm/stale; $ is expanded on the nodes
# This file defines the scenarios of tests/vm/stale for "fence = gate". The shared functions are
# in tests/vm/stale.sh.

SCENARIOS+=" cached_read cached_write virtio_blk virtio_scsi throttled hanging_disk"

# A gate alone is refused on the virtual disks of this lab, unless the risk is accepted.
ACCEPT="volume_setting='gate-flight = warn'"

# ---- the page cache of a closed gate ----

# A process on the follower keeps the gate open. Control: nobody does. The follower has not led
# since its daemon started; the gate of one that has is refused while it is open.
keep_open() {
	run_or_fail 2 'kill -TERM $daemon; wait $daemon; begin' && await "node 2 joins" 60 follows 2 || return
	sleep 5 # until node 1 knows that it may hand over
	[ "$1" = control ] || { run_or_fail 2 "exec 7<$GATE" && note "a process of node 2 keeps its closed gate open"; }
}
take_gate() { hand_over 1 2 && note "node 2 leads"; }
cached_read() {
	setup /dev/path-a gate "$ACCEPT" && keep_open "${1:-}" || return
	run_or_fail 1 "old_write $GATE" && old_ends || return
	run_or_fail 2 "cached_read $GATE" && note "node 2, a follower, reads '$SAN_OUTPUT'" || return
	run_or_fail 1 "new_write $GATE" && note "node 1 writes the block again, acknowledged; medium: $(medium)" || return
	take_gate && run_or_fail 2 "cached_read $GATE" || return
	note "node 2 reads '$SAN_OUTPUT' without O_DIRECT; medium: $(medium)"
	[ "$SAN_OUTPUT" = n ] && echo "ok $scenario: the new leader reads what is on the medium" ||
		harm "STALE READ: the new leader reads data that was overwritten before it led"
}
cached_read_control() { cached_read control; }

# Here the data of the follower is "old", that of the leader "new".
cached_write() {
	setup /dev/path-a gate "$ACCEPT" && keep_open "${1:-}" || return
	on 2 "cached_write $GATE"
	note "node 2, a follower, writes without O_DIRECT: exit status $?; medium: $(medium)"
	run_or_fail 1 "new_write $GATE" && note "node 1 leads, its write is acknowledged; medium: $(medium)" || return
	take_gate || return
	on 2 sync
	note "write-back on node 2; medium: $(medium)"
	verdict
}
cached_write_control() { cached_write control; }

# ---- a write below the gate, for longer than the others wait ----

# expect_refusal DEVICE CAUSE: no node leads, and both name the cause.
expect_refusal() {
	local n
	start_cluster "$1" gate || return
	for n in 1 2; do
		await "node $n reports the unsafe fence" 60 logged $n "unsafe-fence.*$2" || return
	done
	quote 1 unsafe-fence | head -n 1
	if wait_until 15 eval 'leads 1 || leads 2'; then
		harm "a node leads although its hypervisor can hold a write indefinitely"
	else
		echo "ok $scenario: the setup is refused"
	fi
}
virtio_blk() { expect_refusal /dev/vda "vda has no known I/O timeout"; }
virtio_scsi() { expect_refusal /dev/path-a "virtio_scsi driver of .* ignores I/O timeouts"; }
# Control: the same device leads once the administrator accepts the risk.
virtio_blk_control() { setup /dev/vda gate "$ACCEPT" && echo "ok $scenario: a node leads"; }

# With io.max on the device below the gate, 4 MiB would take 64 s. Node 2 waits only for the lease
# and the grace period. Control: no limit.
throttled() {
	setup /dev/path-a gate "$ACCEPT" || return
	run_or_fail 1 "tool is-leader vol0 && service_writes $GATE ${1:-65536}" || return
	note "a service of node 1 writes 4 MiB, with wbps=${1:-65536} below the gate"
	sleep 3
	hang && race $GATE 90 : || return
	on 1 "dmsetup status vol0" && echo "#        node 1: $SAN_OUTPUT"
}
throttled_control() { throttled max; }

# ---- one quorum disk of three hangs ----

# The leadership goes back and forth, so that each node needs a new gate after one that has a read
# stuck on that disk. Control: no disk hangs.
hanging_disk() {
	local to
	setup /dev/path-a gate "$ACCEPT" /dev/q1,/dev/q2,/dev/q3 || return
	[ "${1:-}" = control ] || { store "dmsetup suspend --noflush --nolockfs q2" && note "one quorum disk of three hangs"; }
	for to in 2 1 2 1; do
		sleep 12
		on $((3 - to)) "tool handover vol0 --to $to"
		wait_until 30 leads $to || break
		run_or_fail $to "new_write $GATE" && note "handover: node $to leads and writes" || return
		to=
	done
	[ -n "$to" ] || { echo "ok $scenario: four handovers"; return; }
	note "handover: node $to does not lead"
	leads $((3 - to)) && note "node $((3 - to)) leads instead" || note "nor does node $((3 - to))"
	for to in 1 2; do
		on $to 'for p in $(pidof ringfence-fencer); do grep -ho "rf_disk_wait\|dev_suspend" /proc/$p/stack; done | xargs'
		echo "#        node $to: its fencer sleeps in: ${SAN_OUTPUT:--}"
	done
	harm "OUTAGE: a host cannot lead although two quorum disks of three and the data are healthy"
	store "dmsetup resume q2" && note "the disk answers again"
	wait_until 60 eval 'leads 1 || leads 2' && note "one of the nodes leads"
}
hanging_disk_control() { hanging_disk control; }
