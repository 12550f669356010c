#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks the timings and the advice of format, tune, timing and doctor on a SAN. A fake sysfs and
# /dev/mapper, which only the tools see, make two loop devices appear as multipath LUNs.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE='reservation, gate'
lab_begin 1 --quorum survivors
lab_disk data 64
LAB_DATA=$LAB_DEV
lab_disk gate 32
gate=$LAB_DEV
conf=$LAB/node1.conf
lab_conf 1 >"$conf"
sys=$LAB/sys

set_attribute() { # PATH VALUE
	mkdir -p "$(dirname "$sys/$1")"
	say "$2" >"$sys/$1"
}
add_block_device() { # NAME DEVICE
	mkdir -p "$sys/dev/block" "$sys/block/$1/slaves"
	ln -s "../../block/$1" "$sys/dev/block/$((16#$(stat -c %t "$2"))):$((16#$(stat -c %T "$2")))"
}
set_connections() { # ATTRIBUTE VALUE
	for n in 1 2; do
		set_attribute "devices/host$n/session$n/connection$n:0/iscsi_connection/connection$n:0/$1" "$2"
	done
}
add_lun() { # NAME DEVICE LUN
	add_block_device "dm-$3" "$2"
	set_attribute "block/dm-$3/dm/name" "$1"
	set_attribute "block/dm-$3/dm/uuid" "mpath-3600140500$3"
	for n in 1 2; do
		local scsi=devices/host$n/session$n/target/$n:0:0:$3 disk=sd$1$n
		set_attribute "devices/host$n/scsi_host/host$n/eh_deadline" off
		set_attribute "devices/host$n/session$n/iscsi_session/session$n/recovery_tmo" 5
		set_attribute "$scsi/timeout" 30
		set_attribute "$scsi/eh_timeout" 10
		set_attribute "$scsi/state" running
		set_attribute "$scsi/block/$disk/dev" "8:$3$n"
		ln -s ../.. "$sys/$scsi/block/$disk/device"
		ln -s "../../../$scsi/block/$disk" "$sys/block/dm-$3/slaves/$disk"
	done
}
on_san() { # PROGRAM ARGUMENT...
	# shellcheck disable=SC2016
	ip netns exec "$LAB_TAG-n1" unshare --mount sh -c \
		'mount --bind "$0/sys" /sys && mount --rbind "$0/dev" /dev && exec "$@"' \
		"$LAB" "$LAB_BIN/$1" --socket "$(lab_socket 1)" "${@:2}"
}
format_lun() {
	on_san ringfence format --yes --config "$conf" --cluster lab --nodes 1 --volume vol0 --force "$@" "$LAB_AREA"
}
run_doctor() {
	on_san ringfence doctor --config "$conf" >"$LAB/out" 2>&1
}
expect_json() {
	json_true "$1" <"$LAB/out" >/dev/null || lab_fail "$1 is false for: $(cat "$LAB/out")"
}
reject_output() {
	! grep -Eq -- "$1" "$LAB/out" || lab_fail "unexpected '$1' in: $(cat "$LAB/out")"
}

add_lun quorum "$LAB_AREA" 1
add_lun data "$LAB_DATA" 2
set_connections recv_tmo 5
set_connections ping_tmo 5
set_connections address 127.0.0.1
mkdir -p "$LAB/dev/mapper"
cp -a "$LAB_AREA" "$LAB_DATA" /dev/null /dev/urandom "$LAB/dev" || lab_skip "cannot create device nodes"
head -c 1 "$LAB/dev/urandom" >/dev/null || lab_skip "the working directory does not allow devices"

# A separate quorum LUN that is formatted without --reserve gets the right advice everywhere.
expect_exit 0 format_lun --profile fast
expect_output 'separate quorum LUN.*--reserve whole'
reject_output 'fence = gate'
run_doctor
expect_output '^FAIL volume .*formatted to hold the data too.*--reserve whole --force'
expect_output '^WARN timing .*A path failover takes up to 15 s .* the lease is 1 s'
reject_output 'accept-identity'

# The advice works. Doctor does not ask for protection that the reservation already provides.
expect_exit 0 format_lun --profile fast --reserve whole
run_doctor
expect_output '^PASS volume '
expect_output '^PASS watchdog .*not needed'
expect_output "^PASS multipath +$LAB_DATA: 2 of 2"
reject_output 'paused and resumed|ringfence grow'

# Doctor reports a lost path, and a gate that is smaller than its LUN.
set_attribute devices/host2/session2/target/2:0:0:2/state transport-offline
add_block_device dm-3 "$gate"
set_attribute block/dm-3/size 65536
cp -a "$gate" "$LAB/dev/mapper/vol0"
run_doctor
expect_output "^WARN multipath +$LAB_DATA: 1 of 2"
expect_output '^WARN size +vol0: .* has 32 MiB, .* 64 MiB'
expect_output 'ringfence grow'

# Without a profile, the timings follow from the settings, and the other commands agree.
expect_exit 0 format_lun --reserve whole --drift 2%
expect_output 'The suspect timeout is .* because this host is'
expect_output 'The lease is 35 s.*recv_tmo 5 s . ping_tmo 5 s . recovery_tmo 5 s'
expect_exit 0 on_san ringfence --json timing --config "$conf"
expect_json '.lease_ms == 35000 and .suspect_ms == 5 * .heartbeat_ms and .epsilon_ppm == 20000'
expect_json '.outages | any(.fault == "path" and .outage_ms == 15000 and (.failover | not))'
expect_json '.outages | any(.fault == "storage" and .outage_ms > 15000 and .outage_ms < 35000 and .failover)'
expect_exit 0 on_san ringfence --json tune --for 200ms --config "$conf"
expect_json '.proposed.lease_ms == 35000 and .proposed.suspect_ms >= .now.suspect_ms and .carried == "multipath"'

# The portal is reached through the heartbeat interface.
set_connections address "$(ip -n "$LAB_TAG-n1" -4 -j address show eth0 | jq -r '.[0].addr_info[0].local')"
expect_exit 0 format_lun --reserve whole --dry-run
expect_output 'The suspect timeout is 5 s, because the heartbeats on eth0 share a link'
expect_output '^The leader loses power.* [0-9]\.[0-9] s$'

# Two VLANs on one bond share a link too.
set_connections address 127.0.0.1
mkdir -p "$sys/class/net/"{eth0,lo}/lower_bond0
expect_exit 0 format_lun --reserve whole --dry-run
expect_output 'share a link'

# The LUN has ALUA, and reports no transition time. The lease of 35 s is then too short.
inquiry=$sys/devices/host1/session1/target/1:0:0:1/inquiry
printf '\0\0\6\2\37\20' >"$inquiry"
cp -a "$LAB_AREA" "$LAB/dev/sdquorum1"
run_doctor
expect_output '^WARN timing .*A controller failover takes up to 75 s .* the lease is 35 s'
expect_exit 0 on_san ringfence --json timing --config "$conf"
expect_json '.outages | any(.fault == "controller" and .outage_ms > 75000 and .failover)'
expect_exit 0 format_lun --reserve whole --dry-run
expect_output 'The lease is 155 s.*ALUA default of 60 s'
expect_output '^A controller of the array fails +no +75.0 s'
rm "$inquiry"

# A disabled timeout is unknown, not zero.
set_connections recv_tmo 0
expect_exit 0 format_lun --reserve whole --dry-run
expect_output 'The lease is 65 s.* is unknown'
say "The timings and the advice follow from the SAN settings."
