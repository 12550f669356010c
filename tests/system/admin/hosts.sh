# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture provides the containers a, b, c and d with ringfence installed but not configured. Root
# cannot log in. The account admin can, on port 2222, and may use sudo. Its shell on b is tcsh. Each
# host has its own loop devices for the LUNs, and so its own page cache.

lab_use container
. "$LAB_ROOT/tests/system/admin/sabotage-list.sh"

LAB_POLL_S=0.2
declare -A NUMBER=([a]=1 [b]=2 [c]=3 [d]=4)
SSH='ssh -p 2222 -l admin'
ROOT_KEY=~root/.ssh/id_ed25519
DATA=/dev/disk/by-id/dm-uuid-mpath-3601
QUORUM=/dev/disk/by-id/dm-uuid-mpath-3602
# A pool has two data LUNs and two quorum LUNs, whose paths end in these names.
POOL_LUN=/dev/disk/by-id/dm-uuid-mpath-36
POOL_LUNS=(data1 data2 quorum1 quorum2)
# shellcheck disable=SC2034 # for the scripts
SERVICE=(setup service data --mount /srv/data --address 10.99.0.20/24 --unit app)

on() {
	on_machine "${NUMBER[$1]}" in_machine "${@:2}"
}

host_root() {
	say "$LAB_DISKS/machine${NUMBER[$1]}/all"
}

install_app() {
	install_app_in "$(host_root "$1")"
}

# give_lun FILE PATH: create a device node and its link in the selected machine at each boot.
give_lun() {
	lab_attach_loop "$LAB_DISKS/$1"
	printf 'b %s 0600 - - - 7:%s\nL %s - - - - %s\n' "$LAB_LOOP" "${LAB_LOOP#/dev/loop}" "$2" "$LAB_LOOP" \
		>>"$MACHINE/etc/tmpfiles.d/luns.conf"
}

install_ssh() {
	in_root useradd -m -d /srv/admin -p '*' -s "$1" admin
	mkdir -p "$MACHINE"/{root,srv/admin}/.ssh
	cp "$LAB/id" "$MACHINE$ROOT_KEY"
	cp "$LAB/id.pub" "$MACHINE/srv/admin/.ssh/authorized_keys"
	printf '%s\n' 'StrictHostKeyChecking no' 'UserKnownHostsFile /dev/null' 'LogLevel error' \
		'KexAlgorithms curve25519-sha256' >"$MACHINE/etc/ssh/ssh_config"
	say 'admin ALL=(ALL) NOPASSWD: ALL' >"$MACHINE/etc/sudoers.d/admin"
	say 'echo A login script prints this line.' | tee "$MACHINE/srv/admin/.cshrc" >"$MACHINE/srv/admin/.bashrc"
	printf '[Service]\nExecStart=dropbear -F -w -s -p 2222 -r /mnt/lab/host-key\n[Install]\nWantedBy=multi-user.target\n' \
		>"$MACHINE/lib/systemd/system/dropbear-lab.service"
}

# The containers cannot have their own device-mapper, so /dev/data-map stands for the map of a service.
replace_maps() {
	local unit
	install -D "$LAB_BUILD/lib/rf-loop-map.so" "$MACHINE/usr/local/lib/rf-loop-map.so"
	say 'd /dev/mapper' >>"$MACHINE/etc/tmpfiles.d/luns.conf"
	for unit in ringfenced ringfence-supervisor; do
		install -Dm644 /dev/stdin "$MACHINE/lib/systemd/system/$unit.service.d/loop-map.conf" <<-'END'
			[Service]
			Environment=LD_PRELOAD=/usr/local/lib/rf-loop-map.so ASAN_OPTIONS=verify_asan_link_order=0
			Environment=RF_MAP_DEVICE=/dev/data-map RF_MAP_STATE=/run/data-map
		END
	done
}

make_host() {
	local n=$MACHINE_N shell=/bin/bash lun
	lab_add_netns "$LAB_TAG-n$n"
	lab_connect_host "$n" eth0 br0 "p$n" "10.99.0.$n/24"
	machine_root
	cp -r "$LAB_DISKS/installed"/{etc,usr} "$MACHINE/"
	printf '10.99.0.%s\n' '1 a' '2 b' '3 c' '4 d' >"$MACHINE/etc/hosts"
	give_lun data "$DATA"
	give_lun data /dev/data-map
	give_lun quorum "$QUORUM"
	for lun in "${POOL_LUNS[@]}"; do
		give_lun "$lun" "$POOL_LUN$lun"
	done
	[ "$1" != b ] || shell=/bin/tcsh
	install_ssh $shell
	machine_remove_system_units
	replace_maps
	install_app "$1"
	machine_boot "$LAB_TAG-n$n" "$1"
	expect_exit 0 in_machine systemctl enable --now dropbear-lab
}

# hosts_begin NAME...
hosts_begin() {
	local host
	lab_needs jq ssh dropbear sudo tcsh arping mkfs.ext4
	disks_begin
	lab_add_switch
	truncate -s 64M "$LAB_DISKS"/{data,quorum} "${POOL_LUNS[@]/#/$LAB_DISKS/}"
	expect_exit 0 mkfs.ext4 -q "$LAB_DISKS/data"
	expect_exit 0 ssh-keygen -q -t ed25519 -N '' -f "$LAB/id"
	expect_exit 0 dropbearkey -t ed25519 -f "$LAB/host-key"
	expect_exit 0 make -s -C "$LAB_ROOT" -o all install B="$LAB_BUILD" DESTDIR="$LAB_DISKS/installed" PREFIX=/usr
	for host; do
		on_machine "${NUMBER[$host]}" make_host "$host"
	done
}

# init_command FIRST SECOND: set INIT to the arguments that create a cluster on the host FIRST.
init_command() {
	# shellcheck disable=SC2034 # for the scripts
	INIT=(init prod --hosts "$1,$2" --data "$DATA" --quorum-disk "$QUORUM" --fence expiry --profile fast --ssh "$SSH" --yes)
}

host_off() {
	on_machine "${NUMBER[$1]}" machine_freeze
	ip -n "$LAB_TAG-n${NUMBER[$1]}" -4 address flush dev eth0 secondary
	on_machine "${NUMBER[$1]}" machine_power_off
}

host_on() {
	on_machine "${NUMBER[$1]}" machine_power_on "$LAB_TAG-n${NUMBER[$1]}"
}

# host_wipe HOST: delete what a new installation of a host that is off would lack.
host_wipe() {
	local root
	root=$(host_root "$1")
	find "$root/etc/ringfence" "$root/var/lib/ringfence" -type f ! -name 50-systemd -delete
	find "$root/etc/systemd/system" -name 'ringfence*' -prune -exec rm -r {} +
}

runs_app() {
	on "$1" systemctl -q is-active app 2>/dev/null
}

# first_line HOST: print the first line of the status, unless it only reports that the pool is active.
first_line() {
	on "$1" ringfence status 2>&1 | grep -m 1 -v '^Pool vms is active'
}

first_line_is() {
	[[ $(first_line "$1") =~ $2 ]]
}
