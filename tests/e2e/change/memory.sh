#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Changes, verifies and repairs quorum areas that are twice as large as the memory limit of 64 MiB.
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"

disks_begin jq prlimit

limited() {
	prlimit --data=$((64 << 20)) "$LAB_BIN/ringfence" "$@" "$LAB_AREA"
}

# check_area FORMAT-OPTION...
check_area() {
	lab_disk area 360
	LAB_AREA=$LAB_DEV
	expect_exit 0 rf format --yes --cluster lab --profile fast "$@" "$LAB_AREA"
	expect_exit 0 limited change --json --yes --offline --suspect 400ms
	expect "the area exceeds the limit" [ "$(jq .after.area_bytes < <(sed -n '/^{/,/^}/p' "$LAB/out"))" -gt $((128 << 20)) ]
	expect "the change is complete" area_is '.changes == 1 and .under_way == "none"'
	expect_exit 0 limited verify
	expect_exit 0 limited repair --yes
	lab_detach_loop "$LAB_AREA"
	rm "$LAB_DISKS/area"
}

check_area --nodes 128 --volumes 7 --history 512 --state-bytes 65536 --reserve whole
check_area --nodes 60 --pool pool0
