# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Provides the storage of tests/vm/nodes and tests/lib/lab/san.sh. The kernel's iSCSI target
# exports the disks that this VM has as LUN 0 (data), 1 (quorum) and 2 (second), with a separate
# network for each path of each node. Port 3261 is a second target port for the data, in another
# portal group.
#
# With rf.memory, the last disk stores the reservations that must survive a power loss.
. ./lib.sh
modprobe -a virtio_pci virtio_blk virtio_net
until_true 5000 test -b /dev/vda || not_ok "no disks"
if grep -q rf.memory /proc/cmdline; then
	mkdir -p /var/target
	modprobe ext4 && mount -t ext4 -o sync /dev/vdd /var/target || not_ok "no memory"
fi
/bin/ip link set lo up
n=0
while [ -e /sys/class/net/eth$n ]; do
	/bin/ip addr add 10.0.1$((n + 1)).15/24 dev eth$n
	/bin/ip link set eth$n up
	n=$((n + 1))
done

add_data() { lio add 0 /dev/vda store=file; }
# Drop the reservations of the data LUN, as a restart without persistence would.
forget_data() { lio remove 0 && add_data; }
# Give all paths except the holder the saved key of the previous epoch. The target can save this state
# when two paths replace their keys at once.
age_saved_keys() {
	local file key
	for file in /var/target/pr/aptpl_*; do
		key=$(sed -n 's/^sa_res_key=//p' "$file" | head -n 1)
		sed -i "/^sa_res_key=/{N;/res_holder=0/s/=[0-9]*/=$((${key:-1} - 1))/}" "$file" || return
	done
}

lio start 2
# The kernel log then shows how the target handles each reservation command.
echo 'file target_core_pr.c +p' >/sys/kernel/debug/dynamic_debug/control
lio admit node1 node2 node3 node4
add_data
[ ! -b /dev/vdb ] || lio add 1 /dev/vdb store=file groups=1
[ ! -b /dev/vdc ] || lio add 2 /dev/vdc store=file groups=1
lio listen 0.0.0.0:3260 1
lio listen 0.0.0.0:3261 2
serve_commands target
