# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
# This script runs in the virtual machine of vm.sh. A single host loses its leadership under
# load and regains it. There is one part for each fence, and each part runs the examples of
# ringfence-services(7) exactly as they are written.

# check DESCRIPTION COMMAND...: run one check. The current part stops at the first check that
# fails.
check() {
	if "${@:2}" >/tmp/out 2>&1; then
		echo "ok $part: $1 ($SECONDS s)"
		return
	fi
	echo "not ok $part: $1"
	{ cat /tmp/out; ringfence status; journalctl --no-pager -n 40; } 2>&1 | sed 's/^/    /'
	exit 1
}

soon() {
	local end=$((SECONDS + 90))
	until "$@"; do
		[ $SECONDS -lt $end ] || return 1
		sleep 1
	done
}

not() {
	! "$@"
}

says() {
	ringfence status | grep -Eq -- "$1"
}

disk() {
	truncate -s 320M "/tmp/$part.$1"
	losetup --find --show "/tmp/$part.$1"
}

# area LINE...: a new one, with these lines about its volume.
area() {
	area=$(disk area)
	ringfence -q format --cluster vm --nodes 1 --volume vol0 --yes --reserve whole --heartbeat 300ms --suspect 1s \
		--lease 10s --grace 500ms --hold 1s --isolation 5s --slot-timeout 3s --in-flight 10s "$area" >/dev/null || exit
	printf '%s\n' '[cluster]' 'name = vm' 'node-id = 1' '[network]' 'interface = eth0' '[volume vol0]' \
		"area = $area" "$@" >/etc/ringfence/ringfence.conf
}

lead() {
	rm -f /run/ringfence/*.paused
	check "the daemon starts" systemctl start ringfenced
	check "it leads" soon systemctl -q is-active ringfence-leader@vol0.target
}

resign() {
	ringfence -q pause && ringfence -q resign vol0
}

# Stays in the directory after its writes were refused.
writer() {
	cd "$1" || exit
	while dd if=/dev/zero of=busy bs=4k count=1 conv=fsync status=none; do sleep 1; done
	exec sleep infinity
} 2>/dev/null

# cut_off DIRECTORY...
cut_off() {
	local dir
	for dir; do
		check "$dir is mounted" mountpoint "$dir"
		echo "$part" | dd of="$dir/kept" conv=fsync status=none
		(writer "$dir" &)
	done
	check "the leadership ends" resign
}

cleans_up() {
	check "all is taken down" soon not test -d /dev/ringfence/vol0
	check "nothing is mounted" not grep /srv /proc/mounts
	check "no logical volume is left" not grep -qs LVM- /sys/block/dm-*/dm/uuid
}

# comes_back DIRECTORY...
comes_back() {
	local dir
	ringfence -q resume
	soon test -d /dev/ringfence/vol0
	check "it runs under the next epoch" soon says 'service .*: running'
	for dir; do
		check "$dir has what was synced" grep -x "$part" "$dir/kept"
		check "$dir can be written" dd if=/dev/zero of="$dir/busy" count=1 conv=fsync
	done
}

# lies_on PATTERN: the names of the devices below the larger logical volume.
lies_on() {
	dmsetup deps -o devname data-tables | grep -E "^2 dependencies.*: \($1\) \($1\)"
}

part_target() {
	local disks
	disks=$(disk 1),$(disk 2)
	area "device = $disks" 'fence = target' 'nbd-uri = nbd://127.0.0.1/'
	echo "TARGET='area=$area volume=vol0:$disks'" >/etc/default/ringfence-target
	check "the server starts" systemctl start ringfence-target
	lead
	check "the example for LVM" bash -e /mnt/lab/lvm
	check "on two NBD devices of the kernel" lies_on 'nbd[0-9]+'
	check "no command line has an export name" not grep -qs 'rf1[.]data' /proc/[0-9]*/cmdline
	check "the server restarts" systemctl restart ringfence-target
	check "the filesystem continues" dd if=/dev/zero of=/srv/db/restarted bs=1M count=4 conv=fsync
	check "in the same epoch" eval 'ringfence leader vol0 | grep -q " 1$"'
	cut_off /srv/db /srv/db/log
	cleans_up
	check "no connection is left" soon not grep -qs . /sys/block/nbd*/pid
	comes_back /srv/db /srv/db/log
}

part_gate() {
	local disks
	disks=$(disk 1),$(disk 2)
	insmod /mnt/lab/dm-ringfence.ko
	area "device = $disks" 'fence = gate' 'gate-flight = warn'
	lead
	check "the example for LVM" bash -e /mnt/lab/lvm
	cut_off /srv/db /srv/db/log
	cleans_up
	check "a scan takes the group, round the fence" \
		sh -ec "vgchange --devices $disks --setautoactivation y data; vgchange --devices $disks -aay data"
	check "on the LUNs" lies_on 'loop[0-9]+'
	comes_back /srv/db /srv/db/log
	check "on the gates again" lies_on 'vol0(.2)?'
	vgs --devices /dev/mapper/vol0,/dev/mapper/vol0.2 --binary --noheadings -o autoactivation >/tmp/auto
	check "autoactivation is off" grep -w 0 /tmp/auto
}

