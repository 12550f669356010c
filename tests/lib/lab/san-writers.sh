# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part reads the results of the writers in the SAN lab (tests/vm/san.c). These writers
# ignore the leadership and always write, so only the storage can refuse them. An optional
# VOLUME argument defaults to vol0.

# Maps each node and volume to the number of stale writes that do not count as failures.
declare -gA STALE_BASELINE

# read_writer_status NODE [VOLUME]: print the last report of the writer, which has the form
# "accepted|refused ACCEPTED REFUSED LAST_SEQ STALE LOST JUDGED".
read_writer_status() {
	tail -c 8192 "$(vm_print_log_path "$1" out)" | tr -d '\r' |
		sed -n "s/^write ${2:-vol0} \([a-z]*\( [0-9]*\)\{6\}\)\$/\1/p" | tail -n 1
}

# read_writer_field FIELD NODE [VOLUME]: print one field of that report, or 0 if there is no report.
read_writer_field() {
	local n
	n=$(read_writer_status "$2" "${3:-vol0}" | cut -d' ' -f"$1")
	echo "${n:-0}"
}

# These functions take NODE [VOLUME].
is_writing() { [[ $(read_writer_status "$1" "${2:-vol0}") = accepted* ]]; }
is_refused() { [[ $(read_writer_status "$1" "${2:-vol0}") = refused* ]]; }
count_accepted() { read_writer_field 2 "$@"; }
count_refused() { read_writer_field 3 "$@"; }

# These functions take NODE COUNT [VOLUME], and succeed if the counter exceeds COUNT.
more_accepted() { [ "$(count_accepted "$1" "${3:-vol0}")" -gt "$2" ]; }
more_refused() { [ "$(count_refused "$1" "${3:-vol0}")" -gt "$2" ]; }

# is_still_writing NODE [VOLUME]: succeed if more writes than $before have been accepted.
# shellcheck disable=SC2154 # The caller sets $before.
is_still_writing() { more_accepted "$1" "$before" "${2:-vol0}"; }

# other_of NODE: print the other node.
other_of() { echo $((3 - $1)); }

# find_sole_writer VOLUME: print the node that writes while the other one is refused, if there is one.
find_sole_writer() {
	if is_writing 1 "$1" && is_refused 2 "$1"; then
		echo 1
	elif is_writing 2 "$1" && is_refused 1 "$1"; then
		echo 2
	fi
}

# one_writes [VOLUME]: succeed if exactly one node writes and its daemon has taken a reservation. Set
# leader and other.
one_writes() {
	leader=$(find_sole_writer "${1:-vol0}")
	[ -n "$leader" ] || return 1
	other=$((3 - leader))
	vm_has_output "$leader" "reservation epoch=.*reserved on"
}

# checksum_region VOLUME NODE: print a checksum of the region of the medium that the node writes to.
checksum_region() {
	local file=data
	[ "$1" = vol1 ] && file=plain
	[ "$1" = vol2 ] && file=second
	dd if="$LAB_VM/$file" bs=1M skip="$2" count=1 status=none | cksum
}

# Ignore the stale writes so far. Both nodes can write while the target has no reservation.
reset_stale_counts() {
	local n v
	for n in 1 2; do
		for v in vol0 vol1 vol2; do STALE_BASELINE[$n$v]=$(read_writer_field 5 $n $v); done
	done
}

# clear_stale_baseline NODE: count from zero, because the writers of the node were restarted.
clear_stale_baseline() {
	local v
	for v in vol0 vol1 vol2; do STALE_BASELINE[$1$v]=0; done
}

# count_stale NODE VOLUME: print the number of stale writes that the writer has detected since
# the last reset_stale_counts.
count_stale() {
	local n
	n=$(read_writer_field 5 "$1" "$2")
	echo $((n - ${STALE_BASELINE[$1$2]:-0}))
}

# read_takeover_cost NODE: print "commands= ms= epoch=" for the last takeover by the node's fencer.
read_takeover_cost() {
	vm_read_output "$1" |
		sed -n 's/.*reservation epoch=\([0-9]*\) ms=\([0-9]*\): .*commands=\([0-9]*\).*/commands=\3 ms=\2 epoch=\1/p' | tail -n 1
}
