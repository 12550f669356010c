#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs `ringfence change --offline` on stored images of quorum areas. State, work items and
# history must be preserved, and the other disk commands must find the changed area. The test
# also moves an area away from the former end of a device that has grown.
# limit: 120
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"

disks_begin xz jq
spares 4

stored() {
	xz -dc "$LAB_ROOT/tests/e2e/change/area-$1.img.xz" >"$LAB_DISKS/$1"
	lab_attach_loop "$LAB_DISKS/$1"
	LAB_AREA=$LAB_LOOP
}

content() {
	rf state get vol0 "${@/#/--device=}" && rf work list vol0 "${@/#/--device=}" && rf history "$1"
}

same_content() {
	local disks
	mapfile -t disks < <(disks_now)
	expect "$1: state, work and history" [ "$(content "${disks[@]}" 2>/dev/null)" = "$before" ]
	verified
}

stored 84ea05c
before=$(content "$LAB_AREA") || lab_fail "the stored area cannot be read"
data=$(tail -c +$((1 + (1 << 20))) "$LAB_AREA" | cksum)
expect_exit 0 change --offline --nodes 5 --lease 2s
same_content "in its head"
[ -z "${STORE:-}" ] || xz -c <"$LAB_AREA" >"$STORE"
expect_exit 0 change --offline --disks "${spare[0]},${spare[1]},${spare[2]}" --state-bytes 20000
dd if=/dev/zero of="${spare[2]}" bs=1M count=2 oflag=direct status=none
expect_exit 0 rf repair --yes --replace "${spare[2]}" "${spare[0]}" "${spare[1]}"
same_content "on three disks"
expect_exit 2 rf slots "$LAB_AREA"
expect_output 'has moved'
expect_exit 107 make_area "$LAB_AREA"
expect_exit 0 change --offline --disks "$LAB_AREA" --state-bytes 4096 --nodes 3 --force # its daemons were killed
same_content "back"
expect "the data are untouched" [ "$(tail -c +$((1 + (1 << 20))) "$LAB_AREA" | cksum)" = "$data" ]

expect_exit 0 rf image --to "$LAB/image" "$LAB_AREA"
expect_exit 0 rf history "$LAB/image"
copy_record /dev/zero 0 "$LAB_AREA" 0
expect_exit 0 change --finish
expect "a lost anchor is written again" area_is '.host != null'
copy_record /dev/zero 0 "$LAB_AREA" 1 # its superblock
copy_record /dev/zero 0 "$LAB_AREA" 8 # its volume
expect_exit 0 rf repair --yes --name 0=vol0 "$LAB_AREA"
expect_exit 0 rf dump --record all "$LAB_AREA"
expect_output 'data_offset_bytes.*1048576'
same_content repaired
expect_exit 0 rf wipe --yes --force "$LAB_AREA"
expect_exit 2 change

stored changed
same_content "as the first release with changes left it"
expect_exit 0 change --offline --nodes 2 --force
expect "the state of a node that is taken away" [ "$(rf -q state get vol0 --device "$LAB_AREA")" = "second state" ]
verified

LAB_AREA=${spare[3]}
expect_exit 0 make_area --reserve end "$LAB_AREA"
expect_exit 107 change --offline --nodes 4
expect_output 'Move the area to other devices'
expect_exit 0 rf wipe --yes "${spare[0]}"
truncate -s 16M "$LAB_DISKS/spare3"
losetup -c "$LAB_AREA"
expect_exit 0 change --offline --disks "${spare[0]}" --cluster-rename other
expect "it is found from the former end" area_is ".disks == [\"${spare[0]}\"] and .cluster == \"other\""
expect_exit 107 change --offline --volume-grow vol0 --force
expect_exit 0 change --offline --volume-grow vol0 --overwrite
verified
