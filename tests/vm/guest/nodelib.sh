# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash
# tests/lib/lab/vm.sh calls these functions inside the VM of a node.
DISK=/dev/sda
size() { blockdev --getsz $DISK; }

# node_table TABLE: load a device-mapper table into "low", the device below the daemon and the
# gate.
node_table() {
	if dmsetup info low >/dev/null 2>&1; then
		echo "$1" | dmsetup load low && dmsetup suspend --noflush --nolockfs low && dmsetup resume low
	else
		echo "$1" | dmsetup create low && dmsetup mknodes low
	fi
}
node_good() { node_table "0 $(size) linear $DISK 0"; }
node_no_writes() { node_table "0 $(size) flakey $DISK 0 0 3600 1 error_writes"; }
node_no_reads() { node_table "0 $(size) error"; }

# node_signal SIGNAL PROGRAM...: send a signal to all processes of these programs.
node_signal() {
	local signal=$1 pids
	shift
	pids=$(pidof "$@") || return 0
	# shellcheck disable=SC2086 # words
	kill -$signal $pids
}
none_left() { ! pidof rf-writer ringfenced ringfence-fencer >/dev/null; }

# Remove everything that the previous test has left in the VM.
node_reset() {
	dmsetup resume low 2>/dev/null
	# A running daemon would restart the helper processes that are killed before it.
	node_signal STOP ringfenced
	node_signal KILL rf-writer ringfenced ringfence-fencer
	nft flush ruleset
	rm -f /tmp/daemon.*
	node_good || return 1
	. /test/lib.sh
	until_true 20000 none_left || return 1
	umount /mnt 2>/dev/null
	[ ! -e /dev/mapper/vol0 ] || dmsetup remove --retry vol0
}

# node_wipe TEXT: zero the start of the disk, and write TEXT to its last block as a marker in
# the write log of the medium.
node_wipe() {
	dd if=/dev/zero of=/dev/mapper/low bs=1M count=3 oflag=direct 2>/dev/null &&
		printf '%-4096s' "$1" >/tmp/mark &&
		dd if=/tmp/mark of=/dev/mapper/low bs=4096 seek=$(($(size) / 8 - 1)) oflag=direct 2>/dev/null
}

# node_daemon PATH: start the daemon with PATH.conf and PATH.log. Its process ID is written to
# /tmp/daemon.pid, and its exit status to /tmp/daemon.end.
node_daemon() {
	rm -f /tmp/daemon.*
	(
		sh -c 'echo $$ >/tmp/daemon.pid; exec ringfenced --config "$1.conf" --socket /tmp/node.sock' sh "$1" >>"$1.log" 2>&1
		echo $? >/tmp/daemon.end
	) </dev/null >/dev/null 2>&1 &
	while [ ! -s /tmp/daemon.pid ]; do usleep 10000; done
}

node_signal_daemon() { kill "-$1" "$(cat /tmp/daemon.pid)"; }

# node_writer LOG [OPTION...]: start a writer that writes through the gate.
node_writer() {
	local log=$1
	shift
	rf-writer --socket /tmp/node.sock --volume vol0 --to /dev/mapper/vol0 --log "$log.log" "$@" \
		</dev/null >/dev/null 2>>"$log.err" &
}

# node_files LOG: create files in /mnt with fsync until that fails. LOG lists the files that
# were synced successfully.
node_files() {
	(
		n=0
		while n=$((n + 1)); do
			dd if=/dev/urandom of=/mnt/f$n bs=4096 count=1 conv=fsync 2>/dev/null || break
			echo "f$n $(md5sum </mnt/f$n)" >>"$1"
		done
		echo >"$1.end"
	) </dev/null >/dev/null 2>&1 &
}
# node_files_good LOG: succeed if each file in LOG exists and has the recorded checksum.
node_files_good() {
	while read -r name sum; do
		[ "$(md5sum </mnt/$name)" = "$sum" ] || { echo "/mnt/$name is not what was synced"; return 1; }
	done <"$1"
}
