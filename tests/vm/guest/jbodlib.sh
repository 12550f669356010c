# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Builds a shared enclosure from the kernel's iSCSI target. Each of two hosts has one session on the
# loopback interface, and sees disk N as /dev/hostHOST/N.
#
# The fabric tcm_loop is not usable. It runs PREEMPT AND ABORT in the work item that
# core_tmr_drain_state_list() flushes (drivers/target/target_core_tmr.c), so the command hangs.
. ./iscsilib.sh
mkdir -p /dev/host1 /dev/host2
for host in 1 2; do log_in $host; done

# link_disk HOST N: name the block device of a disk, and fail if it does not exist yet.
link_disk() {
	set -- /dev/host$1/$2 /sys/class/scsi_device/$(($1 - 1)):0:0:$2/device/block/*
	[ -b "/dev/${2##*/}" ] && ln -s "/dev/${2##*/}" "$1"
}

# add_disks N...: create empty disks, and attach them to both hosts.
add_disks() {
	local n host
	for n in "$@"; do
		serial=$((${serial:-1000} + 1))
		lio add $n 64 store=ram serial=$serial
		for host in 1 2; do echo "0 0 $n" >/sys/class/scsi_host/host$((host - 1))/scan; done
	done
	for n in "$@"; do
		for host in 1 2; do until_true 3000 link_disk $host $n || { not_ok "host $host lacks disk $n"; exit 1; }; done
	done
}

# pull_disk N: remove a disk from the enclosure.
pull_disk() {
	local device
	for device in /sys/class/scsi_device/*:"$1"/device; do echo 1 >$device/delete; done
	rm /dev/host?/$1
	lio remove $1
}

# set_disk_state HOST N offline|running: break or repair one host's connection to a disk.
set_disk_state() {
	echo $3 >"/sys/block/$(basename "$(readlink /dev/host$1/$2)")/device/state"
}
