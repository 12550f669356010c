#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks which steps of `ringfence change` end when all nodes have switched, and which wait for the
# in-flight time. That time exceeds the limit of the test, so no step here can outlast it.
# See the rules ALL_SWITCHED and OLD_SPACE in ringfence-protocol(7).
# limit: 150
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"

LAB_FENCE=expiry
settings=(--nodes 3 --quorum survivors --lease 4s --suspect 2s --isolation 4s --in-flight 600s)
lab_begin 2 "${settings[@]}"
spares 2

start_nodes() {
	local i
	for i; do
		lab_node "$i"
		must 30 "node $i joins" node_is "$i" true
	done
}

offset_now() {
	rf --json dump --record superblock "$LAB_AREA" | jq '[.. | .area_offset_bytes? | values][0] | tonumber'
}

# expect_wait TEXT OPTION...: the change must print this message, and is then killed.
expect_wait() {
	change_begin "${@:2}"
	must 30 "${*:2}: it waits" grep -q "$1" "$LAB/change.out"
	lab_hold_fault 1
	expect "${*:2}: it still waits" lab_is_running "$CHANGE"
	kill -KILL "$CHANGE"
}

say "a change that releases a disk waits"
start_nodes 1 2
expect_wait 'no write to the former quorum area' --disks "${spare[0]}"
expect "the nodes have completed that change" area_is '.changes == 1 and .under_way == "none"'
lab_stop_node 1
lab_stop_node 2

say "all nodes switch"
LAB_AREA=${spare[1]}
expect_exit 0 make_area --reserve whole --history 512 "${settings[@]}" "$LAB_AREA"
rm "$LAB"/node?.conf
start_nodes 1 2
expect_exit 0 change --history 16
first=$(offset_now)
for i in 1 2; do
	must 10 "node $i does not wait" node_is "$i" '.waiting == null'
done
expect_exit 0 rf maintenance on --for 1m --reason test "$LAB_AREA"
expect_exit 0 rf maintenance off "$LAB_AREA"

say "a further change avoids the former area, although it would fit there"
expect_exit 0 change --history 8
expect "it is beyond both areas" [ "$(offset_now)" -gt "$first" ]

say "a restart does not end the protection of the former areas"
for i in 1 2; do
	lab_stop_node "$i"
	start_nodes "$i"
done
second=$(offset_now)
expect_exit 0 change --history 1024
expect "it is beyond all areas" [ "$(offset_now)" -gt "$second" ]

say "a change that needs the former space waits"
former_space() { dd if="$LAB_AREA" bs=4096 skip=1 count=512 iflag=direct status=none | cksum; }
sum=$(former_space)
expect_wait 'no write to the former quorum area' --history 480
expect "it has not written there" [ "$(former_space)" = "$sum" ]
