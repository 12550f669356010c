# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Runs one node of tests/bench/storage-loss. The data LUN and the quorum LUN are multipath maps
# that queue I/O while no path works. The fence is `reservation, gate`, with the dm-flakey gate.
. ./lib.sh
. ./fencerlib.sh
node=$(sed -n 's/.*rf.node=\([0-9]*\).*/\1/p' /proc/cmdline)
signed_modules_only
for m in virtio_pci virtio_scsi sd_mod virtio_net dm-multipath dm-round-robin loop dm-flakey; do modprobe $m; done
mkdir -p /run /var/run /var/lib/ringfence
/bin/ip link set lo up
/bin/ip addr add 10.99.0.$node/24 dev eth0
/bin/ip link set eth0 up

# read_disk TARGET ATTRIBUTE: print an attribute of a disk of print_node_disks in tests/lib/lab/san.sh.
read_disk() { cat /sys/class/scsi_disk/*:*:$1:*/device/block/*/$2 2>/dev/null; }
for t in 0 1 3; do until_true 30000 read_disk $t dev >/dev/null || not_ok "disk $t is missing"; done
path_a=$(read_disk 0 dev) path_b=$(read_disk 3 dev) path_q=$(read_disk 1 dev)
map="multipath 1 queue_if_no_path 0 1 1 round-robin 0"
echo "0 $(read_disk 0 size) $map 2 1 $path_a 1 $path_b 1" | dmsetup create -u mpath-data data
echo "0 $(read_disk 1 size) $map 1 1 $path_q 1" | dmsetup create -u mpath-quorum quorum
dmsetup mknodes

node_conf san $node eth0 /test/key >/tmp/node.conf <<-END
	[health]
	handovers-per-hour = 30
	[volume vol0]
	device = /dev/mapper/data
	area = /dev/mapper/quorum
	fence = reservation, gate
	gate = vol0
END

# set_paths fail|reinstate: change the state of all paths, as multipathd does.
set_paths() {
	dmsetup message data 0 $1_path $path_a
	dmsetup message data 0 $1_path $path_b
	echo "last path: $1" >&9
	dmsetup message quorum 0 $1_path $path_q
}
writers() (
	exec >&9 2>&9 8>&-
	rfsan /dev/mapper/vol0 $node vol0 20 $((3 - node)) &
)
. ./orders.sh
