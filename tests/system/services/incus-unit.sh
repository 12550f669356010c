#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks the files that `make install-lvm` provides for Incus. A mock of incus.service has the environment
# files of Debian's unit. A script replaces ringfence-lvm, which needs device-mapper.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

dump() { # ENCODED-VG
	on "$OTHER" /usr/libexec/incus/sanlock direct dump "/dev/mapper/$1-lvmlock:0:134217728"
}

hosts_begin
root=$LAB/root
expect_exit 0 make -s -C "$LAB_ROOT" B="$LAB_BUILD" DESTDIR="$root" PREFIX=/usr install-lvm
mkdir -p "$root/etc/default" "$root/etc/systemd/system"
echo PATH=/usr/libexec/incus:/usr/sbin:/usr/bin:/sbin:/bin >"$root/etc/default/incus"
printf '%s\n' 'PATH="/usr/sbin:/usr/bin"' https_proxy=proxy >"$root/etc/environment"
cat >"$root/etc/systemd/system/incus.service" <<-'END'
	[Service]
	Type=oneshot
	EnvironmentFile=/etc/default/incus
	EnvironmentFile=-/etc/environment
	ExecStart=sh -c '{ command -v lvchange; command -v sanlock; printenv https_proxy; } >/var/found'
END
cat >"$root/usr/libexec/ringfence/ringfence-lvm" <<-'END'
	#!/bin/sh
	case $* in
	"global-lock with--lock-lvmlock") exit 0 ;;
	"global-lock without-lvmlock") exit 1 ;;
	*) exit 112 ;;
	esac
END
tar -C "$root" -c . | on "$OTHER" tar -C / -x --keep-directory-symlink --no-overwrite-dir || lab_fail "cannot install the files"

say "A PATH in /etc/environment does not hide the programs, and the other variables of that file remain."
expect_exit 0 on "$OTHER" systemctl daemon-reload
expect_exit 0 on "$OTHER" systemctl start incus
expect_exit 0 on "$OTHER" xargs -a /var/found
expect_output '^/usr/libexec/incus/lvchange /usr/libexec/incus/sanlock proxy$'

say "Only the dump of a VG with the global lock contains its name."
expect_exit 0 dump with--lock
expect_output '^GLLK$'
expect_exit 0 dump without
expect "a VG without the global lock has a dump" test ! -s "$LAB/out"

say "An unreadable VG is an error, because Incus would otherwise enable a second global lock."
expect_exit 74 dump stopped
expect_output 'stopped-lvmlock: Failed to read the global lock'
expect_exit 69 on "$OTHER" /usr/libexec/incus/sanlock client status
