#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Installs the systemd files with make instead of packages, on an overlay of this system. The
# prerequisites of the units must exist afterwards, and hooks that were written for the unit of
# the first release must keep their privileges.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use container

disks_begin unshare systemd-sysusers
machine_root
mkdir "$MACHINE/mnt/src"
cp -a "$LAB_ROOT"/{Makefile,daemon,fence,include,man,tests,tools} "$MACHINE/mnt/src/"
unit=$MACHINE/usr/local/lib/systemd/system/ringfenced.service
rights=/etc/systemd/system/ringfenced.service.d

first_release() {
	install -D -m 644 "$LAB_ROOT/tools/integration/systemd/ringfenced.service" "$unit"
	sed -i 's/^CapabilityBoundingSet=/&CAP_SYS_BOOT /' "$unit"
}

first_release
! in_root getent group ringfence >/dev/null || expect_exit 0 in_root groupdel ringfence
expect_exit 0 in_root make -C /mnt/src install-systemd
expect "the group, without which the exporter's unit cannot start" in_root getent group ringfence >/dev/null
expect "a narrow unit" eval "! grep -q CAP_SYS_BOOT '$unit'"
expect "no right more where no hook is" [ ! -e "$MACHINE$rights" ]

first_release
ln -s /bin/true "$MACHINE/etc/ringfence/hooks.d/10-mine"
expect_exit 0 in_root make -C /mnt/src install-systemd
expect "it says so" grep -q 'keep these privileges for your hooks' "$LAB/out"
for x in chroot modules reboot; do
	expect "hooks keep their rights: $x" in_root grep -q ^CapabilityBoundingSet= "$rights/hooks-$x.conf"
done
say "make install: group, directories, rights of hooks"
