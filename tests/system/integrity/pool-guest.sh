# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR/../../vm/guest disable=SC3028 # busybox has RANDOM.
# Runs one host of pool-lab, which calls the functions of this file through a serial line.
# The host uses its kernel's iSCSI initiator. It has two paths to the data LUN, and three quorum disks.
. ./lib.sh
node=$(sed -n 's/.*rf.node=\([0-9]*\).*/\1/p' /proc/cmdline)
IQN=iqn.2026-01.test.ringfence
DATA=/dev/mapper/data
MARKER=/tmp/paused

# ---- storage ----

print_disk() { echo "/dev/$(basename /sys/class/scsi_device/"$1":0:0:"$2"/device/block/*)"; } # PATH LUN

# log_in PATH: create a session. No iscsid runs to recover it, so nothing in it may time out.
log_in() {
	iscsistart -i "$IQN:node$node" -t $IQN:array -g $(($1 + 1)) -a 10.0.11.$((15 + $1)) -p $((3260 + $1)) \
		-P 'node.conn[0].timeo.noop_out_interval=0' -P 'node.conn[0].timeo.noop_out_timeout=0' \
		-P node.session.err_timeo.lu_reset_timeout=600 >/tmp/out 2>&1 || not_ok "iscsistart: $(cat /tmp/out)"
}

prepare_disk() { # PATH LUN
	local disk
	disk=$(print_disk "$@")
	echo 600 >"/sys/block/${disk#/dev/}/device/timeout"
}

make_map() { # NAME UUID-PREFIX LUN TARGET
	echo "0 $(blockdev --getsz "$(print_disk 0 "$3")") $4" | dmsetup create -u "$2-$1" "$1" && dmsetup mknodes "$1"
}

attach_storage() {
	local path lun
	for path in 0 1; do log_in $path; done
	for lun in 0:0:0:0 0:0:0:1 0:0:0:2 0:0:0:3 1:0:0:0; do
		wait_for /sys/class/scsi_device/$lun || not_ok "the LUN $lun is missing"
	done
	# Loading the driver waits for its probes, which must not overlap with a change of the queue limits.
	modprobe sd_mod
	for path in 0 1; do prepare_disk $path 0; done
	make_map data mpath 0 "multipath 1 queue_if_no_path 0 1 1 round-robin 0 2 1 $(print_disk 0 0) 1 $(print_disk 1 0) 1"
	for lun in 1 2 3; do
		prepare_disk 0 $lun
		make_map quorum$lun test $lun "linear $(print_disk 0 $lun) 0"
	done
}

# set_path PATH offline|running: fail or restore a path to the data LUN, with the work of multipathd.
set_path() {
	local disk
	disk=$(print_disk "$1" 0)
	[ "$2" = running ] || dmsetup message data 0 fail_path "$disk"
	echo "$2" >"/sys/block/${disk#/dev/}/device/state"
	[ "$2" = offline ] || dmsetup message data 0 reinstate_path "$disk"
}

# ---- the daemon ----

# Restart the daemon whenever it exits, as a service manager does, except while /tmp/down exists.
supervise_daemon() {
	while :; do
		while [ -e /tmp/down ]; do usleep 200000; done
		ringfenced --config /tmp/node.conf --socket /tmp/node.sock &
		echo $! >/tmp/daemon.pid
		wait $!
		status=$?
		rm /tmp/daemon.pid
		[ $status -le 128 ] || [ $status = 137 ] || not_ok "the daemon crashed with signal $((status - 128))"
		usleep 100000
	done
}

is_daemon_listening() { [ -s /tmp/daemon.pid ] && { tool status >/dev/null; [ $? != 69 ]; }; }
has_daemon_exited() { [ "$(cat /tmp/daemon.pid 2>/dev/null)" != "$1" ]; }

# end_daemon SIGNAL: send the signal to the daemon, and wait for its exit.
end_daemon() {
	local pid
	read -r pid </tmp/daemon.pid && kill "-$1" "$pid" && until_true 60000 has_daemon_exited "$pid"
}

