#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that `ringfence doctor` reports each of more LUNs than it examines at a time, once and with its own result.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array pool

lab_needs jq
lab_begin_pool 1 --lease 5s --in-flight 5s --suspect 2s --isolation 4s
lab_use_array 1
luns=(data lun{2..11})
for lun in "${luns[@]:1}"; do
	lab_add_lun "$lun"
	LAB_DEVICE[1]+=,$LAB/host1/$lun
done
lab_conf 1 >"$LAB/node1.conf"
lab_array refuse 1 lun10 read-keys

# shellcheck disable=SC2086 # The variable holds several words.
unshare --mount ${LAB_ENTER[1]} "$LAB_BIN/ringfence" --json --socket "$(lab_socket 1)" \
	doctor --config "$LAB/node1.conf" >"$LAB/report" 2>"$LAB/errors"
expect "the report is one document" [ "$(jq -s length "$LAB/report")" = 1 ]

list_luns() { # VERDICT
	jq -r --arg verdict "$1" '.checks[] | select(.check == "reservation" and .verdict == $verdict) | .subject' "$LAB/report" |
		sed 's|.*/||' | uniq | xargs
}

expect "only lun10 fails, not: $(list_luns FAIL)" [ "$(list_luns FAIL)" = lun10 ]
expect "the others pass in order, not: $(list_luns PASS)" [ "$(list_luns PASS)" = "${luns[*]:0:9} lun11" ]
