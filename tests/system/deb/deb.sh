#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 300
# Checks that `make deb` is reproducible and that lintian reports no error or warning. The test
# then installs all packages with dpkg on an overlay of this system, uses them, and upgrades,
# removes and purges them. No file of the packages may remain.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use container

disks_begin dpkg-deb dpkg-shlibdeps unshare
debs=$LAB_BUILD/deb
next=$LAB_BUILD/deb-next
for x in "$debs"/ringfence_*.deb "$next"/ringfence_*.deb; do
	[ -f "$x" ] || lab_skip "needs $x; run make check-deb"
done

"$LAB_ROOT/tools/packaging/debian/build" "$LAB/again" >"$LAB/build.log" 2>&1 ||
	lab_fail "second build: $(cat "$LAB/build.log")"
for deb in "$debs"/*.deb; do
	cmp "$deb" "$LAB/again/$(basename "$deb")" || lab_fail "not the same bytes twice"
done
wanted=$(sed -n 's/^Package: //p' "$LAB_ROOT/tools/packaging/debian/control" | sort)
built=$(for deb in "$debs"/*.deb; do dpkg-deb -f "$deb" Package; done | sort)
[ "$wanted" = "$built" ] || lab_fail "built: $built"

command -v lintian >/dev/null || lab_skip "needs lintian; run tools/packaging/bootstrap"
lintian --fail-on error,warning "$debs"/*.deb >"$LAB/lintian" 2>&1 || lab_fail "$(cat "$LAB/lintian")"

# ---- this system, seen through an overlay ----

machine_root
mkdir "$MACHINE"/mnt/{debs,next}
cp "$debs"/*.deb "$MACHINE/mnt/debs/"
cp "$next"/*.deb "$MACHINE/mnt/next/"

said_of() {
	grep -Eq "$1" "$LAB/out" || lab_fail "no '$1' in: $(cat "$LAB/out")"
}

root_files >"$LAB/before"
expect_exit 0 in_root sh -c 'dpkg --force-unsafe-io -i /mnt/debs/*.deb'
expect_exit 0 in_root dpkg --audit
[ -s "$LAB/out" ] && lab_fail "dpkg --audit: $(cat "$LAB/out")"

# What a user does first.
version=$(sed -n 's/^VERSION := //p' "$LAB_ROOT/Makefile")
expect_exit 0 in_root ringfenced --version
said_of "$version"
expect_exit 0 in_root ringfence --help
said_of '^  status '
expect_exit 0 in_root sh -c 'truncate -s 64M /var/tmp/rf-area.img && ringfence format --cluster c --nodes 3 \
	--volume v --profile fast --yes /var/tmp/rf-area.img && ringfence verify /var/tmp/rf-area.img; rm -f /var/tmp/rf-area.img'
expect_exit 0 in_root nbdkit ringfence --dump-plugin
said_of '^name=ringfence'
expect_exit 0 in_root sh -c 'env -i /usr/lib/ocf/resource.d/ringfence/volume meta-data'
expect_exit 0 in_root sh -c 'fence_ringfence -o metadata'
expect_exit 0 in_root dkms status
said_of '^ringfence/'
for page in ringfenced ringfence libringfence fence_ringfence dm-ringfence; do
	expect_exit 0 in_root man -w $page
done

# The library: found by pkg-config, its example compiled and run, which finds no daemon.
expect_exit 0 in_root sh -ec 'cd /usr/share/doc/libringfence-dev/examples
	for how in "" --static; do
		gcc -Wall -Werror -o /tmp/rf-example example.c $(pkg-config --cflags --libs $how libringfence)
	done
	ldd /tmp/rf-example | grep libringfence.so.0'
expect_exit 1 in_root /tmp/rf-example vol0 /run/nobody
said_of '^rf-example: open: .*/run/nobody'
rm "$MACHINE/tmp/rf-example"
expect_exit 0 in_root gcc -std=c11 -Wpedantic -Werror -fsyntax-only -include ringfence/ringfence.h -x c /dev/null

