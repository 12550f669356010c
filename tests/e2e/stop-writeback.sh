#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that an orderly stop writes every cache on the volume back before the gate closes, also if no
# path of the daemon reaches the filesystem, and that a failed writeback fails the command.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
lab_conf_more() {
	printf '[hooks]\ndir = %s\n' "$LAB/hooks"
}

lab_needs mkfs.ext4 unshare
lab_begin 1 --quorum survivors --profile san
lab_disk data 32
LAB_DATA=$LAB_DEV
lab_disk area 8
LAB_AREA=$LAB_DEV
lab_format "$LAB_AREA" --quorum survivors --reserve whole --profile san

# The event demote follows the closing of the gate, and precedes any other flush.
mkdir "$LAB"/{hooks,mnt,inner}
cat >"$LAB/hooks/10-copy" <<END
#!/bin/sh
# ringfence-events: demote
cp "$LAB_DISKS/data" "$LAB/at-demote"
END
chmod 755 "$LAB/hooks/10-copy"

# survives NAME SCRIPT: SCRIPT runs in its own mount namespace and writes the line NAME without a sync.
survives() {
	local user
	lab_node 1
	must 60 "the node leads" lab_is_leader 1
	expect_exit 0 mkfs.ext4 -qF "$LAB_DATA"
	rm -f "$LAB/ready" "$LAB/at-demote"
	device=$LAB_DATA line=unsynced-$1 unshare --mount sh -ec "cd $LAB; $2; touch $LAB/ready; exec sleep infinity" &
	user=$!
	LAB_PIDS+=($!)
	must 30 "the line is written" test -e "$LAB/ready"
	lab_stop_node 1
	expect "$1: the line is on the medium when the gate closes" grep -qa "unsynced-$1" "$LAB/at-demote"
	kill $user
	must 30 "the filesystem is unmounted" test ! -e "/sys/fs/ext4/${LAB_DATA##*/}"
}

survives page-cache 'exec 3<>$device; echo $line >&3'
survives namespace 'mount $device mnt; echo $line >mnt/file'
survives hidden 'mount $device mnt; echo $line >mnt/file; mount -t tmpfs none mnt'
survives lazy-unmount 'mount $device mnt; exec 3>mnt/file; umount -l mnt; echo $line >&3'

# sysfs shows no usable path of the backing file in the last three cases.
image='mount $device mnt; truncate -s 8M mnt/image; mkfs.ext4 -q mnt/image'
survives loop-device "$image"'; mount -o loop mnt/image inner; echo $line >inner/file'
survives loop-lazy-unmount "$image"'; mount -o loop mnt/image inner; umount -l mnt; echo $line >inner/file'
survives loop-from-sandbox "$image"'; loop=$(unshare --mount losetup --find --show mnt/image)
	mount $loop inner; losetup --detach $loop; echo $line >inner/file'
survives loop-on-private-node 'mount -t tmpfs none mnt; cp -a $device mnt/disk; mount -o loop mnt/disk inner
	echo $line >inner/file'

# The backing file is on a full filesystem, so the writeback fails.
mkdir "$LAB/small"
expect_exit 0 mount -t tmpfs -o size=64k none "$LAB/small"
lab_on_exit umount -l "$LAB/small"
truncate -s 8M "$LAB/small/data"
lab_attach_loop "$LAB/small/data"
LAB_DATA=$LAB_LOOP lab_conf 1 >"$LAB/node1.conf"
lab_node 1
must 60 "the node leads" lab_is_leader 1
exec 3<>"$LAB_LOOP"
head -c 1M /dev/urandom >&3
expect_exit 74 tool 1 resign "$LAB_VOLUME"
exec 3>&-
expect_output "writeback of $LAB_LOOP failed"
expect "the failure is logged" lab_has_logged 1 "writeback-failed volume=$LAB_VOLUME"
