#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Two idle hosts serve 256 volumes in an area with 128 node IDs, and one of them leads all volumes.
# Each must read less than 2 MiB per heartbeat of one second, including the first pass of its scrub.
# Each host has its own loop device, whose statistics count its reads and its slot writes.
# alone
set -u

LAB_NAME=idle-reads
LAB_FENCE=expiry
LAB_PROFILE=san
LAB_MIB=800
. "$(dirname "$0")/../lib/lab.sh"

VOLUMES=256

lab_conf_more() {
	local i
	for ((i = 1; i < VOLUMES; i++)); do
		printf '\n[volume vol%d]\narea = %s\nfence = expiry\n' $i "$LAB_AREA"
	done
}

leads_all() {
	tool 1 --json status | json_true "[.volumes[] | select(.role == \"active\")] | length == $VOLUMES"
}

# count_io NODE: print the sectors that the node has read, and the number that it has written.
count_io() {
	awk '{ print $3, $7 }' "/sys/class/block/${disk[$1]##*/}/stat"
}

has_written() {
	[ "$(count_io "$1" | cut -d ' ' -f 2)" -ge "$2" ]
}

# reads_less NODE KIB: succeed if the node reads less per heartbeat during the next ten heartbeats.
reads_less() {
	local read written read_after written_after
	read -r read written < <(count_io "$1")
	LAB_POLL_S=0.3 must 60 "node $1 writes its slot" has_written "$1" $((written + 10))
	read -r read_after written_after < <(count_io "$1")
	kib[$1]=$(((read_after - read) / 2 / (written_after - written)))
	[ "${kib[$1]}" -lt "$2" ]
}

more=() disk=() kib=()
for ((i = 1; i < VOLUMES; i++)); do
	more+=(--volume "vol$i")
done
lab_begin 2 --nodes 128 --quorum survivors --reserve whole "${more[@]}"
LAB_DATA=
for i in 1 2; do
	lab_attach_loop "$(losetup --noheadings --output BACK-FILE "$LAB_AREA")"
	disk[i]=$LAB_LOOP
done
LAB_AREA=${disk[1]} lab_node 1
LAB_POLL_S=0.5 must 120 "node 1 leads all volumes" leads_all
LAB_AREA=${disk[2]} lab_node 2
must 60 "node 2 has joined" grep -q ' joined ' "$LAB/node2.log"
must 60 "the leader reads less than 2 MiB per heartbeat" reads_less 1 2048
must 60 "the follower reads less than 1 MiB per heartbeat" reads_less 2 1024
leads_all >/dev/null || lab_fail "node 1 has lost a volume"
say "the leader reads ${kib[1]} KiB per heartbeat, and the follower ${kib[2]} KiB"
