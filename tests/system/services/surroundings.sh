#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Checks how `ringfence setup service` deals with what surrounds a unit, a mount point and a LUN: foreign
# mounts, dependent units, timers, owners, partitions, older kernels, and data outside the volume.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

data=(service data --mkfs ext4 --mount /srv/data --unit app)

lab_conf_more() {
	printf '[cluster]\nhosts = machine1, machine2\n'
}

# setup CODE PATTERN ARGUMENT...
setup() {
	expect_exit "$1" on "$HOST" ringfence setup "${@:3}"
	expect "setup ${*:3} says: $(cat "$LAB/out")" grep -q -- "$2" "$LAB/out"
}

each() {
	expect_exit 0 on 1 sh -ec "$1"
	expect_exit 0 on 2 sh -ec "$1"
}

# unit NAME LINE...: write a unit on both hosts.
unit() {
	each "printf '%s\n' $(printf "'%s' " "${@:2}") >/etc/systemd/system/$1; systemctl daemon-reload"
}

# on_lun SCRIPT: erase the LUN, and run a script in which $d is its device.
on_lun() {
	setup 0 . service scratch --mount /srv/scratch --no-start
	on_leader "systemctl start ringfence-vol0-device; d=/dev/ringfence/vol0/1; $1; sync -d \$d"
	setup 0 . --remove scratch
}

