#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# The packages must refuse to replace a release before 0.4.0 while a part of it or its cluster runs, and
# then change nothing. They must accept the upgrade of a stopped cluster. The old programs are those of
# this build with another version string. Host 1 is a machine, and host 2 is a plain daemon.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use container
. "$(dirname "$0")/units.sh"

version=$(sed -n 's/^VERSION := //p' "$LAB_ROOT/Makefile")
packages=(ringfence ringfence-agents ringfence-lvm libringfence0 nbdkit-plugin-ringfence)

# make_old FILE: replace a program of the machine with one that calls itself 0.3.0.
make_old() {
	VERSION=$version perl -i -0777 -pe 's/\Q$ENV{VERSION}\E\0/pack("a" . length $&, "0.3.0")/ge' "$MACHINE$1"
}

# install_from DIRECTORY PACKAGE...
install_from() {
	in_machine bash -c 'cd "/mnt/lab/$0" && dpkg --force-unsafe-io -i ${@/%/_*.deb}' "$@"
}

describe_installation() {
	in_machine dpkg-query -W -f '${Package} ${Version} ${db:Status-Status}\n' "${packages[@]}"
	in_machine dpkg -L "${packages[@]}" | grep '^/' | in_machine xargs -d '\n' sh -c 'find "$@" -maxdepth 0 -type f -printf "%i %p\n"' -
}

# expect_refusal PATTERN PACKAGE...
expect_refusal() {
	local package before
	before=$(describe_installation)
	expect_exit 1 install_from next "${@:2}"
	for package in "${@:2}"; do
		expect_output "^$package $NEXT was not installed, because $1"
	done
	expect "nothing has changed" diff <(say "$before") <(describe_installation)
}

expect_both_ways() {
	expect_output 'Either upgrade every host to 0.4.0 first'
	expect_output 'or stop ringfence and its services on all hosts'
}

# start_program COMMAND...: run COMMAND as the unit program.service, and set PROGRAM to its process ID.
start_program() {
	expect_exit 0 in_machine systemd-run --collect --service-type=exec --unit program "$@"
	PROGRAM=$(property program.service MainPID)
}

expect_program_refused() {
	must 20 "the program has loaded $1" in_machine grep -q "$1" "/proc/$PROGRAM/maps"
	expect_refusal 'programs of a release before 0.4.0 are running' "$2"
	expect_output "^process $PROGRAM uses /usr/.*$1"
	expect_exit 0 in_machine systemctl stop program.service
}

lab_begin 2 --quorum survivors --profile san
LAB_FENCE=expiry
units_packages
machine_root
MACHINE_DEVICES=("$LAB_AREA")
machine_boot "$LAB_TAG-n1"
expect_exit 0 install_from debs "${packages[@]}"
machine_configure
plugin=$(in_machine dpkg -L nbdkit-plugin-ringfence | grep 'plugin\.so$')
library=$(in_machine dpkg -L libringfence0 | grep 'so\.0$')
for file in /usr/sbin/ringfenced /usr/bin/ringfence /usr/libexec/ringfence/ringfence-fencer "$plugin"; do
	make_old "$file"
done

# ---- this host runs ----

lab_node 2
expect_exit 0 in_machine systemctl start ringfenced.service
daemon=$(property ringfenced.service MainPID)
expect_refusal 'programs of a release before 0.4.0 are running' "${packages[@]}"
expect_output "^process $daemon uses /usr/sbin/ringfenced"
expect_both_ways
expect "the daemon continues" [ "$(property ringfenced.service MainPID)" = "$daemon" ]
expect_exit 0 in_machine systemctl stop ringfenced.service

# ---- another host runs, or might run ----

must 60 "host 2 has joined" lab_has_logged 2 ' joined '
expect_refusal 'this host has a release before 0.4.0, and its cluster is running' ringfence ringfence-lvm
expect_both_ways
in_machine mv "$LAB_AREA" /dev/hidden
expect_refusal 'it cannot tell whether other hosts still run' ringfence
in_machine mv /dev/hidden "$LAB_AREA"
lab_kill_node 2

# ---- the cluster is stopped, but something is left ----

start_program nbdkit -f -U /run/nbd.sock ringfence "area=$LAB_AREA" key-file=/mnt/lab/key "volume=$LAB_VOLUME:$LAB_AREA"
expect_program_refused nbdkit-ringfence-plugin nbdkit-plugin-ringfence

in_machine sh -ec 'mount -t tmpfs modules /sys/module; mkdir /sys/module/dm_ringfence; echo 0.3.0 >/sys/module/dm_ringfence/version'
expect_refusal 'the kernel module of a release before 0.4.0 is loaded' ringfence
in_machine sh -c 'echo 0.4.0 >/sys/module/dm_ringfence/version'

# expect_file_refused FILE LINE PATTERN
expect_file_refused() {
	say "$2" | in_machine install -D /dev/stdin "$1"
	expect_refusal "$3" ringfence
	expect_output "^$1\$"
	in_machine rm "$1"
}
generated='a release before 0.4.0 has generated these files'
expect_file_refused /etc/ringfence/steps/address '# address start|stop' "$generated"
expect_file_refused /etc/systemd/system/ringfence-vol0-device.service 'ExecStart=/etc/ringfence/steps/device gate vol0' "$generated"
escaped='PartOf=ringfence-leader@db\x2ddata.target'
for file in {/etc,/usr/lib,/usr/local/lib}/systemd/system/app.service /run/systemd/system/app.service.d/leader.conf; do
	expect_file_refused "$file" "$escaped" 'these units would keep running'
done
# `systemctl link` creates such a link.
say "$escaped" | in_machine install -D /dev/stdin /opt/app.service
in_machine ln -s /opt/app.service /etc/systemd/system/
expect_refusal 'these units would keep running' ringfence
expect_output '^/etc/systemd/system/app.service$'
# A backup and a comment have no effect, so they remain during the installation below.
in_machine mv /etc/systemd/system/app.service{,.bak}
say "; $escaped" | in_machine install -m 644 /dev/stdin /etc/systemd/system/app.service

# ---- nothing is left, although the slot of the crashed host is still joined ----

expect_exit 0 install_from debs "${packages[@]}"
expect_exit 0 in_machine ringfenced --version
expect_output " $version\$"
lab_node 2
expect_exit 0 in_machine systemctl start ringfenced.service

# ---- a program is older than the installed release ----

in_machine cp /usr/bin/ringfence /usr/bin/current
make_old /usr/bin/ringfence
start_program ringfence events --follow
in_machine mv /usr/bin/current /usr/bin/ringfence
expect_program_refused 'ringfence.*deleted' ringfence

in_machine cp "$library" "$library.3.0"
start_program env "LD_PRELOAD=$library.3.0" sleep 1000
must 20 "the library is loaded" in_machine grep -q 'so\.0\.3\.0' "/proc/$PROGRAM/maps"
in_machine rm "$library.3.0"
expect_program_refused 'libringfence.so.0.3.0' libringfence0

start_program env "LD_PRELOAD=$library" ringfence events --follow
expect_exit 0 install_from next "${packages[@]}"
