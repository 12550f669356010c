# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture implements PACKAGES=1 for the benchmarks. Source it after lab.sh and crowd.sh.
# Each node is a container with its own systemd, the Debian packages, and all extra processes
# and mounts. The daemon runs as the packaged ringfenced.service, but without automatic
# restarts.

lab_use container

crowd_alone() {
	:
}

host_is() {
	on_machine "$1" in_machine "${@:2}"
}

host_crowd() {
	local i
	if [ "$PROCESSES" -gt 0 ]; then
		in_machine /mnt/lab/rf-crowd "$PROCESSES" /run/crowd >"$LAB/crowd.log" 2>&1 &
		must 60 "$PROCESSES processes" in_machine test -e /run/crowd
	fi
	for ((i = 0; i < MOUNTS; i++)); do
		mkdir -p "$MACHINE/srv/$i"
		say "crowd /srv/$i tmpfs defaults 0 0"
	done >"$LAB/fstab"
	expect_exit 0 in_machine mount -a -T /mnt/lab/fstab
	[ "$MOUNTS" -eq 0 ] || must 60 "systemd knows the mounts" in_machine systemctl -q is-active "srv-$((MOUNTS - 1)).mount"
}

# Adapt the configuration on standard input to the paths of the packages.
edit_packaged_conf() {
	sed 's,^dir = .*,dir = /etc/ringfence/hooks.d,'
	printf '[log]\nfile = %s\n[restart]\nafter-crash = no\n' "$LAB/node$MACHINE_N.log"
}

host_make() {
	local etc
	machine_root
	etc=$MACHINE/etc
	machine_boot "$LAB_TAG-n$MACHINE_N"
	expect_exit 0 in_machine sh -c 'dpkg -i /mnt/lab/ringfence_*.deb /mnt/lab/ringfence-agents_*.deb'
	machine_configure edit_packaged_conf
	mkdir "$etc/systemd/system/ringfenced.service.d"
	printf '[Service]\nRestart=no\nIOSchedulingClass=%s\n' "${IO_CLASS:-best-effort}" \
		>"$etc/systemd/system/ringfenced.service.d/bench.conf"
	expect_exit 0 in_machine sh -c 'systemctl daemon-reload && systemctl start dbus.service'
	ln -s "/proc/$(machine_find_init)/root"/run/ringfence/ringfenced.sock "$(lab_socket "$MACHINE_N")"
	host_crowd
}

crowd_begin() {
	local i
	cp "$LAB_BUILD"/deb/ringfence{,-agents}_*.deb "$LAB_BIN/rf-crowd" "$LAB/" || lab_fail "no packages: make deb"
	MACHINE_DEVICES=("$LAB_AREA")
	for ((i = 1; i <= LAB_N; i++)); do
		on_machine $i host_make
	done
}

# Set LAB_DAEMON[NODE] to the process ID that the daemon has outside its container.
daemon_found() {
	local pid
	while read -r pid; do
		[ "$(ps -o ppid= -p "$pid")" -eq "$(on_machine "$1" machine_find_init)" ] &&
			[ "$(cat "/proc/$pid/comm")" = ringfenced ] && LAB_DAEMON[$1]=$pid && return
	done <"${MACHINE_CGROUP[$1]}/system.slice/ringfenced.service/cgroup.procs"
	return 1
}

service_ended() {
	[[ $(host_is "$1" systemctl is-active ringfenced.service) =~ ^(inactive|failed)$ ]]
}

lab_spawn_daemon() {
	must 30 "the service of node $1 has ended" service_ended "$1"
	expect_exit 0 host_is "$1" systemctl start --no-block ringfenced.service
	must 30 "the daemon of node $1 runs" daemon_found "$1"
}

# Simulate a host failure by freezing the whole container, including its systemd. The container
# is killed when the host is started again.
host_dies() {
	LAB_MARK=$("$LAB_BIN/rf-mark")
	on_machine "$1" machine_freeze
}

host_returns() {
	lab_kill_with_holder "$1"
	on_machine "$1" machine_thaw
	lab_node "$1"
}
