#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Runs the procedures of ringfence-guide(7) on one cluster. Containers have no reservations, so the
# test adds options to `init` and `format`. `make demo-san` runs the same setup on an array.
LAB_NAME='guide'
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/../admin/hosts.sh"

MEMBERS=(a b)

# task NAME: run each line of an example on the host that its prompt names, and answer any question.
task() {
	local prompt command host
	while read -r -u 3 prompt command; do
		case $command in
		*' init '*) command+=" --fence expiry --profile fast --ssh '$SSH'" ;;
		*' join '*) command+=" --ssh '$SSH'" ;;
		*' format '*) command+=' --profile fast' ;;
		*' doctor') command+=" | grep -c 'PASS config'" ;;
		*' --test-failover') command+=' --yes; [ $? = 112 ]' ;; # Lease expiry rejects no write.
		esac
		[[ ! $command =~ ^ringfence\ (init|retire|remove|format|wipe|repair|change) ]] || command+=' --yes'
		for host in "${MEMBERS[@]}"; do
			[[ $prompt = each# || $prompt = "$host#" ]] || continue
			say "$host# $command"
			expect_exit 0 on "$host" sh -c "cd /run; ${command/192.0.2./10.99.0.}"
		done
	done 3<"$LAB/examples/ringfence-guide.7/$1" || lab_fail "the guide has no example $1"
	say "ringfence-guide.7 $1" >>"$LAB/ran"
}

# serves HOST: wait until all members report that the service runs on HOST and has a standby.
serves() {
	local host
	for host in "${MEMBERS[@]}"; do
		wait_until 60 first_line_is "$host" "^data runs on $1\. .* takes over" || lab_fail "$(first_line "$host")"
	done
	expect_exit 0 on "$(first_line a | cut -c 14)" grep -x kept /srv/data/file
}

hosts_begin a b c
"$LAB_ROOT/tests/system/manual/count" --unpack "$LAB/examples" || lab_fail "no examples"
for host in a b c; do
	on $host sh -c "mkdir -p /dev/mapper; ln -s $DATA /dev/mapper/data; ln -s $QUORUM /dev/mapper/quorum"
done
task create
task service
expect_exit 0 on a sh -c 'echo kept >/srv/data/file'
task test
serves a
task patch
expect "the service has not moved" runs_app b
task resume
serves b
task maintenance
MEMBERS=(a b c)
task add
serves b
# Each standby must take over in turn, whatever its rank.
expect_exit 112 on c ringfence doctor --test-failover --yes
cat "$LAB/out"
expect "a standby was not tested" test "$(grep -c '^Failover from b to [ac]: inconclusive' "$LAB/out")" = 2
serves b
task retire
MEMBERS=(a b)
task key
task grow
expect_exit 0 on a ringfence move data --to a
# A slow stop lets b mount the filesystem before a has unmounted it. The final e2fsck must find no damage.
expect_exit 0 on a sh -ec 'mkdir /run/systemd/system/app.service.d
	printf "%s\n" [Service] "ExecStop=sleep 2" >/run/systemd/system/app.service.d/slow.conf
	systemctl daemon-reload; head -c 1M /dev/urandom >/srv/data/cached'
task fence
expect_exit 1 on a dd if=/dev/zero of=/dev/data-map count=1 oflag=direct
expect_output 'No space left on device'
must 30 "b takes over" runs_app b
must 30 "a unmounts the filesystem" on a sh -c '! grep /srv/data /proc/mounts'
expect_exit 0 on a systemctl restart ringfenced
serves b
task why
task repair

for host in a b; do
	host_off $host
done
for host in a b; do
	host_on $host
	on $host sh -c "mkdir -p /dev/mapper; ln -sf $QUORUM /dev/mapper/quorum"
done
task power
serves '[ab]'
task rollback
serves '[ab]'
expect_exit 0 on a sh -c "ringfence --json leader vol0 | jq -e '.epoch > 1000'"

# The area has moved behind the blocks that mkfs writes.
expect_exit 0 on a mkfs.ext4 -q -F -E nodiscard /dev/mapper/quorum
must 60 "a reports the overwritten disk" first_line_is a overwritten
task stop-all
task reformat
serves '[ab]'
task remove
expect_exit 0 debugfs -R 'cat /file' "$LAB_DISKS/data"
expect_output kept
expect_exit 0 e2fsck -fn "$LAB_DISKS/data"
mkdir -p "$LAB_BUILD/manual"
cp "$LAB/ran" "$LAB_BUILD/manual/$LAB_NAME.ran"
