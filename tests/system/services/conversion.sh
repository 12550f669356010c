#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Release 0.4.0 sets up two services, of which one is stopped. Their conversion is interrupted on
# both hosts. No unit may be restarted or started, and no old script may run.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"
# shellcheck source=tests/e2e/upgrade/mixed.sh
. "$LAB_ROOT/tests/e2e/upgrade/mixed.sh"

units=/etc/systemd/system

hosts_install() {
	[ -d "$LAB_DISKS/release" ] || expect_exit 0 env -i "PATH=$PATH" RF_BOOTSTRAPPED=1 \
		make -s -C "$old" -o all install DESTDIR="$LAB_DISKS/release" PREFIX=/usr
	cp -r "$LAB_DISKS/release"/{etc,usr} "$MACHINE/"
	expect_exit 0 in_machine sh -ec 'systemd-sysusers ringfence.conf; systemd-tmpfiles --create ringfence.conf
		cd /lib/systemd/system
		printf "%s\n" [Service] WorkingDirectory=/srv/app Restart=always "ExecStart=sleep infinity" >app.service
		printf "%s\n" [Service] "ExecStart=sleep infinity" >idle.service
		printf "%s\n" [Service] Type=oneshot "ExecStart=touch /run/dumped" >dump.service
		printf "%s\n" [Timer] OnCalendar=2099-01-01 >dump.timer'
}

set_up_services() {
	expect_exit 0 on "$1" sh -ec "ringfence setup service app --mkfs ext4 --mount /srv/app --mount-options noatime \
			--address 192.0.2.20/24 --unit app --unit dump.timer --unit dump --stop-timeout 20s --failover unit
		ringfence setup service idle --address 192.0.2.21/24 --unit idle"
}

# upgrade N: install this release as a package does, and record each later run of an old script.
upgrade() {
	expect_exit 0 make -s -C "$LAB_ROOT" -o all install B="$LAB_BUILD" DESTDIR="$LAB/installed" PREFIX=/usr
	expect_exit 0 on "$1" sh -ec 'cp -r --remove-destination /mnt/lab/installed/usr /
		sed -i "2i [ \"\${1%-type}\" = rehearse ] || echo \"\$0 \$*\" >>/run/old-scripts" /etc/ringfence/steps/address \
			/etc/ringfence/steps/device /etc/ringfence/steps/filesystem
		rm -f /run/dumped; systemctl daemon-reload; systemctl restart ringfenced'
}

# interrupt_upgrade N FILE: let the conversion fail at the removal of FILE, which becomes a mount point.
interrupt_upgrade() {
	expect_exit 0 on "$1" mount --bind "$2" "$2"
	upgrade "$1"
	must 60 "the conversion fails" on "$1" journalctl --quiet --unit ringfence-supervisor --grep "not converted yet: $2"
}

await_conversion() {
	must 60 "host $1 is converted" on "$1" sh -c '! test -e /etc/ringfence/services/app -o -e /etc/ringfence/services/idle'
	expect_exit 0 on "$1" find /etc/ringfence $units -name 'ringfence-*' -o -name steps -o -name 40-services -o -name '*~'
	expect "the wrong files remain: $(cat "$LAB/out")" [ "$(sort "$LAB/out")" = \
		"$(printf "$units/%s.conf\n" {app.service,dump.service,dump.timer}.d/ringfence-app idle.service.d/ringfence-idle)" ]
	expect_exit 0 on "$1" test ! -e /run/dumped
}

facts() {
	on "$HOST" sh -c 'systemctl show -P InvocationID app; grep " /srv/app " /proc/self/mountinfo; systemctl is-active idle'
}

has_stopped() {
	on "$1" sh -c '! test -e /dev/ringfence/* && ! ip address | grep -q 192.0.2.2[01]/ && ! pgrep -x "nbdfuse|sleep"'
}

build_old
LAB_PLUGIN=$old_plugin hosts_begin --lease 10s --in-flight 10s --suspect 3s --isolation 6s
set_up_services "$OTHER"
set_up_services "$HOST"
on_leader "systemctl start ringfence-app.target ringfence-idle.target; systemctl stop ringfence-idle.target
	echo Nice=1 >>$units/app.service.d/ringfence-app.conf"
must 30 "the service stops" on "$HOST" sh -c '! ip address | grep -q 192.0.2.21/'
before=$(facts)

# ---- the standby loses its power during the conversion ----

interrupt_upgrade "$OTHER" $units/ringfence-app-mount.service
on "$OTHER" systemctl start app 2>/dev/null
expect_exit 3 on "$OTHER" systemctl is-active app
host_off "$OTHER"
host_on "$OTHER"
await_conversion "$OTHER"
expect_exit 3 on "$OTHER" systemctl is-active app idle dump.timer

# ---- the supervisor of the leader is killed during the conversion ----

expect_exit 0 on "$HOST" systemd-run --unit monitor -p StandardOutput=file:/run/addresses ip monitor address
interrupt_upgrade "$HOST" $units/ringfence-app-address.service
on_leader "systemctl daemon-reload; umount $units/ringfence-app-address.service
	systemctl kill --kill-who=main --signal=KILL ringfence-supervisor"
await_conversion "$HOST"
must 60 "the service is protected" status_says "$OTHER" '^app runs on .* Protected'
expect "the services were disturbed: $before before, $(facts) now" [ "$(facts)" = "$before" ]
expect_exit 1 on "$HOST" grep ^Deleted /run/addresses
expect_exit 1 on "$HOST" journalctl --quiet --unit ringfence-supervisor --grep 'previous leadership|Failed to lock'
expect_exit 0 on_client arping -c 1 -w 5 -I br0 192.0.2.20
expect_exit 0 on "$HOST" grep -x Nice=1 /var/lib/ringfence/edited$units/app.service.d/ringfence-app.conf
printf '%s\n' '[service app]' "volume = $LAB_VOLUME" 'mount = /srv/app' 'mount-options = noatime' 'address = 192.0.2.20/24' \
	'unit = app.service' 'job = dump.timer' 'stop-timeout = 20 s' 'failover = unit' >"$LAB/expected"
for n in 1 2; do
	expect_exit 0 on $n diff /mnt/lab/expected /etc/ringfence/services/app.conf
done

# ---- the supervisor stops what the old scripts have started ----

on_leader 'echo unsynced >/srv/app/file'
expect_exit 0 on "$HOST" ringfence --json move app
expect_output '"clean": *true'
must 30 "nothing remains on the old leader" has_stopped "$HOST"
expect_exit 0 on "$HOST" sh -c '! cat /run/old-scripts'
hosts_led
on_leader 'grep -x unsynced /srv/app/file; test ! -e /run/dumped'
must 30 "both services run in the new leadership" on "$HOST" sh -c 'systemctl -q is-active app && systemctl -q is-active idle'
say "conversion: from=$commit, interrupted twice, no restart"
