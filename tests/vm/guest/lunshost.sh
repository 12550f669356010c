# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Runs one node of tests/vm/multi-lun, which has a volume on two LUNs with reservations and
# gates. The node executes the commands that arrive on the third serial line until the VM is
# stopped.
. ./lib.sh
node=$(sed -n 's/.*rf.node=\([0-9]*\).*/\1/p' /proc/cmdline)
for m in virtio_pci virtio_scsi sd_mod virtio_net; do modprobe $m; done
load_module
mkdir -p /run /var/run /var/lib/ringfence
/bin/ip addr add 10.99.0.$node/24 dev eth0
/bin/ip link set eth0 up

# link_disk TARGET NAME: by SCSI target number, see print_node_disks of tests/lib/lab/san.sh
link_disk() {
	set -- "$2" /sys/class/scsi_disk/*:*:$1:*/device/block/*
	[ -b "/dev/${2##*/}" ] && ln -s "/dev/${2##*/}" "/dev/$1"
}
for d in 0:lun1 1:quorum 2:late 3:lun1-again; do
	until_true 30000 link_disk ${d%:*} ${d#*:} || not_ok "no disk $d"
done
node_conf san $node eth0 /test/key >/tmp/node.conf <<-END
	[volume vol2]
	device = /dev/lun1, /dev/lun2
	area = /dev/quorum
	fence = reservation, gate
END

# How a write ends at each LUN, and at each gate.
tries() {
	for d in lun1 lun2 mapper/vol2 mapper/vol2.2; do rfvm io /dev/$d write 0 $node; done | xargs
}
. ./orders.sh