# The array lets this host write until another one takes over, and again in its next leadership.
part_reservation() {
	local held
	area 'device = /dev/sda, /dev/sdb' 'fence = reservation'
	lead
	check "the plain example" bash -e /mnt/lab/plain
	truncate -s 1M /srv/files/image
	held=$(losetup --find --show /srv/files/image)
	cut_off /srv/files
	check "status names the mount that hangs" soon says 'service files: .*loop device'
	check "it cannot write" not dd if=/dev/zero of=/srv/files/late count=1 conv=fsync
	losetup --detach "$held"
	cleans_up
	comes_back /srv/files
}

# A process outside the unit reads, as the kernel does in a recovery. The map of Linux 6.1 has no statistics.
outlasts_start_timeout() {
	printf '%s\n' '[Service]' Type=oneshot RemainAfterExit=yes 'ExecStart=sleep 15' >/etc/systemd/system/slow.service
	systemctl daemon-reload
	systemd-run -q -u reader sh -c 'while dd if=/dev/ringfence/vol0/1 of=/dev/null bs=4k count=200 iflag=direct status=none; do sleep 0.2; done'
	check "a slow start with I/O succeeds" ringfence service set files unit+=slow start-timeout=6s check=true --restart
	check "at the first attempt" not journalctl -q -u ringfence-supervisor --grep 'made no progress'
	systemctl stop reader
	check "the unit is removed" ringfence service set files unit-=slow start-timeout= check= --restart
}

# The daemon hangs, so it reports no end. The lease is 10 s, and systemd would end the daemon after 20 s.
# The supervisor is stopped, because it would unmount the filesystem, and the writer would continue on the local disk.
part_expiry() {
	local daemon
	area "device = $(disk 1)" 'fence = expiry'
	lead
	check "the plain example" bash -e /mnt/lab/plain
	outlasts_start_timeout
	echo "$part" | dd of=/srv/files/kept conv=fsync status=none
	daemon=$(systemctl show --property MainPID --value ringfenced)
	systemctl stop ringfence-supervisor
	kill -STOP "$daemon"
	check "the device is cut off when the lease expires" timeout 16 sh -c \
		'while dd if=/dev/zero of=/srv/files/busy count=1 conv=fsync; do sleep 0.5; done'
	check "the filesystem is still mounted" grep /srv/files /proc/mounts
	systemctl start ringfence-supervisor
	cleans_up
	kill -CONT "$daemon"
	comes_back /srv/files
}

zfs_host() {
	modprobe -d /opt/zfs zfs
	printf '%s\n' '[Service]' 'WorkingDirectory=/tank' 'ExecStart=sleep infinity' >/etc/systemd/system/my.service
	area 'device = /dev/sda, /dev/sdb' 'fence = gate' 'gate-flight = warn'
	insmod /mnt/lab/dm-ringfence.ko
	check "the example for every host" bash -e /mnt/lab/zfs-hosts
	lead
}

part_zfs() {
	zfs_host
	check "without a pool it does not start" soon says 'service tank: failed'
	check "the example for the leader" bash -e /mnt/lab/zfs-once
	echo "$part" >/tank/kept
	check "an orderly stop" systemctl stop ringfence-leader@vol0.target
	check "the pool is exported" not zpool list tank
	check "the leadership ends" resign
	comes_back /tank
	check "on both gates" [ "$(zpool status -LP tank | grep -c '/dev/dm-.*ONLINE')" = 2 ]
	check "no boot would import it" not grep -qs tank /etc/zfs/zpool.cache
	check "the last line is synced" sh -c 'echo last | dd of=/tank/kept conv=fsync'
	(writer /tank &)
	resign
	soon false
}

part_zfs_again() {
	zgenhostid -f # another host
	zfs_host
	check "the pool that was not exported is taken" soon says 'service tank: running'
	check "it has what was synced" grep -x last /tank/kept
	check "a scrub finds nothing" sh -ec 'zpool scrub -w tank; zpool status tank | grep "repaired 0B.* with 0 errors"'
}

tidy() {
	local service
	check "an orderly stop" timeout 180 systemctl stop ringfence-leader@vol0.target ringfenced
	for service in /etc/ringfence/services/*.conf; do
		[ ! -e "$service" ] || check "removed" ringfence setup --remove "$(basename "$service" .conf)"
	done
	ringfence -q detach vol0 >/dev/null 2>&1
}

modprobe -a dm-mod dm-flakey loop xfs ext4 veth virtio_scsi sd_mod
ip netns add client
ip link add eth0 up type veth peer name eth0 netns client
ip address add 192.0.2.1/24 dev eth0
printf '%s\n' 'address add 192.0.2.100/24 dev eth0' 'link set eth0 up' 'link set lo up' | ip -n client -batch -
ringfence -q keygen /etc/ringfence/key
[ $# -gt 0 ] || set -- target reservation expiry gate
for part; do
	("part_$part")
	(tidy)
done
echo "rf-vm: end 0"
