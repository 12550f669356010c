#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 900
# examples.sh [container|guest]
#
# Runs the container and the libvirt guest of ringfence-services(7). Each must survive a move, a crash, a hang and a
# power failure, and a standby that could not start it must be reported. The packages are unpacked only in the containers.
if [ $# = 0 ]; then
	"$0" container && "$0" guest
	exit
fi
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

lab_conf_more() {
	printf '[cluster]\nhosts = machine1, machine2\n'
}

# install_unit N EXAMPLE: the first line of the example names the file.
install_unit() {
	local text
	text=$(example_text "$2") || lab_fail "the page has no example $2"
	on "$1" sh -c "cat >$(sed 's/^# //;q' <<<"$text"); systemctl daemon-reload" <<<"$text"
	hosts_serve_commands "$1" "machine$1"
}

is_protected() {
	must 60 "the service is protected" on "$HOST" ringfence status --check
}

# restarts_after SIGNAL: send the signal to the workload, and wait for another one on the same host.
restarts_after() {
	local pid
	pid=$(on "$HOST" pidof -s "$PROGRAM")
	expect_exit 0 on "$HOST" kill "-$1" "$pid"
	must 120 "the workload ends after SIG$1" on "$HOST" test ! -e "/proc/$pid"
	must 60 "$SERVICE works after SIG$1" "$WORKS" "$HOST" $((++STARTS))
	is_protected
}

# tour BREAK REPAIR PATTERN: the scripts break and repair the standby. The function WORKS gets the host and the number of starts.
tour() {
	STARTS=1
	must 60 "$SERVICE works" "$WORKS" "$HOST" $STARTS
	is_protected
	expect_exit 0 on "$HOST" ringfence move "$SERVICE"
	HOST=$OTHER OTHER=$((3 - OTHER))
	must 60 "$SERVICE works after a move" "$WORKS" "$HOST" $((++STARTS))
	is_protected
	expect_exit 1 on "$OTHER" pgrep -f "$PROGRAM.* -(h|name) "

	restarts_after KILL
	restarts_after STOP

	expect_exit 0 on "$OTHER" sh -ec "$1"
	# Without a changed file or a reload, the test is repeated only after minutes.
	expect_exit 0 on "$OTHER" systemctl daemon-reload
	must 60 "the standby names its defect" status_says "$OTHER" "$3"
	must 60 "the leader reports the standby" status_says "$HOST" "NOT protected"
	expect_exit 0 on "$OTHER" sh -ec "$2"
	is_protected

	host_off "$HOST"
	must 90 "$SERVICE works after a power failure" "$WORKS" "$OTHER" $((++STARTS))
	say "$SERVICE: passed a move, a crash, a hang, a broken standby and a power failure"
}

# ---- a container ----

serves() {
	on "$1" pidof httpd && [ "$(on_client curl --noproxy '*' -s -m 1 http://192.0.2.22/)" = hello ]
}

container() {
	local n import='podman import /mnt/lab/image.tar localhost/busybox'
	SERVICE=web PROGRAM=httpd WORKS=serves
	for n in 1 2; do
		on_machine $n machine_install_packages podman runc busybox-static
		# These hosts are containers themselves: on an overlay, with few controllers and limits.
		expect_exit 0 on $n sh -ec 'rm -rf /var/lib/containers /run/containers /run/libpod
			printf "[storage]\ndriver=\"vfs\"\nrunroot=\"/run/containers\"\ngraphroot=\"/var/lib/containers\"\n" \
				>/etc/containers/storage.conf
			printf "[containers]\npids_limit=0\ndefault_ulimits=[\"nofile=1024:1024\", \"nproc=1024:1024\"]\n" \
				>/etc/containers/containers.conf
			mkdir -p /tmp/image/bin; cp /bin/busybox /tmp/image/bin/sh; cd /tmp/image
			ln bin/sh bin/httpd; ln bin/sh bin/wget; tar -cf /mnt/lab/image.tar .'
		expect_exit 0 on $n sh -c "$import"
		install_unit $n podman-unit
	done
	on_leader 'mkdir /srv/web; echo hello >/srv/web/index.html'
	EXAMPLE_EDIT=$SHARED_KERNEL example "$HOST" podman
	expect_output 'profile podman'
	tour 'podman rmi -f localhost/busybox' "$import" 'image of the container web is missing'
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
	SERVICE=guest PROGRAM=qemu-system-x86_64 WORKS=booted
	[ "$(uname -m)" = x86_64 ] || lab_skip "the guest's boot sector needs an assembler for x86"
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
		on_machine $n machine_install_packages libvirt-daemon-system libvirt-clients
		expect_exit 0 on $n sh -c 'echo "cgroup_controllers = []" >>/etc/libvirt/qemu.conf; systemctl restart libvirtd'
		install_unit $n libvirt-unit
	done
	on_leader 'mkdir /srv/guest; cp /mnt/lab/guest.* /srv/guest/'
	# This guest ignores the power button, so each stop waits for the whole timeout. libvirt kills a hung QEMU after 10 s.
	EXAMPLE_EDIT="s/2min/20s/; $SHARED_KERNEL" example "$HOST" libvirt
	expect_output 'profile libvirt'
	tour 'echo typo >>/etc/libvirt/qemu.conf; systemctl stop libvirtd' \
		"sed -i '\$d' /etc/libvirt/qemu.conf; systemctl reset-failed; systemctl restart libvirtd.socket libvirtd" \
		'configuration test of libvirt'
}

# The hosts share a kernel, in which a fenced host may still have the UUID.
SHARED_KERNEL='s/--copy/& --mount-options nouuid/'
lab_needs apt-get curl mkfs.xfs qemu-system-x86_64
hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
case $1 in container | guest) $1 ;; *) lab_fail "unknown example $1" ;; esac
