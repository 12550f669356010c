#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that volumes remain independent although they share memory. There are enough volumes for
# the daemon to fork the fencers from one process, and for reads to wait for a buffer. While one
# data device hangs and one fencer is suspended, all other volumes must move to another node.
LAB_FENCE=expiry
LAB_MIB=64
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart

volumes=40
hung=0 # This is the index of the path to the data device of vol1 on node 1.

lab_conf_more() {
	local i device
	printf '[restart]\nafter-crash = yes\nwithin = 20s\n'
	for ((i = 1; i < volumes; i++)); do
		device=$LAB_DISKS/vol$i
		[ "$1.$i" != 1.1 ] || device=${LAB_PATH_DEV[$hung]}
		printf '[volume vol%d]\narea = %s\nfence = expiry\ndevice = %s\n' $i "$LAB_AREA" "$device"
	done
}

# has_roles NODE ROLE COUNT: succeed if the node has the role for exactly COUNT volumes.
has_roles() {
	tool "$1" --json status | json_true "[.volumes[] | select(.role == \"$2\")] | length == $3" >/dev/null
}

hears_peer() {
	tool 1 --json nodes | json_true 'any(.nodes[]; .rtt_us > 0)' >/dev/null
}

list_fencers() {
	ip netns pids "$LAB_TAG-n1" | xargs ps -o pid=,comm= | awk '$2 == "ringfence-fence" { print $1 }'
}

# Print the number of distinct stack addresses. Forked processes all have the same address.
count_address_layouts() {
	local pid
	for pid in $(list_fencers); do
		cut -d ' ' -f 28 "/proc/$pid/stat"
	done | sort -u | wc -l
}

options=(--nodes 32 --voters 1 --heartbeat 500ms --suspect 30s --lease 30s --in-flight 30s --isolation 60s)
for ((i = 1; i < volumes; i++)); do
	options+=(--volume "vol$i")
done
lab_begin 2 "${options[@]}"
for ((i = 1; i < volumes; i++)); do
	truncate -s 1M "$LAB_DISKS/vol$i"
done
lab_path $hung vol1
lab_node 1
must 60 "node 1 leads all volumes" has_roles 1 active $volumes
lab_node 2
must 60 "node 2 follows" has_roles 2 follower $volumes

expect "each volume has a fencer that is a child of the daemon" \
	[ "$(pgrep -c -P "${LAB_DAEMON[1]}" -x ringfence-fence)" = $volumes ]
expect "the fencers were forked from one process" [ "$(count_address_layouts)" = 1 ]
suspended=$(pgrep -P "${LAB_DAEMON[1]}" -f "ringfence-fencer none .*cache=$LAB_DISKS/vol2( |\$)") ||
	lab_fail "no fencer shows the command line of vol2"

fencers=$(list_fencers)
restart_daemon USR2 1
must 30 "node 1 still leads all volumes" has_roles 1 active $volumes
must 30 "the new daemon has received a heartbeat of the handover target" hears_peer
expect "the new daemon uses the same fencers" [ "$(list_fencers)" = "$fencers" ]

# The open descriptor keeps a dirty page in the cache, so the writeback of vol1 must hang.
exec {device}>"${LAB_PATH_DEV[$hung]}"
lab_path_stall $hung
dd if=/dev/zero bs=64k count=1 status=none >&"$device"
LAB_PIDS+=("$suspended")
kill -STOP "$suspended"
for i in 1 2; do
	tool 1 handover "vol$i" --to 2 >/dev/null 2>&1 &
	LAB_PIDS+=($!)
done
must 30 "vol1 waits for its writeback" lab_has_logged 1 ' stopping volume=vol1 '
must 30 "vol2 waits for its fencer" has_roles 1 closing 1
for i in 0 $(seq 3 $((volumes - 1))); do
	expect_exit 0 tool 1 handover "vol$i" --to 2
done
must 30 "the other volumes have moved" has_roles 2 active $((volumes - 2))
expect "vol1 and vol2 are still waiting" has_roles 1 follower $((volumes - 2))

lab_path_resume $hung
kill -CONT "$suspended"
exec {device}>&-
must 60 "node 1 releases vol1 and vol2" has_roles 1 follower $volumes