# This script zeroes the places at which --mkfs looks for data.
erase='python3 -c "import os, sys
fd = os.open(sys.argv[1], os.O_RDWR)
size = os.lseek(fd, 0, os.SEEK_END)
for at, length in [(0, 2 << 20), (size - (2 << 20), 2 << 20)] + [(size // 32 * i, 1 << 16) for i in range(32)]:
    os.pwrite(fd, bytes(length), at)" $d'

remove() {
	setup 0 . --remove data --restart
	each 'rm -f /etc/systemd/system/*.d/after-ringfence.conf; systemctl daemon-reload'
}

move() {
	must 60 "the service is protected" on "$HOST" ringfence status --check
	expect_exit 0 on "$HOST" ringfence move data
	HOST=$OTHER OTHER=$((3 - HOST))
}

is_not_installed() {
	each 'test ! -e /etc/ringfence/services/data.conf; ! ls /etc/systemd/system/app.service.d/*'
}

# with_fstab_line LINE PATTERN
with_fstab_line() {
	on "$OTHER" sh -c 'cat >/etc/fstab' <<<"$1"
	setup 107 "machine$OTHER: .*/etc/fstab mounts .*$2" "${data[@]}"
	on "$OTHER" rm /etc/fstab
}

foreign_mounts() {
	each 'mkdir -p /srv/data/uploads /var/uploads; ln -s data /srv/link'
	with_fstab_line '/srv/data/uploads /var/uploads none bind,nofail' 'bind = /srv/data/uploads:/var/uploads'
	with_fstab_line '/srv/link/uploads /var/uploads none bind' 'local files'
	with_fstab_line 'UUID=0123 /srv/data/ ext4 noauto 0 0' 'even with noauto'
	with_fstab_line '/dev/ringfence/vol0/1 /mnt/other ext4 noauto 0 0' 'belongs to volume vol0'
	with_fstab_line 'tmpfs /srv/data/tmp tmpfs defaults' 'hide the other'
	expect_exit 0 on "$OTHER" mount --bind /srv/data/uploads /var/uploads
	setup 107 '/var/uploads is a bind mount of /srv/data/uploads' "${data[@]}" --replace-local
	expect_exit 0 on "$OTHER" umount /var/uploads
	each 'rmdir /srv/data/uploads'
	is_not_installed
}

unsuitable_lun() {
	setup 78 'blank. Add --mkfs' service data --mount /srv/data --unit app
	on_lun 'echo 2048,,L | sfdisk -q --no-reread --no-tell-kernel $d'
	setup 107 'contains a partition table' service data --mount /srv/data --unit app
	setup 107 'contains a partition table' "${data[@]}"
	is_not_installed
	on_lun "sfdisk -d \$d | grep start=; $erase"
}

detached_unit() {
	unit stack.service [Service] Type=oneshot RemainAfterExit=yes 'ExecStart=systemd-run sleep 1'
	setup 64 'Nothing would show .* --check-port' service web --unit stack
	setup 0 'only the start of stack.service' service web --unit stack --check-port 80 --check
	setup 0 'would change' service web --unit stack --check-command none --check
	on_leader 'printf "[service web]\nvolume = vol0\nunit = stack\n" >/run/web.conf'
	expect_exit 64 on "$HOST" ringfence service apply /run/web.conf --check
	expect_exit 0 on "$HOST" ringfence service apply /run/web.conf --check --force
	setup 0 'the main process of app.service' "${data[@]}" --check
}

# Only the standby has the directory, with the owner and the mode that the service needs.
owner_and_older_kernel() {
	each 'useradd -r -u 432 -U app; rm -df /srv/data'
	unit app.service [Service] User=app 'ExecStartPre=touch /srv/data/lock' 'ExecStart=sleep infinity'
	expect_exit 0 on "$OTHER" sh -ec 'install -d -o app -g app -m 2750 /srv/data
		echo 5.4.0-old >/run/osrelease; mount --bind /run/osrelease /proc/sys/kernel/osrelease'
	on_lun 'mkfs.xfs -q -m bigtime=1 $d'
	setup 107 'feature bigtime, which a host with Linux 5.4 cannot use' service data --mount /srv/data --unit app
	on_lun "$erase"
	setup 0 'features of Linux 5.4' service data --mkfs xfs --mount /srv/data --mount-options nouuid --unit app
	expect_exit 0 on "$HOST" xfs_info /srv/data
	expect_output 'bigtime=0 inobtcount=0'
	expect "the root has another owner" [ "$(on "$HOST" stat -c '%U:%G %a' /srv/data)" = 'app:app 2750' ]
	expect_exit 0 on "$OTHER" umount /proc/sys/kernel/osrelease
	remove
	each 'rm -df /srv/data'
	on_lun "$erase"
	setup 0 'owner app:app' "${data[@]}"
	remove
	on_lun "$erase"
}

# The program has its database elsewhere, as if its package had changed the default.
data_elsewhere() {
	unit app.service [Service] 'ExecStart=sh -c "exec sleep infinity 3<>/var/lib/app.db"'
	on_leader 'mkdir -p /srv/data; touch /srv/data/old; systemctl start app'
	setup 107 'writes to /var/lib/app.db, and no process uses /srv/data' "${data[@]}" --copy
	on_leader 'rm /srv/data/old; systemctl is-active app; systemctl stop app'
	setup 107 'writes to /var/lib/app.db, which does not move' "${data[@]}"
	remove
	unit app.service [Service] 'ExecStart=sleep infinity'
	setup 0 'Warning: /srv/data is empty' "${data[@]}"
	remove
}

runs_only_on_leader() {
	must 30 "the units run on the leader" on "$HOST" sh -c 'for u in app web backup.timer; do systemctl is-active $u || exit; done'
	expect_exit 3 on "$OTHER" systemctl is-active app web backup.timer dump.timer
	expect_exit 0 on "$HOST" grep order /var/uploads/file /srv/data/uploads/file
	each 'test ! -e /run/job-has-run'
}

# Like rpc-svcgssd.service, the helper belongs to the unit, and precedes a target that precedes the daemon.
early_units() {
	local early=([Unit] DefaultDependencies=no Before=client.target)
	unit client.target [Unit] Before=remote-fs-pre.target
	unit helper.service "${early[@]}" PartOf=server.service [Service] 'ExecStart=sleep infinity'
	unit listed.service "${early[@]}" [Service] 'ExecStart=sleep infinity'
	unit server.service [Unit] 'Wants=helper.service client.target' [Service] 'ExecStart=sleep infinity'
	setup 0 'runs there' service data --mount /srv/data --unit server --unit listed
	each 'systemctl show -P After server | grep ringfenced-services.target
		test -e /etc/systemd/system/listed.service.d/ringfence-data.conf
		! systemctl show -P After helper listed | grep ringfenced-services.target'
	remove
}

dependent_units() {
	local enable=([Install] WantedBy=multi-user.target) timer=([Timer] OnCalendar=2100-01-01 [Install] WantedBy=timers.target)
	unit web.service [Unit] Requires=app.service After=app.service [Service] 'ExecStart=sleep infinity' "${enable[@]}"
	unit backup.service [Unit] RequiresMountsFor=/srv/data/files [Service] Type=oneshot 'ExecStart=touch /run/job-has-run'
	unit dump.service [Service] Type=oneshot 'ExecStart=touch /run/job-has-run'
	unit index.service [Service] Type=oneshot 'ExecStart=ls /srv/data'
	unit backup.timer "${timer[@]}"
	unit dump.timer "${timer[@]}"
	unit index.timer "${timer[@]}"
	each 'systemctl enable --now web index.timer'
	expect_exit 0 on "$OTHER" systemctl enable --now backup.timer
	on_leader 'mkdir -p /var/uploads /srv/data; echo order >/var/uploads/file; echo main >/srv/data/file'
	setup 0 'web.service requires app.service, so' "${data[@]}" --bind uploads:/var/uploads --copy --unit dump.timer --unit dump
	expect_output "On machine$OTHER, backup.timer belongs to the service"
	expect_output 'index.service names /srv/data, but does not move'
	expect_exit 0 on "$OTHER" grep -x 'job = dump.timer' /etc/ringfence/services/data.conf
	expect_exit 1 on "$OTHER" grep dump.service /etc/ringfence/services/data.conf
	runs_only_on_leader
	move
	runs_only_on_leader
	setup 0 '"changed": *false' "${data[@]}" --bind uploads:/var/uploads --copy --unit dump.timer --unit dump --json
}

later_changes() {
	on_leader 'mkdir /var/more; touch /var/more/file'
	setup 107 'cp -a /var/more /srv/data/more' service data --bind uploads:/var/uploads --bind more:/var/more --restart
	on_leader 'cp -a /var/more /srv/data/more'
	setup 0 'runs there' service data --bind uploads:/var/uploads --bind more:/var/more --restart
	on_leader 'test /var/more/file -ef /srv/data/more/file'
	on "$OTHER" sh -c 'echo "LABEL=data /srv/data ext4 noauto" >/etc/fstab'
	must 30 "the status names the line" status_says "$OTHER" 'fstab mounts LABEL=data'
	must 30 "the leader knows" status_says "$HOST" 'NOT protected'
	expect "doctor does not name the line" grep -q 'fstab mounts' <(on "$OTHER" ringfence doctor)
	on "$OTHER" rm /etc/fstab
	must 30 "the service is protected again" on "$HOST" ringfence status --check
}

# The host that lacks the file takes the other options from the host that has it.
missed_setup() {
	expect_exit 0 on "$OTHER" ringfence setup --remove data --local
	expect_exit 0 on "$OTHER" ringfence setup service data --set restarts=1
	each 'grep -x "bind = /srv/data/more:/var/more" /etc/ringfence/services/data.conf
		grep -x "restarts = 1" /etc/ringfence/services/data.conf'
}

lab_needs mkfs.xfs sfdisk
LAB_MIB=320 hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
for n in 1 2; do
	hosts_serve_commands $n machine$n
done
unit app.service [Service] 'ExecStart=sleep infinity'
for step in foreign_mounts unsuitable_lun detached_unit owner_and_older_kernel data_elsewhere early_units dependent_units \
	later_changes missed_setup; do
	$step
	say "$SECONDS s: $step"
done
