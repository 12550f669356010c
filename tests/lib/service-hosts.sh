# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture runs the recipes of ringfence-services(7). It provides two containers with
# ringfence installed, an NBD server on a storage network, and a client. Source it after lab.sh.
#
#   hosts_begin [FORMAT-OPTION...]  Start the daemons. HOST is the leader, OTHER the follower.
#   on N COMMAND...                 Run COMMAND as root on host N (192.0.2.N).
#   on_client COMMAND...            Run COMMAND on the client (192.0.2.100).
#   example N NAME                  Run the named example of the page on host N.
#   host_off N, host_on N           Cut or restore the power of host N.
#   host_reboot N                   Reboot host N.
#   hand_to N                       Hand the volume over to host N.
#
# A script may redefine lab_conf_more, hosts_add_disks, and hosts_install, which acts on the selected machine.
# With HOSTS_PATHS=1, each host has its own path to the quorum disk (see lab_path).

lab_use container

# shellcheck disable=SC2034 # for the scripts
HOST=1 OTHER=2

on() {
	on_machine "$1" in_machine "${@:2}"
}

# on_leader SCRIPT: run a shell script on HOST, and fail the test if any of its commands fails.
on_leader() {
	expect_exit 0 on "$HOST" sh -ec "$1"
}

on_client() {
	ip netns exec "$LAB_TAG-b" "$@"
}

example_text() {
	"$LAB_ROOT/tests/system/manual/example" "$LAB_ROOT/man/ringfence-services.7.md" "$1" >"$LAB/example" &&
		sed "${EXAMPLE_EDIT-}" "$LAB/example"
}

example() {
	local text
	text=$(example_text "$2") || lab_fail "the page has no example $2"
	expect_exit 0 on "$1" bash -ec "$text"
}

# ---- creating the hosts ----

hosts_install() {
	hosts_install_tree
}

hosts_add_disks() {
	:
}

hosts_install_tree() {
	[ -d "$LAB_DISKS/installed" ] ||
		expect_exit 0 make -s -C "$LAB_ROOT" -o all install B="$LAB_BUILD" DESTDIR="$LAB_DISKS/installed" PREFIX=/usr
	cp -r "$LAB_DISKS/installed"/{etc,usr} "$MACHINE/"
	expect_exit 0 in_machine sh -c 'systemd-sysusers ringfence.conf && systemd-tmpfiles --create ringfence.conf'
}

# Add the client network, 192.0.2.0/24, and the storage network, 10.98.0.0/24.
hosts_network() {
	local n
	lab_add_address "$LAB_TAG-b" br0 192.0.2.100/24 fd99::100/64
	lab_add_bridge san
	LAB_TARGET_ADDRESS=10.98.0.10
	lab_add_address "$LAB_TAG-b" san $LAB_TARGET_ADDRESS/24
	for n in 1 2; do
		lab_connect_host $n eth1 san "s$n" "10.98.0.$n/24"
		lab_add_address "$LAB_TAG-n$n" eth0 "192.0.2.$n/24"
	done
}

host_make() {
	local n
	machine_root
	# Remove nbd-client. The hosts share this kernel, so its NBD connections would survive a
	# simulated power failure.
	rm -f "$MACHINE/usr/sbin/nbd-client"
	# Create the loop device nodes, because /dev in the containers is not a devtmpfs.
	for ((n = 0; n < 256; n++)); do
		say "b /dev/loop$n 0600 - - - 7:$n"
	done >"$MACHINE/etc/tmpfiles.d/loops.conf"
	# The name servers of this system are not part of the lab. Samba looks up its own host name.
	rm -f "$MACHINE/etc/resolv.conf"
	sed -i 's/^hosts:.*/hosts: files/' "$MACHINE/etc/nsswitch.conf"
	say "127.0.1.1 machine$MACHINE_N" >>"$MACHINE/etc/hosts"
	# systemd shares the mounts of a real host, but not those of a container.
	printf '%s\n' '[Unit]' DefaultDependencies=no Before=sysinit.target '[Service]' Type=oneshot RemainAfterExit=yes \
		'ExecStart=mount --make-rshared /' >"$MACHINE/lib/systemd/system/share-mounts.service"
	ln -s ../share-mounts.service "$MACHINE/lib/systemd/system/sysinit.target.wants/"
	machine_boot "$LAB_TAG-n$MACHINE_N"
	lab_on_exit hosts_power_off
	hosts_install
	machine_configure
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
	hosts_add_disks
	lab_target
	for n in 1 2; do
		[ -z "${HOSTS_PATHS-}" ] || lab_path $n
		on_machine $n host_make
	done
	must 30 "a host leads" hosts_led
}

