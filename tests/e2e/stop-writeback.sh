#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that an orderly stop writes every cache on the volume back before the gate closes, also if no
# path of the daemon reaches the filesystem, and that a failed writeback fails the command.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
lab_conf_more() {
	printf '[hooks]\ndir = %s\n' "$LAB/hooks"
}

lab_needs mkfs.ext4 mkfs.xfs unshare fallocate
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

# start_user SCRIPT: start the leader, and run SCRIPT in a mount namespace that remains until stop_user.
start_user() {
	lab_node 1
	must 60 "the node leads" lab_is_leader 1
	rm -f "$LAB/ready" "$LAB/at-demote"
	device=$LAB_DATA unshare --mount sh -ec "cd $LAB; $1; touch $LAB/ready; exec sleep infinity" &
	user=$!
	LAB_PIDS+=($!)
	must 30 "the data is written" test -e "$LAB/ready"
}

stop_user() {
	kill $user
	wait $user
	must 30 "the filesystem is unmounted" test ! -e "/sys/fs/ext4/${LAB_DATA##*/}" -a ! -e "/sys/fs/xfs/${LAB_DATA##*/}"
}

# survives NAME SCRIPT: SCRIPT writes the line NAME without a sync.
survives() {
	start_user "mkfs.ext4 -qF \$device; line=unsynced-$1; $2"
	lab_stop_node 1
	expect "$1: the line is on the medium when the gate closes" grep -qa "unsynced-$1" "$LAB/at-demote"
	stop_user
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

# The backing file is on a filesystem that gets full, so the writeback fails.
mkdir "$LAB/small"
expect_exit 0 mount -t tmpfs -o size=80m none "$LAB/small"
lab_on_exit umount -l "$LAB/small"
truncate -s 320M "$LAB/small/data"
lab_attach_loop "$LAB/small/data"
LAB_DATA=$LAB_LOOP
lab_conf 1 >"$LAB/node1.conf"

# fails SCRIPT [AFTER]: SCRIPT opens the descriptor 3, to which data is written after the storage has failed.
fails() {
	rm -f "$LAB/small/filler"
	expect_exit 0 fallocate --punch-hole --length 320M "$LAB/small/data"
	start_user "$1; cat /dev/zero >small/filler 2>/dev/null || head -c 1M /dev/urandom >&3; ${2:-true}"
	expect "$1: the backing filesystem is full" [ "$(stat -f -c %a "$LAB/small")" = 0 ]
	expect_exit 74 tool 1 resign "$LAB_VOLUME"
	expect_output "writeback of $LAB_DATA failed"
	expect "the failure is logged" lab_has_logged 1 "writeback-failed volume=$LAB_VOLUME"
	lab_stop_node 1
	stop_user
}

fails 'exec 3<>$device'
for type in ext4 xfs; do
	file="mkfs.$type -q \$device; mount \$device mnt; exec 3>mnt/file; sync -f mnt"
	fails "$file; umount -l mnt"
	fails "$file; mount -t tmpfs none mnt"
done

# The last close writes the cache back, so the error precedes the stop.
fails 'exec 3<>$device' 'exec 3>&-'

say "An error from before the epoch does not fail its stop."
expect_exit 0 dd if=/dev/urandom of="$LAB_DATA" bs=1M seek=300 count=1 status=none
expect "the write is lost" cmp -s -i 300M:0 -n 1M "$LAB/small/data" /dev/zero
start_user true
expect_exit 0 tool 1 resign "$LAB_VOLUME"
lab_stop_node 1
stop_user

say "Another program receives the error first."
fails 'exec 3<>$device' '! sync $device'

say "A pre-demote hook unmounts the filesystem, which would discard its error."
cat >"$LAB/hooks/20-unmount" <<END
#!/bin/sh
# ringfence-events: pre-demote
nsenter --mount --target "\$(cat "$LAB/user")" sh -c 'head -c 1M /dev/urandom >$LAB/mnt/file; umount $LAB/mnt'
END
chmod 755 "$LAB/hooks/20-unmount"
fails 'mkfs.ext4 -q -E lazy_journal_init=0,lazy_itable_init=0,nodiscard $device; mount $device mnt; touch mnt/file; sync -f mnt
	echo $$ >user; exec 3>/dev/null'
