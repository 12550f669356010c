#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Checks that `make install` installs exactly the expected files, that no installable file in the
# source tree is left out, and that the installed daemon finds its fencer.
set -eu

inst=$RF_BUILD/inst
rm -rf "$inst"
plugins=/usr/lib/test-nbdkit
version=$(sed -n 's/^VERSION := //p' Makefile)
tools/packaging/set-version --check
# `make -n` must not run any test script. A script that ran would create the directory RF_BUILD.
"${MAKE:-make}" -n check RF_BUILD="$inst" >/dev/null
[ ! -e "$inst" ] || { echo "make -n has run something" && exit 1; }
! grep -r --include=Makefile --include='*.mk' '+@MAKE=' Makefile tests tools || { echo "use rf_with_make" && exit 1; }
"${MAKE:-make}" --no-print-directory install DESTDIR="$inst" PREFIX=/usr PLUGINDIR=$plugins

expected() {
	echo "644 usr/include/ringfence/ringfence.h"
	for f in man/*.[1-8].md man/dev/*.[1-8].md ringfence-{planning,tasks,health,watchdog}.7 \
		$("$inst/usr/bin/ringfence" --help --verbose | sed -n 's/^  \([a-z][a-z-]*\) .*/ringfence-\1.8/p'); do
		f=${f%.md}
		echo "644 usr/share/man/man${f##*.}/${f##*/}"
	done
	echo "755 usr/sbin/ringfenced"
	for f in libringfence.a "libringfence.so.$version" pkgconfig/libringfence.pc; do
		echo "644 usr/lib/$f"
	done
	echo "644 usr/share/doc/libringfence-dev/examples/example.c"
	echo "644 usr/share/doc/ringfence/README.md"
	echo "644 usr/share/ringfence/ringfence.conf.example"
	echo "755 usr/sbin/ringfence-exporter"
	echo "755 usr/bin/ringfence"
	for f in tools/integration/grafana/*; do echo "644 usr/share/ringfence/${f##*/}"; done
	for f in fencer generator; do echo "755 usr/libexec/ringfence/ringfence-$f"; done
	echo "755 ${plugins#/}/nbdkit-ringfence-plugin.so"
	echo "755 usr/share/ringfence/keepalived/notify"
	echo "755 usr/share/ringfence/keepalived/leads"
	echo "644 usr/share/ringfence/keepalived/keepalived.conf"
	echo "644 usr/share/ringfence/haproxy/haproxy.cfg"
	echo "755 usr/sbin/fence_ringfence"
	echo "755 usr/lib/ocf/resource.d/ringfence/volume"
	for f in ringfenced.service ringfenced-services.target ringfence-exporter.service ringfence-leader@.target \
		ringfence-is-leader@.service ringfence-is-not-leader@.service \
		ringfence-gates.service ringfence-supervisor.service ringfence-target.service; do
		echo "644 usr/lib/systemd/system/$f"
	done
	for f in chroot modules reboot; do echo "644 usr/share/ringfence/systemd/hooks-$f.conf"; done
	echo "755 usr/share/ringfence/systemd/await-key"
	echo "755 usr/share/ringfence/systemd/daemon-ends"
	echo "644 usr/lib/systemd/catalog/ringfence.catalog"
	for f in ringfence ringfence-target; do
		echo "644 usr/lib/firewalld/services/$f.xml"
		echo "644 etc/ufw/applications.d/$f"
	done
	echo "644 usr/lib/sysusers.d/ringfence.conf"
	echo "644 usr/lib/tmpfiles.d/ringfence.conf"
	echo "644 usr/lib/udev/rules.d/61-ringfence.rules"
	find tools/integration/ansible -type f -printf '644 usr/share/ansible/collections/ansible_collections/ringfence/ha/%P\n'
	echo "644 usr/share/ringfence/selinux/ringfence.cil"
	echo "755 usr/share/ringfence/selinux/load"
	echo "644 etc/sos/extras.d/ringfence"
	echo "644 etc/dpkg/dpkg.cfg.d/ringfence"
	echo "755 usr/share/ringfence/dpkg-hook"
	echo "644 etc/needrestart/conf.d/ringfence.conf"
	echo "755 usr/libexec/ringfence/ringfence-supervisor"
	echo "755 etc/ringfence/hooks.d/50-systemd"
	for f in tools/integration/profiles/*.conf; do echo "644 usr/share/ringfence/profiles/${f##*/}"; done
	echo "644 usr/share/bash-completion/completions/ringfence"
}
if ! diff <(expected | sort) <(cd "$inst" && find . -type f -printf '%m %P\n' | sort); then
	echo "The installed files are wrong: < is missing, > is unexpected."
	exit 1
