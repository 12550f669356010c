#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Runs the container and the libvirt guest of ringfence-services(7). Each must move to the other
# host after a handover, and back after a power failure.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

# tour SERVICE PROGRAM CONDITION...: the condition gets the host and the number of starts.
tour() {
	expect_exit 0 on "$HOST" sh -c "sync -f /srv/$1 && systemctl start ringfence-$1.target"
	must 60 "$1 works" "$3" "$HOST" 1
	hand_to "$OTHER"
	must 60 "$1 works after a handover" "$3" "$OTHER" 2
	must 60 "$1 has stopped on the old host" status_says "$HOST" "service $1: stopped$"
	expect_exit 1 on "$HOST" pidof "$2"
	host_off "$OTHER"
	must 60 "$1 works after a power failure" "$3" "$HOST" 3
	host_on "$OTHER"
	say "$1: handed over, and back after a power failure"
}

# ---- a container ----

serves() {
	on "$1" pidof httpd && [ "$(on_client curl --noproxy '*' -s -m 1 http://192.0.2.22/)" = hello ]
}

container() {
	local n
	mkdir -p "$LAB/image/bin"
	cp "$(command -v busybox)" "$LAB/image/bin/httpd"
	tar -C "$LAB/image" -cf "$LAB/image.tar" .
	for n in 1 2; do
		# These hosts are containers themselves: on an overlay, with few controllers and limits.
		expect_exit 0 on $n sh -ec 'rm -rf /var/lib/containers
			printf "[storage]\ndriver=\"vfs\"\nrunroot=\"/run/containers\"\ngraphroot=\"/var/lib/containers\"\n" \
				>/etc/containers/storage.conf
			printf "[containers]\npids_limit=0\ndefault_ulimits=[\"nofile=1024:1024\", \"nproc=1024:1024\"]\n" \
				>/etc/containers/containers.conf
			podman import /mnt/lab/image.tar localhost/busybox'
		example $n podman
	done
	expect_exit 0 on "$HOST" sh -ec 'systemctl start ringfence-vol0-device; mkfs.ext4 -q /dev/ringfence/vol0/1
		systemctl start ringfence-web-mount; echo hello >/srv/web/index.html'
	tour web httpd serves
	for n in 1 2; do
		expect_exit 0 on $n sh -ec 'systemctl stop ringfence-web.target; ringfence setup --remove web'
	done
}

# ---- a guest ----

# A boot sector that counts its boots in itself.
guest_disk() {
	as -o "$LAB/boot.o" <<-'END' && objcopy -O binary -j .text "$LAB/boot.o" "$LAB/guest.img"
		.code16
		xor %ax, %ax
		mov %ax, %ds
		mov %ax, %es
		mov $0x7c00, %bx
		incb 256(%bx)
		mov $0x0301, %ax # the BIOS writes one sector: the first, of the drive in dl
		mov $1, %cx
		xor %dh, %dh
		int $0x13
		1: hlt
		jmp 1b
		.org 510
		.word 0xaa55
	END
	truncate -s 4M "$LAB/guest.img"
}

booted() {
	[ "$(on "$1" od -An -tu1 -j 256 -N 1 /srv/guest/guest.img)" -eq "$2" ] && on "$1" sync /srv/guest/guest.img
}

guest() {
	local n
	guest_disk
	cat >"$LAB/guest.xml" <<-'END'
		<domain type="qemu">
		  <name>guest</name><memory unit="MiB">16</memory><os><type arch="x86_64">hvm</type></os>
		  <devices><disk type="file">
		    <driver type="raw" cache="none"/><source file="/srv/guest/guest.img"/><target dev="hda"/>
		  </disk></devices>
		</domain>
	END
	for n in 1 2; do
		on $n sh -c 'echo "cgroup_controllers = []" >>/etc/libvirt/qemu.conf'
		# This guest ignores the power button, so the handover waits for the whole stop timeout.
		EXAMPLE_EDIT='s/--stop-timeout 2min/--stop-timeout 3s/' example $n libvirt
	done
	expect_exit 0 on "$HOST" sh -ec 'systemctl start ringfence-guest-mount; cp /mnt/lab/guest.* /srv/guest/'
	tour guest qemu-system-x86_64 booted
}

lab_needs podman busybox curl libvirtd virsh qemu-system-x86_64
[ "$(uname -m)" = x86_64 ] || lab_skip "the guest's boot sector needs an assembler for x86"
hosts_begin --heartbeat 200ms --suspect 1500ms --isolation 2s --lease 2s
container
guest
