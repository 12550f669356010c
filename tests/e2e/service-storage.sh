#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the device and filesystem steps of a service against the NBD server, without a supervisor.
. "$(dirname "$0")/../lib/lab.sh"
. "$(dirname "$0")/../lib/steps.sh"

lab_needs nbdfuse mkfs.ext4 mkfs.xfs xfs_io sfdisk fsfreeze python3
[ -w /dev/fuse ] || lab_skip "needs /dev/fuse"
LAB_MIB=400 lab_begin 2 --quorum survivors --heartbeat 200ms --suspect 5s --isolation 10s --lease 10s --in-flight 10s --slot-timeout 5s
lab_target
lab_nodes 1 2
must 30 "a leader" lab_find_leader
STEP_KEYS=(mount=/srv/app)
device=/dev/ringfence/vol0/1

host() {
	expect_exit 0 in_host sh -ec "$1"
}

# A connection of the kernel's client would outlive the namespaces. This one cannot load its module.
mkdir "$LAB/bin"
printf '#!/bin/sh\nexit 1\n' | install /dev/stdin "$LAB/bin/modprobe"
printf '#!/bin/sh\necho >>%s/checks\nexec %s "$@"\n' "$LAB" "$(command -v e2fsck)" | install /dev/stdin "$LAB/bin/e2fsck"
[ ! -d /sys/module/nbd ] || ! command -v nbd-client >/dev/null || lab_skip "the step would use the kernel's NBD client"

# refuses_content COMMAND PATTERN
refuses_content() {
	host "wipefs -qaf $device; $1"
	step $EVERYWHERE filesystems-start
	expect_output "$2"
	step $ABSENT filesystems-observe
}

# mounts_with_checks COUNT: mount and unmount, and expect that many runs of e2fsck.
mounts_with_checks() {
	: >"$LAB/checks"
	step $OK filesystems-start
	step $OK filesystems-stop
	expect "e2fsck has not run $1 times" [ "$(wc -l <"$LAB/checks")" = "$1" ]
}

# is_reported COMMAND PATTERN: a stop and a start must repair the fault.
is_reported() {
	host "$1"
	step $BROKEN filesystems-observe
	expect_output "$2"
	step $OK filesystems-stop
	host '! grep /srv/ /proc/self/mountinfo'
	step $OK filesystems-start
	step $WORKING filesystems-observe
}

say "a standby rehearses, and opens nothing"
steps_begin $((3 - LAB_LEADER))
step $OK all-rehearse
host 'touch /srv/app'
step $FAILED all-rehearse
expect_output '/srv/app is not a directory'
host 'rm /srv/app'
step $OK all-prepare mount=2:/srv/app/log
host 'test -d /srv/app; ! test -e /srv/app/log'
step $FAILED devices-start
expect_output 'not the leader'
step $ABSENT devices-observe

say "only a complete ext4 or XFS is mounted"
steps_begin "$LAB_LEADER"
step $OK devices-start
step $OK devices-start
host '[ "$(pgrep -c nbdfuse)" = 1 ]'
refuses_content : 'No filesystem was found'
refuses_content "echo , | sfdisk -q --no-reread $device" 'partition table'
refuses_content "mkswap $device" 'contains swap'
refuses_content "mkfs.ext4 -qL rf-copy-2 $device" 'incomplete.* on node 2'

say "a device that is being repaired causes no move"
host "tune2fs -L data $device"
expect_exit $EVERYWHERE in_host python3 -c 'import os, sys
os.set_inheritable(os.open(sys.argv[1], os.O_EXCL), True)
os.execlp("rf-step", "rf-step", "filesystems-start", "app", "volume=vol0", "mount=/srv/app")' $device
expect_output 'in use by another program'

say "e2fsck runs only if the superblock calls for it"
mounts_with_checks 0
for change in '-E force_fsck' '-c 1' '-c -1 -i 1d -T 20200101'; do
	host "tune2fs $change $device"
	mounts_with_checks 1
done
mounts_with_checks 0

say "a bind mount gets its directory, with the owner of the mount point"
host 'install -d -o 1234 -m 750 /srv/uploads'
STEP_KEYS+=(bind=www/uploads:/srv/uploads)
step $OK filesystems-start
step $OK filesystems-start
host 'echo kept >/srv/uploads/file; [ "$(stat -c %u:%a /srv/app/www/uploads)" = 1234:750 ]; test -s /srv/app/www/uploads/file
	[ "$(grep -c /srv/ /proc/self/mountinfo)" = 2 ]; ln -s /run /srv/app/link'
step $EVERYWHERE filesystems-start bind=link/new:/srv/other
host '! test -e /run/new'
step $BUSY devices-stop

say "a mount point rejects writes after an unmount, also one on the volume"
step $OK filesystems-start bind=www/inner:/srv/app/nested
host 'echo >/srv/app/nested/file; test -e /srv/app/www/inner/file; umount /srv/app/nested; ! touch /srv/app/nested/lost'
step $BROKEN filesystems-observe bind=www/inner:/srv/app/nested
step $OK filesystems-stop
host '! grep /srv/ /proc/self/mountinfo'
host '! touch /srv/app/lost'
host '! touch /srv/uploads/lost'
step $OK filesystems-start
host 'touch /srv/app/nested/file'

