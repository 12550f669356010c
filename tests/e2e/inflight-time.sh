#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks how the maximum in-flight time of a write below a gate is reported. doctor must name
# each setting that exceeds the grace period and explain how to reduce it. format and tune must
# print the time. A fake sysfs, which only the tool sees, makes the loop device appear as a SCSI
# disk.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=gate
lab_begin 1 --quorum survivors
lab_conf 1 >"$LAB/node1.conf"
silent() {
	! grep -Eq -- "$1" "$LAB/out" || lab_fail "'$1' in: $(cat "$LAB/out")"
}

number=$((16#$(stat -c %t "$LAB_AREA"))):$((16#$(stat -c %T "$LAB_AREA")))
scsi=$LAB/sys/devices/host0/target/0:0:0:0
mkdir -p "$scsi/scsi_disk/0:0:0:0" "$scsi/block/sdx" "$LAB/sys/devices/host0/scsi_host/host0" \
	"$LAB/sys/dev/block"
ln -s ../../../0:0:0:0 "$scsi/block/sdx/device"
ln -s "../../devices/host0/target/0:0:0:0/block/sdx" "$LAB/sys/dev/block/$number"
limits() { # SECONDS RETRIES
	say "$1" >"$scsi/timeout"
	say "$2" >"$scsi/scsi_disk/0:0:0:0/max_retries"
	say "$1" >"$scsi/eh_timeout"
	say off >"$LAB/sys/devices/host0/scsi_host/host0/eh_deadline"
}
as_scsi() {
	# shellcheck disable=SC2016
	unshare --mount sh -c 'mount --bind "$0" /sys && exec "$@"' "$LAB/sys" "$LAB_BIN/ringfence" "$@"
}
limits 30 5
as_scsi --version >"$LAB/out" 2>&1 || lab_skip "no mounts in a namespace of its own here"

as_scsi doctor --config "$LAB/node1.conf" >"$LAB/out" 2>&1
expect_output "^WARN grace +vol0: The kernel may delay a write in the layers below $LAB_AREA for 1200 s, but the grace period .* is 200 ms. .* other nodes delay the failover"
expect_output '^WARN grace +sdx: .*for 180 s \(6 attempts\)'
expect_output 'echo SECONDS > /sys/block/sdx/device/timeout'
as_scsi format --dry-run --force --cluster lab --nodes 1 --volume x "$LAB_AREA" >"$LAB/out" 2>&1
expect_output 'may delay a write for 1200 s on .* the grace period is 2000 ms. Other nodes wait'
as_scsi format --dry-run --force --cluster lab --nodes 1 --volume x --grace 1200000ms "$LAB_AREA" >"$LAB/out" 2>&1
silent 'fence = gate'
expect_exit 0 as_scsi tune --for 1 "$LAB_AREA"
expect_output 'for 1200 s on .* the grace period is 200 ms'

# Without end: that protects nobody.
limits 30 -1
as_scsi doctor --config "$LAB/node1.conf" >"$LAB/out" 2>&1
expect_output '^FAIL grace +vol0: The kernel may delay a write in the layers below .* indefinitely.*This node therefore refuses to become the leader'
expect_output 'echo RETRIES > /sys/class/scsi_disk/0:0:0:0/max_retries'
as_scsi format --dry-run --force --cluster lab --nodes 1 --volume x "$LAB_AREA" >"$LAB/out" 2>&1
expect_output 'fence = gate alone is unsafe on .* is switched off'

# A fence at the storage refuses what comes late.
sed 's/^fence = .*/fence = reservation, gate/' "$LAB/node1.conf" >"$LAB/both.conf"
as_scsi doctor --config "$LAB/both.conf" >"$LAB/out" 2>&1
silent ' grace '

# The loop device as it is: no driver says how long it may take.
"$LAB_BIN/ringfence" doctor --config "$LAB/node1.conf" >"$LAB/out" 2>&1
expect_output '^FAIL grace +vol0: .* has no known I/O timeout. This node therefore refuses to become the leader'
expect_output 'Use fence = target'
sed 's/^fence = .*/&\ngate-flight = warn/' "$LAB/node1.conf" >"$LAB/warn.conf"
"$LAB_BIN/ringfence" doctor --config "$LAB/warn.conf" >"$LAB/out" 2>&1
expect_output '^WARN grace +vol0: .* has no known I/O timeout. A stale write can reach the disk'
say "grace: doctor, format, tune"
