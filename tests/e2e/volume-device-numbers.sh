#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the number of a device means the same LUN on each leader (rule DEVICE_NUMBERS), and that `ringfence change`
# adds, replaces and removes LUNs with reservations in one epoch.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array restart

# set_luns NODE NAME...: replace the list in the configuration of a node.
set_luns() {
	local name
	sed -i '/^device = /d' "$LAB/node$1.conf"
	for name in "${@:2}"; do sed -i "/^area = /i device = $LAB/host$1/$name" "$LAB/node$1.conf"; done
}

# change NODE OPTION...: run `ringfence change` on a node, in a private /run.
change() {
	# shellcheck disable=SC2016,SC2086 # The inner shell expands the script, and LAB_ENTER holds several words.
	PATH=$LAB_BIN:$PATH unshare --mount --uts sh -ec 'mount -t tmpfs tmpfs /run; printf solo >/proc/sys/kernel/hostname
		exec "$@"' - ${LAB_ENTER[$1]} ringfence --socket "$(lab_socket "$1")" change --config "$LAB/node$1.conf" "${@:2}"
}

has_fault() {
	lab_status_is "$1" ".volumes[0].trouble // \"\" | test(\"$2\")"
}

expect_luns() {
	expect "node $1 has another list" [ "$(tool "$1" devices vol0 | sed 's|.*/||' | xargs)" = "$2" ]
}

lab_begin 2 --quorum survivors --heartbeat 250ms --suspect 2s --isolation 4s --lease 4s --in-flight 4s --slot-timeout 4s
lab_use_array 1 2
for name in log index spare; do lab_add_lun $name; done
for node in 1 2; do lab_conf $node >"$LAB/node$node.conf"; done
set_luns 1 data log index
set_luns 2 data index log
lab_node 1
must 60 "node 1 leads" lab_is_leader 1
lab_node 2

say "A standby with another order reports it, and stays a standby until its list is corrected."
must 30 "node 2 reports the order" has_fault 2 "Device 2 of this host was device 3 when node 1"
must 30 "the volume is not protected" eval '! tool 1 status --check >/dev/null'
lab_stop_node 1
sleep 5
expect "node 2 has taken over" lab_status_is 2 '.volumes[0].epoch == 1'
set_luns 2 data log index
expect_exit 0 tool 2 reload
must 60 "node 2 leads" lab_is_leader 2

say "The leader does not reload a list without its second device."
set_luns 2 data index
expect_exit 78 tool 2 reload
expect_output "index would become device 2, but programs use it as device 3"
set_luns 2 data log index

say "The command appends, replaces and removes a device while the epoch continues."
printf '[cluster]\nhosts = -, solo\n' >>"$LAB/node2.conf"
sed -i '/^fence = /a accept-untested-array = yes' "$LAB/node2.conf"
luns=$LAB/host2
for name in log spare; do lab_array allow-release $name; done
for _ in first repeated; do
	expect_exit 0 change 2 --device-add "$luns/spare"
	expect_output "as device 4"
done
lab_await_key_reads 2 2
lab_expect_writes 2 spare
lab_expect_fenced 1 spare
expect_exit 0 change 2 --device-remove "$luns/spare" --yes
expect "the removed LUN has a key" lab_has_no_key 2 spare
expect_exit 0 change 2 --device-remove "$luns/log" --device-add "$luns/spare" --yes
expect_luns 2 "data spare index"
expect_exit 107 change 2 --device-remove "$luns/spare" --yes
expect_output "add --renumber"
expect "the epoch has ended" lab_status_is 2 '.volumes[0].epoch == 2'

say "After --renumber, a host with the former numbers does not lead."
lab_stop_node 2
expect_exit 0 change 2 --local --device-remove "$luns/spare" --renumber
lab_node 2
must 30 "node 2 claims an epoch" lab_status_is 2 '.volumes[0].epoch == 3'
expect_luns 2 "data index"
lab_node 1
must 30 "node 1 reports the change" has_fault 1 "Node 2 has renumbered the devices"
