# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture runs rf-profile (profile_tool.c) in a container without a cluster. Source it after lab.sh.
lab_use container

# tool_begin: boot the container as host 1. Hosts 2 and 3 are only network namespaces.
tool_begin() {
	local n
	lab_require_built rf-profile
	disks_begin "$@"
	lab_add_switch
	for n in 1 2 3; do lab_add_host $n; done
	machine_root
	cp "$LAB_BIN/rf-profile" "$MACHINE/usr/bin/"
	rm -rf "$MACHINE/usr/share/ringfence" "$MACHINE/etc/resolv.conf"
	mkdir -p "$MACHINE"/{usr/share/ringfence,etc/ringfence/profiles}
	cp -r "$LAB_ROOT/tools/integration/profiles" "$MACHINE/usr/share/ringfence/"
	sed -i 's/^hosts:.*/hosts: files/' "$MACHINE/etc/nsswitch.conf"
	say "127.0.1.1 machine1" >>"$MACHINE/etc/hosts"
	machine_boot "$LAB_TAG-n1"
}

run() {
	expect_exit 0 in_machine bash -ec "$1"
}

# gives PATTERN ACTION KEY=VALUE...: the output of rf-profile, joined into one line, must match.
gives() {
	expect_exit 0 in_machine rf-profile "${@:2}"
	expect "rf-profile ${*:2} does not give $1: $(cat "$LAB/out")" grep -Eq -- "$1" <<<"$(paste -sd ' ' "$LAB/out")"
}

# guard UNIT...: add a condition like that of the generator, which is always met.
guard() {
	local unit
	for unit; do
		mkdir -p "$MACHINE/etc/systemd/system/$unit.service.d"
		printf '[Unit]\nConditionPathExists=!/run/ringfence-services/test/absent\n' \
			>"$MACHINE/etc/systemd/system/$unit.service.d/guard.conf"
	done
	run 'systemctl daemon-reload'
}
