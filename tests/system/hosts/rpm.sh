#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Checks that `make rpm` packages the same files as `make deb` and that rpmlint reports nothing.
# The packages are installed, upgraded and removed twice: in an empty root to check the files,
# and under a real systemd to check the scriptlets. Dependencies are not checked, because the
# RPM database does not contain this system's packages.
. "$(dirname "$0")/../../lib/lab.sh"
lab_use container
. "$(dirname "$0")/../deb/units.sh"

lab_needs rpm rpmlint
lab_begin 1 --quorum survivors --heartbeat 200ms --suspect 1500ms --isolation 2s --lease 2s
version=$(sed -n 's/^VERSION := //p' "$LAB_ROOT/Makefile")
next=${version%.*}.$((${version##*.} + 1))
mkdir "$LAB/now"
cp "$LAB_BUILD"/rpm/*.rpm "$LAB/now/" || lab_skip "needs packages; run make rpm"
expect_exit 0 rpmlint --strict -r "$LAB_ROOT/tools/packaging/rpm/ringfence.rpmlintrc" "$LAB"/now/*.rpm
expect_exit 0 rpm -qp --requires "$LAB"/now/*."$(uname -m)".rpm
expect_output '^liburing'
! grep sodium "$LAB/out" || lab_fail "A package needs libsodium, which RHEL has only in EPEL."

# The later version is made from the source package, so that is whole.
rpm2cpio "$LAB"/now/*.src.rpm | cpio -i --quiet --to-stdout '*.tar.gz' | tar -C "$LAB" -xz
expect_exit 0 "$LAB/ringfence-$version/tools/packaging/set-version" "$next" "For a test of upgrades."
expect_exit 0 "$LAB/ringfence-$version/tools/packaging/rpm/build" "$LAB/next"
rm "$LAB"/{now,next}/*.src.rpm
mapfile -t packages < <(rpm -qp --qf '%{NAME}\n' "$LAB"/now/*.rpm)

# Of an `ls -l`, without what the two families keep in other places.
file_names() {
	sed '/^d/d; /\/lintian\//d; s/ -> .*//; s,.*/,,' | grep -Evx 'LICENSE|copyright|changelog.gz' | sort
}
for deb in "$LAB_BUILD"/deb/*.deb; do
	name=$(dpkg-deb -f "$deb" Package)
	expect "$name has the same files" diff <(dpkg-deb -c "$deb" | file_names) \
		<(rpm -qlvp "$LAB/now/${name/%-dev/-devel}-$version"-*.rpm | grep -v build-id | file_names)
done

# ---- an empty root ----

empty=$LAB/empty
in_empty() {
	rpm --root "$empty" --dbpath /db "$@" --nodeps --noscripts
}
expect_exit 0 in_empty -i "$LAB"/now/*.rpm
expect_exit 0 in_empty -U "$LAB"/next/*.rpm
expect_exit 0 in_empty -V "${packages[@]}"
expect "nothing of the old version" [ -z "$(find "$empty" -name "*$version*")" ]
expect_exit 0 in_empty -e "${packages[@]}"
left=$(find "$empty" -name db -prune -o \( ! -type d -o -name '*ringfence*' \) -print)
expect "left behind: $left" [ -z "$left" ]

# ---- a host ----

rpm_there() {
	expect_exit 0 in_machine sh -c "cd /mnt/lab && rpm --nodeps $*"
	! grep 'scriptlet failed' "$LAB/out" || lab_fail "$(cat "$LAB/out")"
}
epoch() {
	in_machine ringfence --json leader "$LAB_VOLUME" | jq .epoch
}
dkms_has() {
	[ "$(in_machine dkms status -m ringfence | grep -Eo '^ringfence/[0-9.]+' | sort -u)" = "${1:+ringfence/$1}" ]
}

lab_target
machine_root
MACHINE_DEVICES=("$LAB_AREA")
machine_boot "$LAB_TAG-n1"
# As RPM distributions have it, and one wish of the administrator's.
printf 'enable ringfence-exporter.service\ndisable *\n' |
	in_machine install -D -m 644 /dev/stdin /etc/systemd/system-preset/00-site.preset
rpm_there -i 'now/*.rpm'
expect "the group" in_machine getent group ringfence
expect "presets hold" [ "$(in_machine systemctl is-enabled ringfenced ringfence-{exporter,target} | xargs)" = "disabled enabled disabled" ]
expect "nothing is started" unit_is ringfence-exporter.service inactive
expect "dkms has the module" dkms_has "$version"
machine_configure
expect_exit 0 in_machine systemctl enable --now ringfenced.service
must 20 "it leads" leads_here

# A mistake in the configuration stops an upgrade only if the host has no last valid configuration.
old=$(property ringfenced.service MainPID)
in_machine sh -c 'printf "[health]\ninterval = sometimes\n" >/etc/ringfence/conf.d/health.conf'
rpm_there --reinstall "now/ringfence-$version-*.$(uname -m).rpm"
must 20 "it leads with the last valid configuration" leads_here
expect "the daemon was restarted" [ "$(property ringfenced.service MainPID)" != "$old" ]
old=$(property ringfenced.service MainPID)
expect_exit 0 in_machine rm -r /var/lib/ringfence/config-last-valid
in_machine sh -c "cd /mnt/lab && rpm --nodeps -U next/ringfence-$next-*.rpm" >"$LAB/out" 2>&1 &&
	lab_fail "the upgrade accepted an invalid configuration"
expect "a refused configuration is named" grep -q 'health.conf:2: Invalid interval' "$LAB/out"
expect "the old package stays" [ "$(in_machine rpm -q --qf '%{VERSION}' ringfence)" = "$version" ]
expect "the old program stays" in_machine cmp /usr/sbin/ringfenced "/proc/$old/exe"
expect "and the daemon goes on" [ "$(property ringfenced.service MainPID)" = "$old" ]
in_machine rm /etc/ringfence/conf.d/health.conf
# tests/system/deb/older-release.sh covers the other causes.
in_machine sh -c 'mkdir -p /etc/ringfence/steps && echo "# address start|stop" >/etc/ringfence/steps/address'
for name in ringfence{,-agents,-dkms,-lvm} libringfence0 nbdkit-plugin-ringfence; do
	in_machine sh -c "cd /mnt/lab && rpm --nodeps -U next/$name-$next-*.rpm" >"$LAB/out" 2>&1 &&
		lab_fail "$name accepted the script of an older release"
	expect_output "^$name $next was not installed, because a release before 0.4.0 has generated these files"
	expect "the old $name stays" [ "$(in_machine rpm -q --qf '%{VERSION}' "$name")" = "$version" ]
done
in_machine rm -r /etc/ringfence/steps
rpm_there --reinstall 'now/*.rpm'
expect "dkms still has the module" dkms_has "$version"
must 20 "it leads after the reinstallation" leads_here

in_machine sh -c 'echo "# mine" >>/etc/ringfence/hooks.d/50-systemd'
before=$(epoch)
rpm_there -U 'next/*.rpm'
must 20 "the new version runs" eval "in_machine journalctl -o cat -u ringfenced.service | grep -q 'ringfenced $next '"
must 20 "it leads" leads_here
expect "under the same epoch" [ "$(epoch)" -eq "$before" ]
expect "still enabled" in_machine systemctl -q is-enabled ringfenced.service
expect "hook kept" in_machine grep -q '^# mine' /etc/ringfence/hooks.d/50-systemd
expect "dkms has the new module only" dkms_has "$next"

rpm_there -e "${packages[@]}"
expect "stopped" unit_is ringfenced.service inactive
expect "disabled" [ -z "$(in_machine find /etc/systemd/system -name 'ringfence*')" ]
expect "dkms has none" dkms_has ''
expect "the configuration is left" in_machine [ -s /etc/ringfence/ringfence.conf ]
say "rpm: ${packages[*]}: linted, installed, upgraded, removed"