say "each fault of a mount is reported"
is_reported 'umount /srv/uploads' '/srv/uploads is not mounted'
is_reported 'mount -o remount,ro /srv/app' 'read-only'
is_reported 'mount -t tmpfs cover /srv/app' 'hidden'
is_reported 'sync -f /srv/app; xfs_io -x -c shutdown /srv/app' 'I/O errors'
step 0 filesystems-full
host '! fallocate -l 1G /srv/app/large'
step 1 filesystems-full
host 'rm /srv/app/large'

say "a stop thaws the filesystem, and kills only its users"
host 'mkdir /srv/apple /srv/app/inner; mount -t tmpfs inner /srv/app/inner; fsfreeze --freeze /srv/app
	cd /srv/apple; setsid -f tail -f /dev/null; cd /srv/app; setsid -f sh -c "echo >blocked; exec sleep 600"
	cd /srv/app/inner; setsid -f sleep 600'
must 10 "the filesystem is unmounted" step_gives $OK filesystems-stop
host 'pgrep tail; ! pgrep -f "^sleep 600"'

say "a stop changes no mount outside the volume, and ends the copies in other namespaces"
host 'mount --make-shared /srv; mkdir /srv/tree; mount -t tmpfs tree /srv/tree; mkdir /srv/tree/leaf
	mount -t tmpfs leaf /srv/tree/leaf; cd /srv/tree/leaf
	setsid -f unshare --mount --propagation slave sh -c "mount --make-rshared /srv; touch /run/sandbox; exec sleep 602"'
must 10 "a namespace follows the mounts" in_host test -e /run/sandbox
# As in a sandbox of systemd 252, no path reaches the copy of the volume in this namespace.
host 'setsid -f unshare --mount --propagation slave sh -c "mount -t tmpfs top /srv; touch /run/hidden; exec sleep 603"'
must 10 "a namespace hides its copy" in_host test -e /run/hidden
for propagation in rshared rslave; do
	step $OK filesystems-start
	host "mkdir -p -m 710 /srv/app/jail; [ \$(stat -c %a /srv/app/jail) = 710 ]; mount --rbind --make-$propagation /srv/tree /srv/app/jail"
	step $OK filesystems-stop
	host 'grep -q " /srv/tree/leaf " /proc/self/mountinfo; grep -q " /srv/tree/leaf " /proc/$(pgrep -fx "sleep 602")/mountinfo'
done
host 'kill $(pgrep -fx "sleep 60[23]"); umount --lazy /srv/tree; mount --make-private /srv'

say "a stop names what it cannot end"
step $OK filesystems-start
host 'truncate -s 1M /srv/app/image; losetup --find --show /srv/app/image >/run/loop'
step $BUSY filesystems-stop
expect_output 'no process uses it'
host 'losetup -d "$(cat /run/loop)"; setsid -f unshare --mount sh -c "touch /run/held; exec sleep 601"'
must 10 "a namespace holds the mount" in_host test -e /run/held
step $BUSY filesystems-stop
expect_output 'still in use in the mount namespace of [0-9]+ \(sleep\)'
step $FAILED filesystems-start
host 'pgrep -f "^sleep 601" >/run/holder; kill $(cat /run/holder)'
# An exiting process leaves its namespace before the kernel has released the filesystem (do_exit() in kernel/exit.c).
must 10 "the process has exited" in_host sh -c '! ps -o stat= -p "$(cat /run/holder)" | grep -qv ^Z'
must 10 "the filesystem is released" step_gives $OK filesystems-stop

say "after a cut, nothing is written, and the journal is replayed"
step $OK filesystems-start
host 'echo synced >/srv/app/file; sync /srv/app/file'
step $OK devices-cut
host '! dd if=/dev/zero of=/srv/app/file count=1 conv=fsync,notrunc'
step $FAILED devices-start
must 10 "the filesystem is unmounted" step_gives $OK filesystems-stop
step $OK devices-stop
step $ABSENT devices-observe
must 10 "the processes have exited" in_host sh -c '! pgrep "nbdfuse|ringfence"'
step $OK devices-start
mounts_with_checks 1
step $OK filesystems-start
host 'grep -qx synced /srv/app/file; grep -qx kept /srv/uploads/file'
step $OK filesystems-stop

say "XFS survives parallel requests, and is unmounted after its shutdown"
host "mkfs.xfs -qf $device"
step $OK filesystems-start
host 'for n in 1 2 3 4 5 6; do dd if=/dev/zero of=/srv/app/$n bs=4k count=300 oflag=direct & done; wait'
step $WORKING devices-observe
is_reported 'cd /srv/app; setsid -f sleep 600; xfs_io -x -c shutdown .' 'I/O errors'
step $OK filesystems-stop

say "lost devices are reported, and those of an earlier leadership are not used"
host "mv $device /dev/link"
step $BROKEN devices-observe
expect_output "$device is missing"
host "mv /dev/link $device"
host 'kill -KILL $(pgrep nbdfuse)'
must 10 "the loss of nbdfuse is reported" step_gives $BROKEN devices-observe
expect_output nbdfuse
step $OK devices-stop
step $OK devices-start
must 30 "a handover" tool "$LAB_LEADER" handover vol0
must 30 "a handover back" tool $((3 - LAB_LEADER)) handover vol0
step $FAILED devices-start
expect_output 'previous devices'
step $OK devices-stop
