# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Two hosts with a real systemd and ringfence installed, an NBD server on a storage network and a
# client, for the recipes of ringfence-services(7). After lab.sh and machine.sh:
#
#   hosts_begin [format options]   the daemons run; HOST leads, OTHER does not
#   on N COMMAND...                as root of host N (192.0.2.N)
#   on_client COMMAND...           at 192.0.2.100
#   example N NAME                 runs that example of the page on host N
#   host_off N, host_on N          the power plug
#   host_reboot N
#   hand_to N
#
# A script may redefine hosts_install (in the current machine) and lab_conf_more. With
# HOSTS_PATHS=1 each host has a lab_path to the quorum disk.

# shellcheck disable=SC2034 # for the scripts
HOST=1 OTHER=2

on() {
	on_machine "$1" in_machine "${@:2}"
}

on_client() {
	ip netns exec "$LAB_TAG-b" "$@"
}

example_text() {
	"$LAB_ROOT/tests/system/manual/example" "$LAB_ROOT/man/ringfence-services.7" "$1" >"$LAB/example" &&
		sed "${EXAMPLE_EDIT-}" "$LAB/example"
}

example() {
	local text
	text=$(example_text "$2") || lab_fail "the page has no example $2"
	expect_exit 0 on "$1" bash -ec "$text"
}

# ---- making them ----

hosts_install() {
	[ -d "$LAB_DISKS/installed" ] ||
		expect_exit 0 make -s -C "$LAB_ROOT" -o all install B="$LAB_BUILD" DESTDIR="$LAB_DISKS/installed" PREFIX=/usr
	cp -r "$LAB_DISKS/installed"/{etc,usr} "$MACHINE/"
	expect_exit 0 in_machine sh -c 'systemd-sysusers ringfence.conf && systemd-tmpfiles --create ringfence.conf'
}

hosts_network() {
	local switch=$LAB_TAG-b n
	ip -n "$switch" address add 192.0.2.100/24 dev br0
	ip -n "$switch" address add fd99::100/64 dev br0 nodad
	ip -n "$switch" link add san up type bridge
	ip -n "$switch" address add 10.98.0.10/24 dev san
	for n in 1 2; do
		ip -n "$LAB_TAG-n$n" link add eth1 up type veth peer name "s$n" netns "$switch"
		ip -n "$switch" link set "s$n" master san up
		ip -n "$LAB_TAG-n$n" address add "10.98.0.$n/24" dev eth1
		ip -n "$LAB_TAG-n$n" address add "192.0.2.$n/24" dev eth0
	done
}

hosts_storage() {
	rm -f "$LAB/target.pid"
	ip netns exec "$LAB_TAG-b" nbdkit -f -P "$LAB/target.pid" --ipaddr 10.98.0.10 \
		"$LAB_BUILD/lib/nbdkit-ringfence-plugin.so" "area=$LAB_AREA" "key-file=$LAB/key" \
		"volume=$LAB_VOLUME:$LAB_DATA" "state-dir=$LAB/target" >>"$LAB/target.log" 2>&1 &
	LAB_TARGET=$!
	LAB_PIDS+=("$LAB_TARGET")
	must 30 "the NBD server listens" test -s "$LAB/target.pid"
}

host_make() {
	local n
	machine_root
	# The hosts share this kernel, whose own NBD connections would outlive their power.
	rm -f "$MACHINE/usr/sbin/nbd-client"
	# Their /dev is no devtmpfs.
	for ((n = 0; n < 256; n++)); do
		say "b /dev/loop$n 0600 - - - 7:$n"
	done >"$MACHINE/etc/tmpfiles.d/loops.conf"
	machine_boot "$LAB_TAG-n$MACHINE_N"
	trap hosts_clean EXIT
	hosts_install
	lab_conf "$MACHINE_N" | sed "s,^nbd-uri.*,nbd-uri = nbd://10.98.0.10/,; s,$LAB/,/mnt/lab/,g" \
		>"$MACHINE/etc/ringfence/ringfence.conf"
	expect_exit 0 in_machine systemctl enable --now --no-block ringfenced.service
}

hosts_begin() {
	local n
	lab_needs nbdfuse arping mkfs.ext4 jq python3
	[ -w /dev/fuse ] || lab_skip "needs /dev/fuse"
	LAB_MIB=${LAB_MIB:-512} lab_begin 2 --quorum survivors "$@"
	mkdir "$LAB_DISKS/fusectl"
	mount -t fusectl none "$LAB_DISKS/fusectl" || lab_skip "cannot mount fusectl here"
	LAB_MOUNTS+=("$LAB_DISKS/fusectl")
	MACHINE_DEVICES+=(/dev/fuse /dev/loop-control)
	hosts_network
	hosts_storage
	for n in 1 2; do
		[ -z "${HOSTS_PATHS-}" ] || lab_path $n
		on_machine $n host_make
	done
	must 30 "a host leads" hosts_led
}

# ---- who leads ----

hosts_led() {
	for HOST in 1 2; do
		OTHER=$((3 - HOST))
		on "$HOST" systemctl -q is-active "ringfence-leader@$LAB_VOLUME.target" && return
	done
	return 1
}

# status_says N PATTERN
status_says() {
	on "$1" ringfence status >"$LAB/status" 2>&1
	grep -Eq -- "$2" "$LAB/status"
}

# The daemon refuses as long as the other one has not joined.
hand_to() {
	must 30 "a handover to host $1" on $((3 - $1)) ringfence handover "$LAB_VOLUME" --to "$1"
}

# ---- power ----

# host_cables N up|down
host_cables() {
	printf 'link set %s %s\n' "p$1" "$2" "s$1" "$2" | ip -n "$LAB_TAG-b" -batch -
}

# The numbers of the current machine's FUSE connections.
host_connections() {
	awk '$5 ~ "^/run/ringfence-devices/" { print substr($3, 3) }' "/proc/$(machine_first)/mountinfo"
}

# Nobody hears of it: the cables go with the processes. OFF_US is when. A killed nbdfuse would wait
# for its own answers while its mounts go, so its connection is aborted.
host_off() {
	local connections x
	connections=$(on_machine "$1" host_connections 2>/dev/null)
	OFF_US=${EPOCHREALTIME//[!0-9]/}
	echo 1 >"${MACHINE_CGROUP[$1]}/cgroup.freeze"
	host_cables "$1" down
	for x in $connections; do
		echo 1 >"$LAB_DISKS/fusectl/$x/abort"
	done
	on_machine "$1" machine_off
}

host_on() {
	ip -n "$LAB_TAG-n$1" -4 address flush dev eth0 secondary
	ip -n "$LAB_TAG-n$1" -6 address flush dev eth0 deprecated
	host_cables "$1" up
	on_machine "$1" machine_again "$LAB_TAG-n$1"
}

host_reboot() {
	on_machine "$1" machine_reboot "$LAB_TAG-n$1" 2>>"$LAB/machine$1.log"
}

hosts_clean() {
	local rc=$? n
	[ "$BASHPID" = $$ ] || exit $rc
	for n in "${!LAB_PATH_PID[@]}"; do
		lab_path_go "$n"
	done
	for n in "${!MACHINE_PID[@]}"; do
		[ $rc = 0 ] && [ -z "${LAB_KEEP-}" ] || on_machine "$n" machine_journal
		host_off "$n"
	done
	(exit $rc)
	machine_clean
}
