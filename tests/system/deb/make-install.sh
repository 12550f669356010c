#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Installs the systemd files with make instead of packages, on an overlay of this system. The
# prerequisites of the units must exist afterwards.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use container

disks_begin unshare systemd-sysusers
machine_root
mkdir "$MACHINE/mnt/src"
cp -a "$LAB_ROOT"/{Makefile,daemon,fence,include,man,tests,tools} "$MACHINE/mnt/src/"

! in_root getent group ringfence >/dev/null || expect_exit 0 in_root groupdel ringfence
expect_exit 0 in_root make -C /mnt/src install-systemd
expect "the group, without which the exporter's unit cannot start" in_root getent group ringfence >/dev/null
expect "the unit of the daemon" [ -s "$MACHINE/usr/local/lib/systemd/system/ringfenced.service" ]
say "make install: group, units"
