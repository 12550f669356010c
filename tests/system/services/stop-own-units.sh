#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 300
#
# tests/system/services/stop-own-units.sh [STEP...]
#
# Ends the leadership of a volume that has no generated service. The administrator's own units and
# NBD clients use the volume.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/server-options.sh"
. "$(dirname "$0")/../../lib/service-hosts.sh"

BOUND='-p BindsTo=ringfence-leader@vol0.target -p After=ringfence-leader@vol0.target'

# move STATUS: move the volume. The variables HOST and OTHER remain until the step has ended.
move() {
	expect_exit "$1" on "$HOST" ringfence --json move vol0
}

# attach NAME SERVER...: mount a new filesystem at /srv/NAME through nbdfuse, which runs in the unit NAME.
attach() {
	on_leader "mkdir -p /srv/$1; touch /run/$1; rm -f /run/$1.pid
		systemd-run --collect -u $1 ${WRAPPER-} nbdfuse -C 1 -P /run/$1.pid /run/$1 [ ${*:2} ]"
	must 30 "nbdfuse is ready" on "$HOST" test -s "/run/$1.pid"
	on_leader "loop=\$(losetup --find --show /run/$1); mkfs.ext4 -qF \$loop; mount \$loop /srv/$1; losetup --detach \$loop
		sync -f /srv/$1; echo unsynced-$step >/srv/$1/file"
}

attach_volume() {
	attach data ringfence nbd-proxy vol0
}

detach() {
	on_leader "umount /srv/$1; systemctl stop $1 || :; umount --lazy --no-canonicalize /run/$1 || :"
}

is_on_medium() {
	grep -qa "unsynced-$step" "$LAB_DATA"
}

own_client() {
	attach_volume
	move 0
	expect_output '"clean": *true'
	expect "the file is on the medium" is_on_medium
	detach data
}

dead_proxy() {
	attach_volume
	on_leader 'kill -KILL $(pgrep -P $(cat /run/data.pid))'
	move 74
	expect_output 'writeback of .* failed'
	detach data
}

# The client is a program, so it exits before the writeback.
stopped_client() {
	WRAPPER=$BOUND attach_volume
	move 74
	expect_output 'writeback of .* failed'
	detach data
}

# Either client could belong to the volume.
foreign_client() {
	attach_volume
	attach foreign nbdkit --exit-with-parent memory 16M
	on_leader 'systemctl stop foreign'
	move 0
	expect_output '"clean": *false'
	expect_output '/dev/loop[0-9]+ may belong to'
	expect "the file is on the medium" is_on_medium
	detach foreign
	detach data
}

starting_unit() {
	on_leader "systemd-run --no-block -u early $BOUND -p 'ExecStartPre=sh -c \"touch /run/early; exec sleep infinity\"' sleep infinity"
	must 30 "the unit starts" on "$HOST" test -e /run/early
	move 0
	expect_output '"clean": *true'
}

failing_stop() {
	on_leader "systemd-run -u failing $BOUND -p ExecStop=false sleep infinity"
	move 0
	expect_output 'failing.service was not clean .it has failed'
}

killed_scope() {
	on_leader "systemd-run -u launcher systemd-run --scope -u stubborn $BOUND -p TimeoutStopSec=1 \
		env --ignore-signal=TERM sh -c 'touch /run/scope; exec sleep infinity'"
	must 30 "the scope runs" on "$HOST" test -e /run/scope
	move 0
	expect_output 'stubborn.scope was not clean .*killed'
}

thaw() {
	on "$1" sh -c 'mountpoint -q /srv/frozen && fsfreeze --unfreeze /srv/frozen' 2>/dev/null
}

# A write to a frozen filesystem ignores SIGKILL. systemd waits for the timeout once in each of four states.
# The unit "lower" is ordered before the blocked unit, and must still stop while this host leads.
unkillable_unit() {
	lab_on_exit thaw "$HOST"
	on_leader "truncate -s 8M /run/image; mkfs.ext4 -q /run/image; mount -m -o loop /run/image /srv/frozen
		fsfreeze --freeze /srv/frozen
		systemd-run -u lower $BOUND -p 'ExecStop=ringfence is-leader vol0' -p 'ExecStop=touch /run/stopped' sleep infinity
		systemd-run -u blocked $BOUND -p After=lower.service -p Type=exec -p TimeoutStopSec=12 touch /srv/frozen/file"
	must 30 "the unit blocks" on "$HOST" pgrep -x -r D touch
	on "$HOST" ringfence move vol0 >"$LAB/move" 2>&1 &
	must 90 "host $OTHER takes over" on "$OTHER" ringfence is-leader vol0
	on_leader 'systemctl is-active blocked | grep -x deactivating; test -e /run/stopped'
	thaw "$HOST"
	expect_exit 0 wait $!
	expect "the move has printed: $(cat "$LAB/move")" grep -q 'blocked.service was not clean' "$LAB/move"
	must 30 "the filesystem is unmounted" on "$HOST" umount /srv/frozen
}

lab_needs fsfreeze
LAB_MIB=64 hosts_begin --heartbeat 200ms --suspect 3s --isolation 5s --lease 5s --in-flight 5s --slot-timeout 5s
[ $# != 0 ] || set -- own_client dead_proxy stopped_client foreign_client starting_unit failing_stop killed_scope \
	unkillable_unit
for step; do
	must 60 "host $HOST leads" on "$HOST" systemctl -q is-active ringfence-leader@vol0.target
	must 60 "host $OTHER can take over" on "$HOST" ringfence status --check
	$step
	HOST=$OTHER OTHER=$((3 - OTHER))
	say "$SECONDS s: $step"
done
