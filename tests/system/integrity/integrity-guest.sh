# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash
# Runs lab.py in a virtual machine. The guest uses the root file system of the host read-only,
# and mounts the directory of the run on /dev/run. Only /dev, /proc and /sys belong to the
# guest.
set -e
if [ "${1-}" != unshared ]; then
	exec unshare -m sh "$0" unshared
fi
xargs modprobe -a virtio_pci virtio_blk </test/modules
insmod /dm-ringfence.ko
array lio start 2 # This step needs a writable root directory.
options=trans=virtio,version=9p2000.L,msize=262144
mkdir /outer
mount -t 9p -o "$options,ro,cache=loose" root /outer
mkdir /dev/run
mount -t 9p -o "$options" run /dev/run
for dir in dev proc sys; do mount -o rbind /$dir /outer/$dir; done
lab=$LAB_ROOT/tests/system/integrity/lab.py
# As switch_root does, so that a process that enters a mount namespace finds the same root.
cd /outer
mount -o move . /
PATH=/usr/sbin:/usr/bin:/sbin:/bin /bin/busybox chroot . /usr/bin/python3 -B "$lab" /dev/run
echo "ok the lab has exited"
