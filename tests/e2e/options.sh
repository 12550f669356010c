#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that options and environment variables of the tool work as documented.
. "$(dirname "$0")/../lib/lab.sh"

export LAB_FENCE=expiry
lab_begin 1 --quorum survivors --state-bytes 7000

# `wait` outlasts no daemon, one that is killed, and one whose disk comes late.
expect_exit 69 tool 1 wait --not-leader vol0
expect_exit 69 tool 1 wait --any --timeout 200ms vol0
"$LAB_BIN/ringfence" --socket "$(lab_socket 1)" wait --leader --timeout 60 vol0 2>"$LAB/wait" &
waiter=$!
LAB_PIDS+=("$waiter")
must 10 "it says for what it waits" grep -q "Waiting for ringfenced to start" "$LAB/wait"
asked() {
	[ "$(grep -c "is waiting for its quorum disks" "$LAB/wait")" -ge "$1" ]
}
LAB_AREA=$LAB/late lab_node 1
must 10 "it asks the first daemon" asked 1
lab_kill_node 1
lab_node 1
must 10 "it asks the second daemon" asked 2
ln -s "$LAB_AREA" "$LAB/late"
wait $waiter || lab_fail "wait: $(cat "$LAB/wait")"

# The plan of `format` names the very size that `state put` takes.
room=$(jq .state_max_bytes "$LAB/format.json")
expect "room for 7000 bytes, not $room" [ "$room" -ge 7000 ]
truncate -s "$room" "$LAB/state"
expect_exit 0 tool 1 state put --timeout 10 vol0 "$LAB/state"
truncate -s +1 "$LAB/state"
expect_exit 2 tool 1 state put --timeout 10 vol0 "$LAB/state"
lab_disk blank 8
planned() {
	local key=$1
	shift
	make_area --json --dry-run "$@" "$LAB_DEV" 2>"$LAB/out" | jq -c "$key"
}
expect "the default" [ "$(planned .state_max_bytes)" = 5088 ]
expect "the most" [ "$(planned .state_max_bytes --state-bytes 65536)" = 65536 ]
expect_exit 2 make_area --dry-run --state-bytes 65537 "$LAB_DEV"
expect_output "expected 4096 to 65536"
expect "timings" [ "$(planned '[.inflight_ms, .epsilon_ppm]' --in-flight 7s --drift 2%)" = "[7000,20000]" ]

# A value is read as written, or rejected with the cause.
expect "blanks" [ "$(planned '[.inflight_ms, .epsilon_ppm]' --in-flight '7 s' --drift '2 %')" = "[7000,20000]" ]
while read -r option value cause; do
	expect_exit 2 rf change --dry-run --offline "$option" "$value" "$LAB_AREA"
	expect_output "$cause"
done <<'END'
--lease 1,5s decimal point
--lease 1m30s more than one number
--lease 5 unit is missing
--state-bytes 8K without a unit
--state-bytes 65537 expected 4096 to 65536
--history 4294967304 too large
--drift 10.000ppm without separators
--voters 1, no entry empty
--disks a;b;c with commas
END
expect_exit 64 rf change --dry-run --voters 1 --voters 2 "$LAB_AREA"

expect_exit 0 tool 1 state put vol0 /dev/null
expect_exit 0 tool 1 work begin vol0 7 größe
LC_ALL=C.UTF-8 expect_exit 0 tool 1 work list vol0
expect_output größe

expect --kill-after [ "$(tool 1 run --kill-after 3s vol0 -- printenv RINGFENCE_DEADLINE_MS)" = 3000 ]
expect_exit 0 tool 1 run vol0 -- "$LAB_BIN/ringfence" is-leader vol0
RINGFENCE_SOCKET=$LAB/none expect_exit 0 tool 1 is-leader vol0

expect_exit 0 tool 1 -v reload
grep -Ei "no volume|is not configured" "$LAB/out" && lab_fail "reload complains of its own question"

# A name is signed with the key that the daemon would take, or not at all.
expect_exit 78 tool 1 nbd-name --config "$LAB/none" vol0
expect_output "$LAB/none: Failed to read the configuration file"
mkdir -p "$LAB/etc/conf.d"
grep -v ^key-file "$LAB/node1.conf" >"$LAB/etc/conf"
printf '[auth]\nkey-file = "%s"\n' "$LAB/key" >"$LAB/etc/conf.d/key.conf"
printf '[auth]\nkey-file = %s\n' "$LAB/key" >"$LAB/only-key"
for file in etc/conf only-key; do
	expect_exit 0 tool 1 nbd-name --config "$LAB/$file" vol0
	expect_output "^$(tool 1 nbd-name --key-file "$LAB/key" vol0)\$"
done