fi
for program in usr/sbin/ringfenced usr/sbin/ringfence-exporter usr/bin/ringfence usr/libexec/ringfence/ringfence-fencer; do
	"$inst/$program" --version
done
! command -v man >/dev/null || MANPATH=$inst/usr/share/man man ringfence-move | grep -c 'EVERYDAY COMMANDS'
# systemd runs the generator through its link.
mkdir "$inst/generated"
"$inst/usr/lib/systemd/system-generators/ringfence-generator" "$inst/generated"
test -e "$inst/generated/ringfence.stamp"
rm -r "$inst/generated"
bash -n "$inst/usr/share/bash-completion/completions/ringfence"

# Without pandoc, everything but the manual pages is installed.
rm -rf "$inst.bare"
"${MAKE:-make}" -s install DESTDIR="$inst.bare" PREFIX=/usr PLUGINDIR=$plugins PANDOC=no-such-pandoc rf_has_manual= |
	grep 'manual pages are not installed'
diff <(expected | grep -v usr/share/man/ | sort) <(cd "$inst.bare" && find . -type f -printf '%m %P\n' | sort)

# Verify the installed units with systemd-analyze, using the paths of this test installation. Also
# check how tightly the exporter's unit is sandboxed.
if command -v systemd-analyze >/dev/null; then
	units=$inst.units
	rm -rf "$units" && mkdir "$units"
	cp "$inst"/usr/lib/systemd/system/* "$units"
	sed -i "s,^\(Exec[A-Za-z]*=\)/usr/,\1$inst/usr/," "$units"/*
	said=$(SYSTEMD_UNIT_PATH="$units:" systemd-analyze verify --man=no ringfenced.service \
		ringfence-exporter.service ringfence-leader@vol0.target ringfence-target.service 2>&1 | grep -iE 'ringfence' || :)
	[ -z "$said" ] || { echo "systemd-analyze verify: $said" && exit 1; }
	systemd-analyze security --offline=yes --threshold=20 "$units/ringfence-exporter.service" >/dev/null
else
	echo "units not verified: no systemd-analyze"
fi

# The installed firewall rules must allow the default port of ringfence.
port=$(sed -n 's/^#define RF_WIRE_PORT_DEFAULT \([0-9]*\)u$/\1/p' include/ringfence/wire.h)
grep -q "port=\"$port\"" "$inst/usr/lib/firewalld/services/ringfence.xml"
grep -qx "ports=$port/udp" "$inst/etc/ufw/applications.d/ringfence"

# journalctl must find every message ID in the installed catalog.
if command -v journalctl >/dev/null; then
	root=$inst.catalog
	rm -rf "$root" && mkdir -p "$root/usr/lib/systemd" "$root/var/lib/systemd/catalog"
	cp -r "$inst/usr/lib/systemd/catalog" "$root/usr/lib/systemd"
	journalctl --root="$root" --update-catalog
	for id in $(sed -n 's/^RF_MESSAGE_ID(.*"\([0-9a-f]*\)")$/\1/p' daemon/lib/log/message_id.def); do
		journalctl --root="$root" --list-catalog "$id" 2>&1 | grep -q "^$id ringfence: [A-Z]" ||
			{ echo "journalctl does not find $id" && exit 1; }
	done
else
	echo "catalog not compiled: no journalctl"
fi
! grep -r '@[A-Z]*DIR@' "$inst" || { echo "a path was not put in" && exit 1; }

# `make uninstall` removes everything except the administrator's files, and can be repeated.
echo '# edited' >>"$inst/etc/ringfence/hooks.d/50-systemd"
touch "$inst/etc/ringfence/key" "$inst/usr/bin/other"
for _ in 1 2; do
	"${MAKE:-make}" -s uninstall DESTDIR="$inst" PREFIX=/usr PLUGINDIR=$plugins
done
diff <(printf '%s\n' etc/ringfence/{hooks.d/50-systemd,key} usr/bin/other) <(find "$inst" ! -type d -printf '%P\n' | sort)
[ -z "$(find "$inst/usr" -name '*ringfence*')" ] || { echo "make uninstall left directories behind." && exit 1; }
