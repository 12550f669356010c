#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# A quorum disk fails and is replaced by a change. After its repair, a second change takes it back.
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/fixture.sh"

LAB_FENCE=expiry
timings=(--lease 3s --suspect 2s --isolation 4s --in-flight 3s)
lab_begin 2 "${timings[@]}"
LAB_DATA=
truncate -s 16M "$LAB_DISKS/q1"
lab_path 9 q1
disk=("${LAB_PATH_DEV[9]}")
unset 'LAB_PATH_DEV[9]'
for name in q2 q3 q4; do
	lab_disk $name 16
	disk+=("$LAB_DEV")
done
expect_exit 0 rf format --yes --cluster lab --nodes 2 --quorum survivors --volume vol0 --profile fast "${timings[@]}" \
	--reserve whole "${disk[@]:0:3}"
LAB_AREA="${disk[0]}, ${disk[1]}, ${disk[2]}"
lab_nodes 1 2
must 40 "a node leads" lab_find_leader
put "$LAB_LEADER" kept

lab_path_fail 9 read
lab_path_fail 9 write
expect_exit 0 rf change --yes --disks "${disk[3]},${disk[1]},${disk[2]}" "${disk[@]:0:3}"
lab_path_repair 9
expect_exit 0 rf change --yes --disks "${disk[0]},${disk[1]},${disk[2]}" "${disk[3]}" "${disk[@]:1:2}"

expect_exit 0 rf verify "${disk[@]:0:3}"
expect_exit 0 rf history --config "$LAB/node1.conf"
expect_exit 0 rf state get vol0 "--device=${disk[0]}" "--device=${disk[1]}"
expect_output '^kept$'
