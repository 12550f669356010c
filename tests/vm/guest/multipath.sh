# SPDX-License-Identifier: GPL-2.0-or-later
# shellcheck shell=dash source-path=SCRIPTDIR
# limit: 300
# Tests a daemon that starts on one path of a SCSI LUN, before the multipath map appears.
# /tmp/rf/lun simulates the link in /dev/disk/by-id that udev maintains.
. ./lib.sh
load_module
modprobe -a sd_mod dm-multipath dm-round-robin
modprobe scsi_debug dev_size_mb=32 add_host=2 vpd_use_hostno=0 delay=0
until_true 20000 test -b /dev/sda -a -b /dev/sdb || { not_ok "no LUN with two paths"; exit 1; }
/bin/ip link set lo up
mkdir -p /tmp/rf /run
ringfence keygen /tmp/rf/key >/dev/null 2>&1
ln -s /dev/sda /tmp/rf/lun

rf() { ringfence --socket /tmp/rf/sock "$@"; }
leads() { rf -q is-leader vol0 2>/dev/null; }
leads_in() { leads && rf --json status | grep -q "\"epoch\": $1,"; }
status_has() { rf status | tr -s ' \n' ' ' | grep -q "$1"; }
has_no_fault() { leads && ! rf --json status | grep -q single-path; }
doctor_fails() { rf doctor --config /tmp/rf/conf 2>&1 | grep -q 'FAIL.*multipath'; }
doctor_passes() { ! doctor_fails; }
has_open() { for fd in /proc/"$daemon"/fd/*; do [ "$fd" -ef "$1" ] && return; done; false; }
uses_map() { has_open "$map" && ! has_open /dev/sda; }
check() { # NAME COMMAND...
	local name=$1
	shift
	until_true 20000 "$@" && ok "$name" || { not_ok "$name"; rf status; tail /tmp/rf/log; }
}
start_daemon() { # FENCE
	node_conf vm 1 lo /tmp/rf/key >/tmp/rf/conf <<-END
		[volume vol0]
		device = /tmp/rf/lun
		fence = $1
	END
	[ "$1" != gate ] || echo "gate-flight = warn" >>/tmp/rf/conf
	ringfenced --config /tmp/rf/conf --socket /tmp/rf/sock >/tmp/rf/log 2>&1 &
	daemon=$!
}
# survives_cut NAME EPOCH: the first path is offline for longer than the lease.
survives_cut() {
	echo offline >/sys/block/sda/device/state
	lasts $((8000 / SLOW))
	check "$1" leads_in "$2"
	echo running >/sys/block/sda/device/state
	dmsetup message mpatha 0 reinstate_path /dev/sda
}

ringfence -q format --yes --cluster vm --nodes 1 --volume vol0 --profile fast --lease 5s --in-flight 5s /dev/sda >/dev/null
start_daemon gate
check "a disk without a map is no fault" has_no_fault

echo "0 65536 multipath 0 0 1 1 round-robin 0 2 1 /dev/sda 1 /dev/sdb 1" | dmsetup create -u mpath-test mpatha
dmsetup mknodes mpatha
map=/dev/$(basename "$(dirname "$(dirname "$(grep -l mpatha /sys/block/dm-*/dm/name)")")")
check "the daemon switches to a map that appears later" uses_map
check "status names the map" status_has "Configure /dev/mapper/mpatha instead"
check "doctor reports the path" doctor_fails
check "the leadership continues" leads_in 1

ln -sf "$map" /tmp/rf/lun
check "status reports the gate that is still on the path" status_has "The gate vol0 uses one path"
rf resign vol0 >/dev/null
check "the node leads again" leads_in 2
check "the fault clears with the new gate" has_no_fault
check "doctor agrees" doctor_passes
survives_cut "the gate survives the loss of a path" 2
kill $daemon
wait $daemon

ln -sf /dev/sda /tmp/rf/lun
start_daemon expiry
check "a daemon that starts with a path leads" leads_in 3
check "it uses the map" uses_map
survives_cut "its quorum disk survives the loss of that path" 3
kill $daemon
wait $daemon
