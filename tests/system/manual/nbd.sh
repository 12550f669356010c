#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 300
# Runs the procedures of ringfence-nbd(7) on one cluster, exactly as they are written. Each
# must have its documented result, and the file system that was created at the start must be
# intact at the end.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/fixture.sh"

task() {
	example ringfence-nbd.7 "$@"
}
# shellcheck disable=SC2016 # for the host
volume='"nbd://192.0.2.10/$(ringfence nbd-name vol0)"'
data_is_whole() {
	lead "$1"
	does "$1" "nbdcopy $volume data; cmp -n 4M data /mnt/lab/data"
}
# The same package under a later version.
later() {
	dpkg-deb -R "$LAB_BUILD"/deb/"$1"_*.deb "$LAB/$1" && sed -i 's/^Version: .*/&+1/' "$LAB/$1/DEBIAN/control" &&
		dpkg-deb -Znone -b "$LAB/$1" "$LAB/$1_later.deb" >/dev/null || lab_fail "no later $1"
	does "$2" "cp /mnt/lab/$1_later.deb ."
}
# With keys that are made for this, and nothing of the system under the overlay.
ssh_from_san_a() {
	local host
	does san-a "mount -t tmpfs ssh /etc/ssh; mount -t tmpfs -o mode=700 home ~; mkdir ~/.ssh
		ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519; cp ~/.ssh/id_ed25519.pub /mnt/lab
		printf '%s\n' 'StrictHostKeyChecking accept-new' 'KexAlgorithms curve25519-sha256' >~/.ssh/config
		printf '%s\n' '192.0.2.2 san-b' '192.0.2.3 san-c' >>/etc/hosts"
	for host in san-b san-c storage; do
		does $host "mount -t tmpfs -o mode=700 home ~; mkdir -p ~/.ssh /etc/dropbear; mount -t tmpfs keys /etc/dropbear
			cp /mnt/lab/id_ed25519.pub ~/.ssh/authorized_keys; dropbear -R -s"
	done
}

cluster_begin mkfs.ext4 ssh dropbear
cluster_install
cluster_start
expect_exit 0 mkfs.ext4 -L precious "$LAB/data" 4M
does san-a "nbdcopy --flush /mnt/lab/data $volume; echo kept | ringfence state put vol0"

later ringfence san-c
before=$(on san-c "systemctl show -P MainPID ringfenced")
example ringfence-upgrade.7 upgrade
does san-c "[ \$(systemctl show -P MainPID ringfenced) != $before ]"
later nbdkit-plugin-ringfence storage
task upgrade-storage
expect_output "Setting up nbdkit-plugin-ringfence .*\+1"
data_is_whole san-c

ssh_from_san_a
task key
does storage "grep -q '^1 ' /etc/ringfence/key"
data_is_whole san-b

task backup
does san-a "grep -x kept vol0.state; grep heartbeat_ms area.img.txt"
lead san-b
lead san-a
does san-a "dd if=area.img of=/dev/mapper/san bs=1M count=1 oflag=direct"
must 20 "the old copy is noticed" on each "(ringfence status || :) | grep disk-put-back"
does each "systemctl stop ringfenced"
does san-a "ringfence repair --yes --all-stopped --above 1000"
does each "systemctl start ringfenced"
data_is_whole san-a
does san-a "ringfence --json leader vol0 | jq -en 'input | [.. | .epoch? | numbers][0] > 1000'"

# The worst order: nodes first, then their disks, the storage host last.
for host in "${NODES[@]}" storage; do
	on_machine "${NUMBER[$host]}" machine_power_off
done
for host in "${NODES[@]}" storage; do
	on_machine "${NUMBER[$host]}" machine_power_on "$LAB_TAG-n${NUMBER[$host]}"
	name_disks "$host"
done
does san-a "ringfence wait vol0 --any --timeout 5min; ringfence verify; ringfence history"
expect_output ' failed '
data_is_whole san-a

task plan
expect_output "data_offset_bytes +1048576"
expect_output "vol0 .* 1048576 +$(sed -n 's/^ *data_bytes *//p' "$LAB/out")\$"
does san-a "dd if=/dev/zero of=/dev/mapper/san bs=1M count=1 oflag=direct"
task reformat
data_is_whole san-a
task state
does san-a "ringfence state get vol0 | grep -x kept"

task free-ids
expect_output "^ *4 .*free"
boot san-d
side_by_side install_on san-d
copy san-a san-d /etc/ringfence
does san-d "sed -i 's/^node-id = .*/node-id = 4/' /etc/ringfence/ringfence.conf"
task add
data_is_whole san-d
does san-d "systemctl disable --now ringfenced"

task remove
expect_output 'LABEL="precious"'
expect_exit 2 on san-a "ringfence probe /dev/mapper/san"
expect "the data" cmp -n 4M -i 1M:0 "$LAB_DISKS/san" "$LAB/data"
cluster_end
