# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture runs the examples of the manual. The examples of the ringfence-nbd.7 install and configure
# the cluster. The lab provides containers, a bridge and loop devices under the names that the
# pages use. Source this file after lab.sh.

lab_use container

# Maps each host name to the number of its machine and of its address.
declare -A NUMBER=([san-a]=1 [san-b]=2 [san-c]=3 [san-d]=4 [storage]=10)
# Maps each name below /dev to its loop device.
declare -A DEVICE
NODES=(san-a san-b san-c)

# ---- hosts ----

# on HOST SCRIPT: run SCRIPT as root on HOST. If HOST is "each", run it on all nodes in turn.
on() {
	local host
	if [ "$1" = each ]; then
		for host in "${NODES[@]}"; do
			on "$host" "$2" || return
		done
	else
		on_machine "${NUMBER[$1]}" in_machine bash -e -o pipefail -c "cd /srv/admin; $2"
	fi
}

# does HOST SCRIPT: run SCRIPT and fail the test unless it succeeds. Use expect_output to check
# its output.
does() {
	expect_exit 0 on "$@"
}

# copy FROM TO PATH: copy PATH from one host to another.
copy() {
	on "$1" "tar -cP $3" | on "$2" "tar -xP" || lab_fail "$3 from $1 to $2"
}

# side_by_side FUNCTION HOST...: call FUNCTION for all hosts in parallel.
side_by_side() {
	local host pid pids=()
	for host in "${@:2}"; do
		"$1" "$host" &
		pids+=($!)
	done
	for pid in "${pids[@]}"; do
		wait "$pid" || lab_fail "$1"
	done
}

# disk MIB NAME...: create a disk that is visible under these names on each host that boots
# later.
disk() {
	local name
	lab_disk "${2##*/}" "$1"
	MACHINE_DEVICES+=("$LAB_DEV")
	for name in "${@:2}"; do
		DEVICE[$name]=$LAB_DEV
	done
}

name_disks() {
	local name script="mkdir -p /dev/mapper /dev/disk/by-id"
	for name in "${!DEVICE[@]}"; do
		script+="; ln -sf ${DEVICE[$name]} /dev/$name"
	done
	does "$1" "$script"
}

boot() {
	local MACHINE_N=${NUMBER[$1]} MACHINE netns=$LAB_TAG-n${NUMBER[$1]}
	lab_add_netns "$netns"
	lab_connect_host "$MACHINE_N" eth1 br0 "p$MACHINE_N" "192.0.2.$MACHINE_N/24"
	machine_root
	rm -rf "$MACHINE"/etc/apt/sources.list* # Let apt install only local files.
	mkdir -p "$MACHINE/srv/admin/build/deb"
	cp "$LAB_BUILD"/deb/*.deb "$MACHINE/srv/admin/build/deb"
	machine_boot "$netns" "$1"
	name_disks "$1"
}

# ---- examples ----

# text PAGE NAME: print an example. The example is recorded as tested if the script succeeds.
text() {
	cat "$LAB/examples/$1/$2" && say "$1 $2" >>"$LAB/ran"
}

# session TEXT: run each line that has a prompt on the host that the prompt names. The other
# lines are sample output, and each table heading among them must appear in the real output.
session() {
	local line output=
	# shellcheck disable=SC2162 # a backslash continues the line
	while read -u 3 line; do
		if [[ $line =~ ^([a-z-]+)#\ (.*) ]]; then
			say "$line"
			output=$(on "${BASH_REMATCH[1]}" "${BASH_REMATCH[2]}") || { say "$output" && return 1; }
			say "$output"
		elif [[ $line =~ ^[A-Z]+(\ +[A-Z-]+){3} && ${output// /} != *"${line// /}"* ]]; then
			say "not printed: $line"
			return 1
		fi
	done 3<<<"$1"
}

# attempt PAGE NAME [HOST]: run an example on HOST (default: san-a), or on the hosts that its
# prompts name.
attempt() {
	local script
	script=$(text "$1" "$2") || return
	# The test has no terminal on which it could confirm a command.
	script=$(sed -E '/--yes/! s/ringfence (format|wipe|repair|change) /&--yes /' <<<"$script")
	if [[ $script =~ ^[a-z-]+#\  ]]; then
		session "$script"
	else
		on "${3:-san-a}" "$script"
	fi
}

# example PAGE NAME [HOST]: run an example and fail the test unless it succeeds. Use
# expect_output to check its output.
example() {
	say "$SECONDS s: $*"
	expect_exit 0 attempt "$@"
}

# saved PAGE NAME HOST FILE: write the text of an example to FILE on HOST.
saved() {
	text "$1" "$2" >"$LAB/saved" && on "$3" "cat >$4" <"$LAB/saved" || lab_fail "$*"
}

# begun PAGE NAME HOST: start a long-running example as the unit `example` on HOST. Its output
# goes to example.out.
begun() {
	local script
	script=$(text "$1" "$2") && on "$3" "systemd-run -q -u example -G -d \
		-p StandardOutput=truncate:/srv/admin/example.out bash -ec ${script@Q}" || lab_fail "$*"
}

# ---- the cluster ----

leads() {
	on "$1" "ringfence is-leader ${2:-vol0}"
}

handed_to() {
	leads "$@" || { on each "ringfence handover ${2:-vol0} --to $1 || :" && leads "$@"; }
}

# lead HOST [VOLUME]: hand the volume over to HOST, and wait until it leads.
lead() {
	must 30 "$1 leads ${2:-vol0}" handed_to "$@"
}

install_on() {
	if [ "$1" = storage ]; then
		on storage "dpkg -i build/deb/nbdkit-plugin-ringfence_*.deb"
	else
		attempt ringfence-nbd.7 install "$1"
	fi >"$LAB/install-$1" 2>&1 </dev/null
}

cluster_begin() {
	disks_begin ip nbdkit nbdcopy apt-get jq /lib/systemd/systemd "$@"
	compgen -G "$LAB_BUILD/deb/ringfence_*.deb" >/dev/null || lab_skip "needs the packages; run make deb"
	"$LAB_ROOT/tests/system/manual/count" --unpack "$LAB/examples" || lab_fail "no examples"
	lab_add_switch
	disk 32 mapper/san disk/by-id/wwn-0x5000c500a1b2c3d4
}

cluster_install() {
	local host
	for host in "${NODES[@]}" storage; do
		boot "$host"
	done
	side_by_side install_on "${NODES[@]}" storage
}

cluster_start() {
	local host
	example ringfence-nbd.7 format
	for host in san-b san-c storage; do
		copy san-a $host /etc/ringfence/key
	done
	example ringfence-nbd.7 storage storage
	for host in "${NODES[@]}"; do
		saved ringfence-nbd.7 configuration "$host" /etc/ringfence/ringfence.conf
		does "$host" "sed -i 's/^node-id = 1/node-id = ${NUMBER[$host]}/' /etc/ringfence/ringfence.conf
			printf '#!/bin/sh\necho my-service runs\n' >my-service; chmod +x my-service"
		begun ringfence-nbd.7 start "$host"
	done
	for host in "${NODES[@]}"; do
		wait_until 40 on "$host" "grep -q '^VOLUME  *ROLE' example.out" ||
			lab_fail "the start on $host: $(on "$host" "cat example.out")"
	done
	for host in san-c san-b san-a; do
		lead $host
		must 30 "the service runs on $host" on $host "grep -q 'my-service runs' example.out"
	done
}

cluster_end() {
	mkdir -p "$LAB_BUILD/manual"
	cp "$LAB/ran" "$LAB_BUILD/manual/$LAB_NAME.ran"
}