# What bash offers, in a bash of its own that reads what is installed.
expect_exit 0 in_root bash -c '. /usr/share/bash-completion/completions/ringfence &&
	complete -p ringfence && COMP_WORDS=(ringfence hand) COMP_CWORD=1 && _ringfence && echo "${COMPREPLY[*]}"'
said_of '^handover$'

# ---- not upgraded: the new release rejects a configuration that the installed one accepts ----

printf '[cluster]\nname = c\nnode-id = 1\n[volume v]\narea = /dev/mapper/q\n' >"$MACHINE/etc/ringfence/ringfence.conf"
# This script stands in for the daemon of 0.4.0, which accepts a volume without a fence.
mv "$MACHINE/usr/sbin/ringfenced" "$LAB/ringfenced"
printf '#!/bin/sh\n' | install -m 755 /dev/stdin "$MACHINE/usr/sbin/ringfenced"
root_files >"$LAB/installed"
expect_exit 1 in_root sh -c 'dpkg --force-unsafe-io -i /mnt/next/ringfence_*.deb'
said_of 'was not installed, because it rejects the configuration'
said_of '^/etc/ringfence/ringfence.conf:4: volume v: No fence is set. Set fence to '
root_files | diff "$LAB/installed" - >"$LAB/left" || lab_fail "the refused upgrade changed files: $(cat "$LAB/left")"
mv "$LAB/ringfenced" "$MACHINE/usr/sbin/ringfenced"
expect_exit 0 in_root dpkg-query -W -f '${Status} ${Version}' ringfence
said_of "^install ok installed $version\$"
expect_exit 0 in_root dpkg --verify ringfence
! grep -E ' /usr/(s?bin|libexec)/' "$LAB/out" || lab_fail "the refused upgrade replaced a program"

# ---- upgraded: what the administrator wrote stays, and nobody is asked ----

# No release can run a daemon with this partial configuration, so it does not stop the upgrade.
printf '[cluster]\nname = mine\n' >"$MACHINE/etc/ringfence/ringfence.conf"
echo '# mine' >>"$MACHINE/etc/ringfence/hooks.d/50-systemd"
expect_exit 0 in_root sh -c 'dpkg --force-unsafe-io -i /mnt/next/*.deb'
expect_exit 0 in_root dpkg --audit
[ -s "$LAB/out" ] && lab_fail "dpkg --audit: $(cat "$LAB/out")"
expect_exit 0 in_root ringfenced --version
said_of "$(dpkg-deb -f "$next"/ringfence_*.deb Version)"
expect_exit 0 in_root dkms status
! grep -q "$version" "$LAB/out" || lab_fail "dkms keeps the old sources: $(cat "$LAB/out")"
expect "the old library is gone" [ ! -e "$MACHINE"/usr/lib/*/libringfence.so."$version" ]
expect "configuration kept" grep -q mine "$MACHINE/etc/ringfence/ringfence.conf"
expect "hook kept" grep -q mine "$MACHINE/etc/ringfence/hooks.d/50-systemd"
expect "no question" [ -z "$(find "$MACHINE/etc/ringfence" -name '*.dpkg-*')" ]

# Removed, purged.
expect_exit 0 in_root sh -c "dpkg --force-unsafe-io -r $(echo $wanted)"
expect_exit 0 in_root sh -c "dpkg --force-unsafe-io -P $(echo $wanted)"
expect "the administrator's file is left to him" rm "$MACHINE/etc/ringfence/ringfence.conf"
rmdir "$MACHINE/etc/ringfence"
root_files >"$LAB/after"
diff "$LAB/before" "$LAB/after" >"$LAB/left" || lab_fail "left behind: $(cat "$LAB/left")"
say "deb: $(echo $wanted): built twice alike, installed, used, upgraded, purged"
