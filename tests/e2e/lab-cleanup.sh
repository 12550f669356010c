#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the test lab releases its resources and keeps the exit status, whether a test
# passes, fails or is terminated. The lab must run each exit handler once, newest first, and
# keep the logs only after a failure.
. "$(dirname "$0")/../lib/lab.sh"

# run_inner_test REPORT COMMAND: build a lab, write its resources to REPORT, and end with COMMAND.
run_inner_test() {
	REPORT=$1
	lab_begin 1
	lab_target
	mkdir "$LAB_DISKS/outer"
	mount -t tmpfs outer "$LAB_DISKS/outer" || lab_skip "cannot mount here"
	mkdir "$LAB_DISKS/outer/inner"
	mount -t tmpfs inner "$LAB_DISKS/outer/inner"
	LAB_MOUNTS+=("$LAB_DISKS/outer" "$LAB_DISKS/outer/inner")
	say "$LAB $LAB_DISKS $LAB_TAG $LAB_TARGET" >"$REPORT"
	lab_on_exit record_handler "first handler"
	lab_on_exit record_handler "second handler"
	lab_on_exit record_handler "first handler"
	kill -STOP "$LAB_TARGET"
	eval "$2"
}

record_handler() {
	lab_is_running "$LAB_TARGET" && say "$1: $LAB_STATUS" >>"$REPORT"
}

# has_no_line TEXT COMMAND...
has_no_line() {
	! "${@:2}" | grep -F -- "$1"
}

# check_exit STATUS COMMAND kept|removed
check_exit() {
	local workdir disks tag server logs=removed
	expect_exit "$1" env -u LAB_KEEP RF_BUILD="$LAB/build" "$0" "$LAB/report" "$2"
	read -r workdir disks tag server <"$LAB/report"
	expect "$2: wrong handler calls: $(cat "$LAB/report")" \
		[ "$(tail -n +2 "$LAB/report" | paste -sd ,)" = "second handler: $1,first handler: $1" ]
	expect "$2: the NBD server still runs" lab_has_exited "$server"
	expect "$2: a namespace remains" has_no_line "$tag-" ip netns list
	expect "$2: a mount remains" has_no_line "$disks" findmnt -rn
	must 5 "$2: the loop device is detached" has_no_line "$disks" losetup --list
	expect "$2: the backing files remain" [ ! -e "$disks" ]
	[ ! -d "$workdir" ] || logs=kept
	expect "$2: the logs were $logs" [ $logs = "$3" ]
}

if [ $# -gt 0 ]; then
	run_inner_test "$@"
	exit
fi

lab_needs
disks_begin
mkdir "$LAB/build"
ln -s "$LAB_BIN" "$LAB_BUILD/lib" "$LAB/build/"
check_exit 0 true removed
check_exit 1 'lab_fail "on purpose"' kept
check_exit 143 'kill -TERM $$' removed

lab_disk early 1
lab_detach_loop "$LAB_DEV"
expect "a detached loop device is still registered" [ ${#LAB_LOOPS[@]} = 0 ]
say "lab-cleanup: all resources were released after a success, a failure and a signal"
