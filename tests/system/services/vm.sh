#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 1800
# tests/system/services/vm.sh [PART...]: test the recipes of ringfence-services(7) that need a
# kernel with device-mapper, nbd and nfsd.
#
# A virtual machine boots an overlay of this system, with systemd and udev, and runs guest.sh.
# tgtd acts as the array, in the same network namespace as QEMU.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use container

series=${VM:-6.1}
vm=${RF_VM_DIR:-$LAB_ROOT/build/vm}/$series
iqn=iqn.2026-01.test.ringfence:services

initramfs() {
	local dir=$LAB_DISKS/initramfs n=10 module
	mkdir -p "$dir"/{lower,own,new}
	cp "$(command -v busybox)" "$dir/"
	for module in $(modprobe -d "${modules%/lib/modules/*}" -S "$release" --show-depends -a virtio_pci 9pnet_virtio 9p overlay |
		awk '$1 == "insmod" && !seen[$2]++ { print $2 }'); do
		n=$((n + 1))
		xz -dcf "$module" >"$dir/$n.ko"
	done
	cat >"$dir/init" <<-'END'
		#!/busybox sh
		for module in /*.ko; do /busybox insmod $module; done
		/busybox mount -t 9p -o ro,trans=virtio,cache=loose,msize=512000 root /lower
		# The overlay remembers what is not there; 9p asks each time.
		/busybox mount -t tmpfs own /own
		/busybox mkdir /own/upper /own/work
		/busybox mount -t overlay -o lowerdir=/lower,upperdir=/own/upper,workdir=/own/work root /new
		exec /busybox switch_root /new /lib/systemd/systemd --unit=guest.service
	END
	chmod +x "$dir/init"
	(cd "$dir" && find . | cpio -o -H newc --quiet) >"$LAB_DISKS/initrd"
}

system() {
	local name
	machine_root
	machine_mask_units
	rm -f "$MACHINE/.dockerenv"
	expect_exit 0 make -s -o all install B="$LAB_BUILD" DESTDIR="$MACHINE" PREFIX=/usr
	expect_exit 0 in_root systemd-sysusers
	# Minutes of an emulated boot.
	for name in ldconfig systemd-journal-{flush,catalog-update} systemd-{hwdb-update,firstboot,sysusers,random-seed}; do
		ln -sf /dev/null "$MACHINE/etc/systemd/system/$name.service"
	done
	find "$MACHINE/lib/systemd/system-generators" ! -type d ! -name systemd-fstab-generator ! -name 'nfs-*' ! -name 'rpc-*' -delete
	systemd-id128 new >"$MACHINE/etc/machine-id"
	mkdir -p "$MACHINE/lib/modules/$release"
	mount --bind -o ro "$modules" "$MACHINE/lib/modules/$release"
	LAB_MOUNTS+=("$MACHINE/lib/modules/$release")
	cp tests/system/services/guest.sh "build/module/$series/dm-ringfence.ko" "$MACHINE/mnt/lab/"
	for name in plain lvm nfs zfs-hosts zfs-once; do
		tests/system/manual/example man/ringfence-services.7.md $name >"$MACHINE/mnt/lab/$name" || exit
	done
	printf '%s\n' 'tmp /tmp tmpfs' 'tmp /var/tmp tmpfs' >"$MACHINE/etc/fstab"
}

array() {
	local admin=(tgtadm --lld iscsi) lun
	export TGT_IPC_SOCKET=$LAB_DISKS/tgtd
	ip netns exec "$LAB_TAG" tgtd -f --iscsi portal=127.0.0.1:3260 >"$LAB/tgtd.log" 2>&1 &
	LAB_PIDS+=($!)
	must 10 "tgtd runs" "${admin[@]}" --op new --mode target --tid 1 -T $iqn
	expect_exit 0 "${admin[@]}" --op bind --mode target --tid 1 -I 127.0.0.1
	qemu+=" -device virtio-scsi-pci"
	for lun in 1 2; do
		truncate -s 320M "$LAB_DISKS/lun$lun"
		expect_exit 0 "${admin[@]}" --op new --mode logicalunit --tid 1 --lun $lun -b "$LAB_DISKS/lun$lun"
		qemu+=" -blockdev driver=iscsi,node-name=lun$lun,transport=tcp,portal=127.0.0.1,target=$iqn,lun=$lun"
		qemu+=" -device scsi-block,drive=lun$lun"
	done
}

# boot PART...
boot() {
	printf '%s\n' '[Service]' "ExecStart=sh -c 'bash /mnt/lab/guest.sh $* >/dev/ttyS1 2>&1; poweroff -ffn'" \
		>"$MACHINE/etc/systemd/system/guest.service"
	RF_VM_INITRD=$LAB_DISKS/initrd RF_VM_MB=2048 RF_VM_ARGS=$qemu RF_VM_APPEND=mitigations=off \
		ip netns exec "$LAB_TAG" tests/vm/boot "$series" services 1700 &
	LAB_PIDS+=($!)
	wait $!
}

# The first boot ends as the page says: in a panic. The array keeps the pool for the second.
zfs_boots() {
	local log=${vm%/*}/log/$series-services
	expect_exit 0 tests/vm/zfs "$series"
	tar -C "$vm/zfs/files" -c . | tar -C "$MACHINE" -x --keep-directory-symlink
	boot zfs >/dev/null
	tr -d '\r' <"$log.out"
	expect "the first boot did not come to its end" grep -q '^ok zfs: the last line is synced' "$log.out"
	expect "no panic of the pool: $log.kernel" grep -q "Kernel panic.*Pool 'tank'" "$log.kernel"
	boot zfs_again
}

disks_begin qemu-system-x86_64 busybox cpio tgtd nbd-client vgchange mkfs.xfs exportfs arping
cd "$LAB_ROOT" || exit
expect_exit 0 tests/vm/fetch "$series"
expect_exit 0 fence/dm/make-module "$series" "$vm/headers" RF_SELFTEST=1
release=$(cat "$vm/release")
modules=$(readlink -f "$vm/modules")
lab_add_netns "$LAB_TAG"
initramfs
system
qemu="-virtfs local,path=$MACHINE,mount_tag=root,security_model=passthrough,multidevs=remap,readonly=on"
array
if [ "$*" = zfs ]; then
	zfs_boots
else
	boot "$@"
fi
