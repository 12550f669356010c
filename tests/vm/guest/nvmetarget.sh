# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# Provides the storage of tests/vm/nvme with the kernel's NVMe over TCP target. The data
# namespace supports reservations. The script runs until the VM is stopped.
. ./lib.sh
modprobe -a virtio_pci virtio_blk virtio_net
until_true 5000 test -b /dev/vdb || not_ok "no disks"
/bin/ip link set lo up
/bin/ip addr add 10.98.0.9/24 dev eth0
/bin/ip link set eth0 up

array nvmet start &&
	array nvmet add 1 /dev/vda &&
	array nvmet add 2 /dev/vdb reservations=no &&
	array nvmet listen 10.98.0.9:4420 || exit
serve_commands target
