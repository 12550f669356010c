# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Runs one node of tests/vm/san, with the daemon and one writer for each volume. The writers
# ignore the leadership. Commands on the third serial line start the programs and inject faults.
# The script runs until the VM is stopped. The volumes are:
#
#   vol0   a multipath device with two paths to the Linux target
#   vol1   a LUN of the target that lacks PREEMPT AND ABORT (rf.plain)
#   vol2   a LUN of the Linux target below a device that can be suspended, with a gate
#          on top (fence = reservation, gate)
. ./lib.sh
node=$(sed -n 's/.*rf.node=\([0-9]*\).*/\1/p' /proc/cmdline)
plain() { grep -q rf.plain /proc/cmdline; }
alone() { grep -q rf.alone /proc/cmdline; } # vol0 and no other
# A line on the serial console for each refused write would saturate the CPU. Warnings are still logged.
# The benchmark, which sets rf.alone, already boots with a lower level.
alone || dmesg -n 5
for m in virtio_pci virtio_scsi sd_mod virtio_net dm-multipath dm-round-robin loop; do modprobe $m; done
insmod /dm-ringfence.ko || not_ok "the module does not load"
mkdir -p /run /var/run /var/lib/ringfence
/bin/ip link set lo up
/bin/ip addr add 10.99.0.$node/24 dev eth0
/bin/ip link set eth0 up

# by SCSI target number, see print_node_disks of tests/lib/lab/san.sh
disk_at() {
	for d in /sys/class/scsi_disk/*:*:$1:*/device/block/*; do
		[ -b "/dev/${d##*/}" ] && echo "/dev/${d##*/}" && return 0
	done
	return 1
}
number() { cat "/sys/block/$(basename "$1")/dev"; }
for t in 0 1 2 3; do until_true 30000 disk_at $t >/dev/null || not_ok "no disk $t"; done
quorum=$(disk_at 1)
path_a=$(disk_at 0)
path_b=$(disk_at 3)
multipath_of() { # DISK...: a table
	echo "0 $(blockdev --getsz "$1") multipath 0 0 1 1 round-robin 0 $# 1 $(for d in "$@"; do echo "$(number "$d") 1"; done | tr '\n' ' ')"
}
multipath_of "$path_a" "$path_b" |
	dmsetup create -u mpath-rf mp && dmsetup mknodes mp
echo "0 $(blockdev --getsz "$(disk_at 2)") linear $(disk_at 2) 0" | dmsetup create low && dmsetup mknodes low

node_conf san $node eth0 /test/key >/tmp/node.conf <<-END
	[volume vol0]
	device = /dev/mapper/mp
	area = $quorum
	fence = reservation
END
alone || cat >>/tmp/node.conf <<-END
	[volume vol2]
	device = /dev/mapper/low
	area = $quorum
	fence = reservation, gate
	gate = vol2
END
plain && cat >>/tmp/node.conf <<-END
	[volume vol1]
	device = $(disk_at 4)
	area = $quorum
	fence = reservation
END

# ---- what the host asks for, beside what orders.sh has ----

# What multipathd does: a failed path that answers a read is used again. MS between looks.
path_checker() {
	while :; do
		for d in $path_a $path_b; do
			dmsetup status mp | grep -q "$(number $d) F" || continue
			dd if=$d of=/dev/null bs=4096 count=1 iflag=direct 2>/dev/null &&
				dmsetup message mp 0 reinstate_path "$(number $d)" && echo "path ${d#/dev/} reinstated"
		done
		usleep $(($1 * 1000))
	done
}
path() { # offline|running DISK
	echo "$1" >"/sys/block/${2#/dev/}/device/state"
}
fencer_of() { # DRIVER DEVICE: its process
	for p in $(whole); do
		tr '\0' ' ' <"/proc/$p/cmdline" | grep -q "^[^ ]*ringfence-fencer $1 .*device=$2 " && echo "$p"
	done
}
writers() ( # what they say is no part of the answer
	exec >&9 2>&9 8>&-
	rfsan /dev/mapper/mp $node vol0 10 $((3 - node)) &
	alone && exit
	rfsan /dev/mapper/low $node vol2 50 $((3 - node)) &
	rfsan /dev/mapper/vol2 $((node + 4)) gate2 50 &
	plain && rfsan "$(disk_at 4)" $node vol1 50 $((3 - node)) &
	path_checker 5000 &
)
. ./orders.sh