# signal_programs SIGNAL PROGRAM...: signal the processes of these programs, whatever names they have set.
signal_programs() {
	local signal=$1 process program pids=
	shift
	for process in /proc/[0-9]*; do
		for program; do
			[ ! "$process/exe" -ef "/bin/$program" ] || pids="$pids ${process#/proc/}"
		done
	done
	kill "-$signal" $pids
	[ -n "$pids" ]
}

# ---- the application ----

tool() { ringfence --socket /tmp/node.sock "$@"; }

# update BLOCK ID MODE [MARKER]: write a new version under the lock of the block. A write that was
# left in the page cache counts as acknowledged when `ringfence lock` reports success.
update() {
	tool lock pool "block$1" --timeout 60s -- rf-pool-load "$3" $DATA "$1" "$2" ${4:+"$4"} || return
	[ "$3" != dirty ] || echo "history ack $2"
}

pick() { shift $((RANDOM % $#)) && picked=$1; }

# Use the blocks in /tmp/work at random. Create /tmp/progress.PHASE after a successful write.
run_worker() {
	local count=0 phase blocks block
	while read -r phase blocks </tmp/work; do
		pick $blocks && block=$picked
		pick direct fsync dirty compare
		count=$((count + 1))
		if [ $picked = compare ]; then
			tool lock pool "block$block" --shared --timeout 60s -- rf-pool-load compare $DATA "$block"
		else
			update "$block" "$node.$phase.$count" $picked && [ $picked != dirty ] && : >"/tmp/progress.$phase"
		fi
		usleep $((RANDOM % 600 * 1000))
	done
}

# work_on PHASE BLOCK...: make the worker use only these blocks.
work_on() {
	echo "$*" >/tmp/work.new && mv /tmp/work.new /tmp/work
	[ -n "${worker:-}" ] || { run_worker >&9 2>&7 & worker=$!; }
}

# wait_for FILE: wait until the file exists. Unlike until_true, this costs little processor time.
wait_for() {
	local tenths=900
	while [ ! -e "$1" ] && [ $((tenths -= 1)) -gt 0 ]; do usleep 100000; done
	[ -e "$1" ]
}

# begin_paused_update BLOCK PHASE MODE: return while an update holds the lock and pauses.
begin_paused_update() {
	update "$1" "$node.$2.0" "$3" $MARKER >&9 2>&7 &
	wait_for $MARKER
}

# Take the lock that no other host needs. /tmp/holding exists until `ringfence lock` exits.
hold_own_lock() {
	(
		tool lock pool "own$node" --timeout 60s -- sh -c ': >/tmp/holding; exec sleep 1000000'
		echo "the holder of own$node has exited with $?"
		rm -f /tmp/holding
	) >&9 2>&7 &
	wait_for /tmp/holding
}

modprobe -a virtio_pci virtio_net iscsi_tcp dm-multipath dm-round-robin loop
mkdir -p /run/lock /var/run /var/lib/ringfence
echo root:x:0:0::/:/bin/sh >/etc/passwd
/bin/ip -batch - <<-END
	link set lo up
	addr add 10.99.0.$node/24 dev eth0
	link set eth0 up
	addr add 10.0.11.$node/24 dev eth1
	link set eth1 up
END
node_conf lab "$node" eth0 /test/key >/tmp/node.conf <<-END
	[restart]
	after-crash = yes
	[pool pool]
	device = $DATA
	area = /dev/mapper/quorum1, /dev/mapper/quorum2, /dev/mapper/quorum3
	fence = reservation
END

# Programs may write an error message in several parts, which must not split a line of the history.
mkfifo /tmp/errors
while read -r line; do echo "$line"; done </tmp/errors &
exec 7>/tmp/errors

start_host() {
	attach_storage
	# Linux drops the page cache of a block device at its last close, which would hide stale pages.
	(exec 3<$DATA && exec sleep 1000000) &
	supervise_daemon &
	until_true 60000 is_daemon_listening && hold_own_lock
}
serve_commands "node $node"
