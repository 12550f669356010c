# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part runs and verifies the write workload. A writer (writer.c) fills the volume with
# stamped blocks and logs each result. lab_check compares these logs with the disk
# (write_checker.c).

declare -gA LAB_WRITER # Maps each node to the process ID of its writer.
LAB_BLOCKS=64          # The writers use this number of blocks.

# lab_writer NODE [OPTION...]: start a writer, which writes while its node leads.
lab_writer() {
	local i=$1
	shift
	"$LAB_BIN/rf-writer" --socket "$(lab_socket "$i")" --volume "$LAB_VOLUME" \
		--to "$(lab_print_target_uri)" --key-file "$LAB/key" \
		--log "$LAB/write$i.log" --blocks $LAB_BLOCKS "$@" \
		>>"$LAB/writer$i.log" 2>&1 &
	LAB_WRITER[$i]=$!
	LAB_PIDS+=($!)
}

# lab_writers [OPTION...]: start a writer on each node.
lab_writers() {
	local i
	for ((i = 1; i <= LAB_N; i++)); do
		lab_writer "$i" "$@"
	done
}

lab_stop_writers() {
	local i
	for i in "${!LAB_WRITER[@]}"; do
		lab_stop_process "${LAB_WRITER[$i]}"
	done
	LAB_WRITER=()
}

# lab_start_workload [WRITER-OPTION...]: start a daemon and a writer on each node. Wait until a node
# leads and writes, and set LAB_LEADER.
lab_start_workload() {
	local i
	for ((i = 1; i <= LAB_N; i++)); do
		lab_node "$i"
	done
	lab_writers "$@"
	must 10 "a first leader" lab_find_leader
	must 3 "the leader writes" lab_wrote
}

# ---- progress ----

# Print a mark, which identifies the present moment for lab_gap and lab_wrote_since.
lab_mark() {
	"$LAB_BIN/rf-mark"
}

# lab_gap MARK: print "epoch= node= ms=" for the first write of a newer epoch that was accepted after
# the mark. Fail if there is none.
lab_gap() {
	"$LAB_BIN/rf-gap" --after "$1" "$LAB"/write[0-9]*.log
}

# lab_wrote_since MARK: run lab_gap and store its result in LAB_GAP.
lab_wrote_since() {
	LAB_GAP=$(lab_gap "$1")
}

# Succeed if any write has been accepted.
lab_wrote() {
	"$LAB_BIN/rf-gap" --after 1 "$LAB"/write[0-9]*.log
}

# ---- verification ----

# lab_verify_writes [OPTION...]: succeed if the disk agrees with the logs of the writers. Store the
# report in LAB_COUNTS.
lab_verify_writes() {
	LAB_COUNTS=$("$LAB_BIN/rf-check" --device "$LAB_DATA" --offset "$LAB_OFFSET" \
		--blocks $LAB_BLOCKS "$@" "$LAB"/write[0-9]*.log)
}

# lab_check [OPTION...]: stop the writers, and fail the test if a stale write has landed or an
# acknowledged write is lost.
lab_check() {
	lab_stop_writers
	lab_verify_writes "$@" || lab_fail "stamps and logs: $LAB_COUNTS"
	say "$LAB_COUNTS"
}

# lab_count NAME: print one counter of the last report.
lab_count() {
	sed -n "s/.*\b$1=\([0-9]*\).*/\1/p" <<<"$LAB_COUNTS" | tail -n 1
}