# hosts_serve_commands N NAME: let the other host run commands on host N, without a real ssh.
hosts_serve_commands() {
	rm -f "$LAB/shell-$2"
	on "$1" sh -c 'rm -f /usr/bin/ssh; cat >/usr/bin/ssh; chmod +x /usr/bin/ssh' <"$LAB_ROOT/tests/system/services/remote-shell"
	expect_exit 0 on "$1" systemd-run ssh --serve "$2"
	must 30 "host $1 accepts commands" on "$1" ssh "$2" true
	expect_exit 0 on "$1" ip route replace default via 192.0.2.100
}

# ---- leadership ----

hosts_led() {
	for HOST in 1 2; do
		OTHER=$((3 - HOST))
		on "$HOST" systemctl -q is-active "ringfence-leader@$LAB_VOLUME.target" && return
	done
	return 1
}

# status_says N PATTERN: succeed if the output of `ringfence status` on host N matches.
status_says() {
	on "$1" ringfence status >"$LAB/status" 2>&1
	grep -Eq -- "$2" "$LAB/status"
}

# hand_to N: retry the handover, because the leader refuses it until host N has joined.
hand_to() {
	must 30 "a handover to host $1" on $((3 - $1)) ringfence handover "$LAB_VOLUME" --to "$1"
}

# start_held_move N [OPTION]: start a move of the service "data" on host N, whose process ID is in /run/move.pid
# there. Return when the stop has begun. A unit must create /run/stopping, and wait while /run/hold exists.
start_held_move() {
	on_leader 'touch /run/hold'
	on "$1" sh -c 'ringfence "$@" move data & echo $! >/run/move.pid; wait $!' - "${@:2}" >"$LAB/move" 2>&1 &
	MOVE=$!
	must 30 "the stop begins" on "$HOST" test -e /run/stopping
}

# expect_move_status STATUS: wait for the command of start_held_move, whose output is in $LAB/move.
expect_move_status() {
	wait "$MOVE"
	local status=$?
	expect "the move has exited with $status: $(cat "$LAB/move")" [ $status = "$1" ]
}

# ---- power ----

# host_cables N up|down: connect or disconnect both networks of host N.
host_cables() {
	printf 'link set %s %s\n' "p$1" "$2" "s$1" "$2" | ip -n "$LAB_TAG-b" -batch -
}

# Print the numbers of the FUSE connections of the selected machine.
host_connections() {
	awk '$5 ~ "^/run/ringfence-devices/" { print substr($3, 3) }' "/proc/$(machine_find_init)/mountinfo"
}

# host_off N: simulate a power failure, and set OFF_US to its time. The networks are
# disconnected too, so the other host is not notified. The FUSE connections are aborted, because
# a killed nbdfuse would wait for its own replies while its file systems are unmounted.
host_off() {
	local connections x
	connections=$(on_machine "$1" host_connections 2>/dev/null)
	OFF_US=${EPOCHREALTIME//[!0-9]/}
	on_machine "$1" machine_freeze
	host_cables "$1" down
	for x in $connections; do
		echo 1 >"$LAB_DISKS/fusectl/$x/abort"
	done
	on_machine "$1" machine_power_off
}

host_on() {
	ip -n "$LAB_TAG-n$1" -4 address flush dev eth0 secondary
	ip -n "$LAB_TAG-n$1" -6 address flush dev eth0 deprecated
	host_cables "$1" up
	on_machine "$1" machine_power_on "$LAB_TAG-n$1"
}

host_reboot() {
	on_machine "$1" machine_reboot "$LAB_TAG-n$1" 2>>"$LAB/machine$1.log"
}

# At exit the hosts need host_off, because their nbdfuse processes would block machine_power_off.
hosts_power_off() {
	local n
	lab_resume_processes
	machine_save_journals
	for n in "${!MACHINE_PID[@]}"; do
		host_off "$n"
	done
}
