#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 1800
# tests/system/services/vm.sh [PART...]: test the recipes of ringfence-services(7) that need a
# kernel with device-mapper and nbd.
#
# A virtual machine boots an overlay of this system, with systemd and udev, and runs guest.sh.
# tgtd acts as the array.
. "$(dirname "$0")/../../lib/lab.sh"
cd "$LAB_ROOT" || exit
lab_use container qemu

series=${VM:-6.1}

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
	find "$MACHINE/lib/systemd/system-generators" ! -type d ! -name systemd-fstab-generator ! -name 'ringfence*' -delete
	systemd-id128 new >"$MACHINE/etc/machine-id"
	mkdir -p "$MACHINE/lib/modules/$release"
	mount --bind -o ro "$modules" "$MACHINE/lib/modules/$release"
	LAB_MOUNTS+=("$MACHINE/lib/modules/$release")
	cp tests/system/services/guest.sh "$gate" "$MACHINE/mnt/lab/"
	for name in plain lvm zfs-hosts zfs-once; do
		tests/system/manual/example man/ringfence-services.7.md $name >"$MACHINE/mnt/lab/$name" || exit
	done
	printf '%s\n' 'tmp /tmp tmpfs' 'tmp /var/tmp tmpfs' >"$MACHINE/etc/fstab"
}

array() {
	local lun
	truncate -s 320M "$LAB_DISKS"/lun{1,2}
	expect "failed to start tgtd" vm_start_tgt "$LAB_DISKS"/lun{1,2}
	qemu+=" -device virtio-scsi-pci"
	for lun in 1 2; do qemu+=" $(vm_print_disk_args 1 lun$lun "$VM_TGT_PORT" "$RF_IQN" $lun)"; done
}

# boot PART...
boot() {
	printf '%s\n' '[Service]' "ExecStart=sh -c 'bash /mnt/lab/guest.sh $* >/dev/ttyS1 2>&1; poweroff -ffn'" \
		>"$MACHINE/etc/systemd/system/guest.service"
	vm_run_script services 1700 "$qemu" --memory 2048
}

# The first boot ends as the page says: in a panic. The array keeps the pool for the second.
zfs_boots() {
	local log=$RF_VM_LOGS/services
	expect_exit 0 tests/vm/zfs "$series"
	tar -C "$vm/zfs/files" -c . | tar -C "$MACHINE" -x --keep-directory-symlink
	boot zfs >/dev/null
	tr -d '\r' <"$log.out"
	expect "the first boot did not come to its end" grep -q '^ok zfs: the last line is synced' "$log.out"
	expect "no panic of the pool: $log.kernel" grep -q "Kernel panic.*Pool 'tank'" "$log.kernel"
	boot zfs_again
}

disks_begin tgtd nbd-client vgchange mkfs.xfs
vm_begin "$series"
vm=$VM_HOME/$series
gate=$(vm_build_gate) || exit
release=$(cat "$vm/release")
modules=$(readlink -f "$vm/modules")
expect_exit 0 tests/vm/initramfs "$series" "$RF_VM_INITRD" --init tests/system/services/init --modules "9pnet_virtio 9p overlay"
system
qemu="-virtfs local,path=$MACHINE,mount_tag=root,security_model=passthrough,multidevs=remap,readonly=on"
array
if [ "$*" = zfs ]; then
	zfs_boots
else
	boot "$@"
fi
