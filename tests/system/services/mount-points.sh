#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 300
# A mount point must reject writes while its volume is absent, and must be writable again when it
# leaves its service. tests/e2e/service-storage.sh tests nested mount points.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

lab_conf_more() {
	printf '[cluster]\nhosts = machine1, machine2\n'
}

on_both() {
	local n
	for n in 1 2; do expect_exit 0 on $n sh -ec "$1"; done
}

# rejects N FILE...: succeed if host N can append to none of the files.
rejects() {
	on "$1" sh -c 'for file; do ! true 2>/dev/null >>"$file" || exit; done' - "${@:2}"
}

accepts() {
	expect_exit 0 on "$1" sh -ec 'for file; do true >>"$file"; done' - "${@:2}"
}

await_protection() {
	must 60 "the service is protected" on "$HOST" ringfence status --check
}

move_service() {
	await_protection
	on_leader 'ringfence move app'
	HOST=$OTHER OTHER=$((3 - OTHER))
}

local_files=(/srv/app/new /srv/app/old /srv/app/a/b/new /srv/app/a/b/old /srv/www/new /srv/www/old)

first_setup() {
	on_both "printf '[Service]\nExecStart=sleep infinity\n' >/lib/systemd/system/app.service; systemctl daemon-reload
		mkdir -p /srv/app/a/b /srv/www /srv/other; ln -s /srv/other /srv/www/link
		echo data | tee /srv/app/old /srv/app/a/b/old /srv/www/old"
	on_leader 'ringfence setup service app --unit app --mount /srv/app --bind www:/srv/www --mkfs ext4 --copy \
		--copy-links --check-command "TOKEN=hidden-word true"; grep -x data /srv/app/a/b/old; grep -x data /srv/www/old'
	accepts "$HOST" "${local_files[@]}"
	must 15 "the standby rejects writes" rejects "$OTHER" "${local_files[@]}"
	accepts "$OTHER" /srv/other/new
	move_service
	expect "the previous leader accepts a write" rejects "$OTHER" "${local_files[@]}"
	expect_exit 0 on "$OTHER" rm -r /srv/app/ringfence-outdated/a
}

private_files() {
	local nobody='setpriv --reuid 65534 --regid 65534 --clear-groups'
	on_both "[ \"\$(stat -c %a /etc/ringfence/services/app.conf /var/lib/ringfence/services/app.conf | uniq)\" = 600 ]
		chmod 644 /etc/ringfence/services/app.conf /var/lib/ringfence/services/app.conf
		systemctl restart ringfence-supervisor"
	# shellcheck disable=SC2086 # The variable holds a command.
	must 15 "the files are private again" on "$HOST" $nobody sh -c '! grep -rqs hidden-word /etc /var/lib/ringfence /run'
	# shellcheck disable=SC2086
	expect_exit 77 on "$HOST" $nobody ringfence service list
}

# A leader of release 0.5.0 has no flag below its mounts.
mounted_volume() {
	await_protection
	on_leader 'unshare --mount sh -ec "umount /srv/www /srv/app; chattr -f -R -i /srv/app /srv/www || :"'
	must 30 "the hidden directory is protected" on "$HOST" unshare --mount sh -ec \
		'umount /srv/app; lsattr -d /srv/app/a | grep -q "^....i"'
	accepts "$HOST" "${local_files[@]}"
	on_leader 'systemctl kill --kill-whom main --signal STOP ringfence-supervisor; umount /srv/app'
	expect "an unmount has exposed a writable directory" rejects "$HOST" /srv/app/new /srv/app/a/b/old
	on_leader 'systemctl kill --kill-whom main --signal CONT ringfence-supervisor'
	must 60 "the volume is mounted again" on "$HOST" mountpoint -q /srv/app
}

reboot_without_supervisor() {
	expect_exit 0 on "$OTHER" systemctl disable ringfenced
	host_reboot "$OTHER"
	expect "a reboot has ended the protection" rejects "$OTHER" "${local_files[@]}"
	expect_exit 0 on "$OTHER" systemctl enable --now ringfenced
	hosts_serve_commands "$OTHER" "machine$OTHER"
}

package_script() {
	expect_exit 0 on "$OTHER" sh -ec "mkdir -p /run/package/DEBIAN; cd /run/package/DEBIAN; chmod 755 .
		printf '%s\n' 'Package: app' 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: test' >control
		printf '#!/bin/sh -e\nsleep 6; rm /srv/app/flag || :; touch /srv/app/flag; ! touch /srv/ww\"\"w/new\n' >postinst
		chmod 755 postinst; dpkg-deb --build .. /run/app.deb; dpkg --unpack /run/app.deb; dpkg --configure app"
	must 30 "the protection returns" rejects "$OTHER" /srv/app/flag /srv/app/new
}

manual_change() {
	example "$OTHER" unprotect
	must 30 "the protection returns" rejects "$OTHER" /srv/app/old /srv/app/new
}

# ramfs has no flags.
filesystem_without_flags() {
	await_protection
	on_both 'mkdir /srv/ram; mount -t ramfs ram /srv/ram; mkdir -p /srv/ram/spool/a'
	on_leader 'ringfence service set app bind+=spool:/srv/ram/spool --restart --replace-local'
	accepts "$HOST" /srv/ram/spool/new
	must 30 "the standby has a cover" on "$OTHER" mountpoint -q /srv/ram/spool
	expect "the standby accepts a write" rejects "$OTHER" /srv/ram/spool/new /srv/ram/spool/a/new
	move_service
	expect "the previous leader accepts a write" rejects "$OTHER" /srv/ram/spool/new /srv/ram/spool/a/new
}

dropped_binds() {
	await_protection
	on_leader 'ringfence service set app bind= --restart --drop-mount'
	accepts 1 /srv/www/new /srv/www/old /srv/ram/spool/a/new
	accepts 2 /srv/www/new /srv/www/old /srv/ram/spool/a/new
	expect "the mount point was released too" rejects "$OTHER" /srv/app/new
}

removal() {
	await_protection
	on_leader 'ringfence setup --remove app --restart'
	on_both 'rm -r /srv/app; [ -z "$(ls /var/lib/ringfence/mount-points)" ]'
}

purge() {
	on_leader 'ringfence setup service app --mount /srv/app'
	expect "the standby accepts a write" rejects "$OTHER" /srv/app/new
	expect_exit 0 on "$OTHER" systemctl stop ringfenced ringfence-supervisor
	expect_exit 0 on "$OTHER" sh -c "$(cat "$LAB_ROOT/tools/packaging/debian/ringfence.postrm")" postrm purge
	accepts "$OTHER" /srv/app/new
}

lab_needs chattr dpkg-deb
hosts_begin --heartbeat 200ms --suspect 5s --isolation 8s --lease 8s --in-flight 8s --slot-timeout 8s
for n in 1 2; do hosts_serve_commands $n machine$n; done
for step in first_setup private_files mounted_volume reboot_without_supervisor package_script \
	manual_change filesystem_without_flags dropped_binds removal purge; do
	$step
	say "$SECONDS s: $step"
done
