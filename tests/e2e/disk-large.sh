#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the reports about large quorum areas fit into 64 MiB, and that `history --last` reads little.
. "$(dirname "$0")/../lib/lab.sh"
lab_use seed

VOLUMES=24 ENTRIES=1024

# The limit of the file size also applies to a file in memory, which uses no address space.
# expect_lines COUNT PATTERN ARGUMENT...
expect_lines() {
	local count
	count=$(set -o pipefail; prlimit "${limit[@]}" --fsize=$((1 << 20)) "$LAB_BIN/ringfence" "${@:3}" | grep -c -- "$2") ||
		lab_fail "ringfence ${*:3} has failed within the limits"
	[ "$count" = "$1" ] || lab_fail "ringfence ${*:3}: $count lines with '$2', not $1"
}

count_read_kib() {
	awk '{ print int($3 / 2) }' "/sys/class/block/${LAB_DEV##*/}/stat"
}

# add_area NAME FORMAT-OPTION...: create a disk with a full history, and add it to the configuration.
add_area() {
	lab_disk "$1" 200
	lab_exclude_udev "$LAB_DEV"
	expect_exit 0 rf format --yes --cluster lab --volume "$1" --reserve whole --profile fast "${@:2}" "$LAB_DEV"
	seed "$LAB_DEV" fill 0 $ENTRIES
	printf '%s\n' "[volume $1]" "area = $LAB_DEV" 'fence = expiry' >>"$LAB/conf"
}

disks_begin jq prlimit
limit=(--as=$((64 << 20)))
# AddressSanitizer reserves terabytes of address space.
[[ $LAB_BUILD != *address* ]] || limit=()
lab_make_key "$LAB/key"
printf '%s\n' '[cluster]' 'name = lab' 'node-id = 1' '[network]' 'interface = lo' '[auth]' "key-file = $LAB/key" >"$LAB/conf"
# shellcheck disable=SC2046 # Each word is an argument.
add_area long --nodes 3 --history $ENTRIES $(seq -f '--volume vol%g' 2 $VOLUMES)
all=$((VOLUMES * ENTRIES))

expect_lines $all ' host[123] ' history "$LAB_DEV"
expect_lines $all '"prev_owner"' history --json "$LAB_DEV"
expect_lines $all '"record": "history"' dump --json --hex "$LAB_DEV"
expect_lines $((2 * all - VOLUMES)) '"goes_on"' timeline --json --last $ENTRIES "$LAB_DEV"
expect_lines $all "x='142.0'" timeline --svg - --last $ENTRIES "$LAB_DEV"
expect_exit 0 prlimit "${limit[@]}" "$LAB_BIN/ringfence" image --to "$LAB_DISKS/image" "$LAB_DEV"
expect "the report is incomplete" [ "$(grep -c '^history [0-9]' "$LAB_DISKS/image.txt")" = $all ]
expect "the streamed image differs" cmp "$LAB_DISKS/image" \
	<(prlimit "${limit[@]}" --fsize=$((1 << 20)) "$LAB_BIN/ringfence" image --to - "$LAB_DEV")

say "The last leader of a volume takes a few records, whatever the size of the history and the number of node IDs."
# shellcheck disable=SC2046
for shape in '' "wide --nodes 128 $(seq -s ' ' -f '--volume wide%g' 2 $VOLUMES)"; do
	# shellcheck disable=SC2086 # The variable holds several words.
	[ -z "$shape" ] || add_area $shape
	before=$(count_read_kib)
	expect_lines $VOLUMES ' host[0-9]* ' history --last 1 "$LAB_DEV"
	kib=$(($(count_read_kib) - before))
	# The slots and mailboxes of 128 node IDs take 1 MiB.
	expect "history --last 1 has read $kib KiB" [ $kib -lt $((1280 + 24 * VOLUMES)) ]
done

say "The document for several areas is not held in memory either."
expect_lines $((all + VOLUMES * 64)) '"record": "history"' dump --json --config "$LAB/conf"
expect_lines $((all + VOLUMES * 64)) '"prev_owner"' history --json --config "$LAB/conf"

say "An area that fails has a row without results."
sed -i "s,= $LAB_DEV\$,= $LAB/missing," "$LAB/conf"
rf --json history --last 1 --config "$LAB/conf" >"$LAB/out" 2>/dev/null && lab_fail "the failure was not reported"
expect "wrong rows: $(cat "$LAB/out")" json_true ".areas | map([.schema, .area_volumes, .exit_status == 0, (.volumes | length)]) ==
	[[1, [\"long\"], true, $VOLUMES], [1, [\"wide\"], false, 0]]" "$LAB/out"
