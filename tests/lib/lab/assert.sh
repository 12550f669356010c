# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part provides assertions, waits for conditions, and checks the prerequisites of a test.

LAB_POLL_S=0.02     # wait_until checks its condition at this interval, in seconds.
LAB_TIMEOUT_FACTOR= # If this factor is not empty, it replaces RF_LIMIT_FACTOR.
LAB_HANG_S=30       # must waits at least this long, in seconds.
LAB_FAULT_FACTOR=1  # lab_hold_fault multiplies its durations by this factor.

say() {
	printf '%s\n' "$*"
}

# lab_skip REASON: exit because the test cannot run on this machine.
lab_skip() {
	say "$*"
	exit 77
}

# lab_fail REASON: fail the test, and print the last log lines of the daemons and the NBD server.
lab_fail() {
	local i
	say "FAIL: $*"
	for i in "${!LAB_DAEMON[@]}"; do
		say "--- node $i"
		tail -n 12 "$LAB/node$i.log" 2>/dev/null
	done
	[ -f "${LAB-}/target.log" ] && say "--- target" && tail -n 8 "$LAB/target.log"
	exit 1
}

# ---- waiting ----

# wait_until SECONDS COMMAND...: return 0 as soon as COMMAND succeeds, or 1 after the timeout.
# COMMAND runs in this shell, so it can set variables. Its output is discarded.
wait_until() {
	local limit=$1 end
	shift
	end=$((${EPOCHREALTIME//[!0-9]/} + limit * ${LAB_TIMEOUT_FACTOR:-${RF_LIMIT_FACTOR:-1}} * 1000000))
	until "$@" >/dev/null 2>&1; do
		[ "${EPOCHREALTIME//[!0-9]/}" -lt $end ] || return 1
		sleep "$LAB_POLL_S"
	done
	return 0
}

# must SECONDS DESCRIPTION COMMAND...: wait until COMMAND succeeds, which can take SECONDS on an idle
# machine. The limit only detects a hang, so it is never less than LAB_HANG_S. To show that the product
# does not wait for a timer, make that timer longer than this limit.
must() {
	local limit=$(($1 > LAB_HANG_S ? $1 : LAB_HANG_S)) words=$2
	shift 2
	wait_until "$limit" "$@" || lab_fail "not within $limit s: $words"
}

# never SECONDS MESSAGE COMMAND...: fail the test if COMMAND succeeds during that time.
never() {
	local limit=$1 words=$2
	shift 2
	! wait_until "$limit" "$@" || lab_fail "$words"
}

# lab_hold_fault SECONDS: let an injected fault last that long. Do not use it to wait for a result.
lab_hold_fault() {
	if [ "$LAB_FAULT_FACTOR" = 1 ]; then
		sleep "$1"
	else
		sleep "$(awk -v s="$1" -v f="$LAB_FAULT_FACTOR" 'BEGIN { print s * f }')"
	fi
}

# ---- assertions ----

# expect MESSAGE COMMAND...: fail the test unless COMMAND succeeds.
expect() {
	local words=$1
	shift
	"$@" || lab_fail "$words"
}

# expect_exit STATUS COMMAND...: fail the test unless COMMAND exits with STATUS. Save its output in
# $LAB/out.
expect_exit() {
	local code=$1 rc
	shift
	"$@" >"$LAB/out" 2>&1 </dev/null
	rc=$?
	[ $rc -eq "$code" ] || lab_fail "exit $rc, not $code: $* : $(cat "$LAB/out")"
}

# expect_output PATTERN: fail the test unless the output of the last expect_exit matches the extended
# regular expression. Case is ignored.
expect_output() {
	grep -Eqi -- "$1" "$LAB/out" || lab_fail "no '$1' in: $(cat "$LAB/out")"
}

# json_true JQ-ARGUMENT...: run `jq -e`, but fail on empty input, which jq 1.6 treats as success.
json_true() {
	local result
	result=$(jq -e "$@") && [ -n "$result" ] && say "$result"
}

# ---- prerequisites: each function skips the test if its prerequisite is missing ----

lab_require_root() {
	[ "$(id -u)" -eq 0 ] || lab_skip "needs root (namespaces, loop devices)"
}

# lab_require_programs PROGRAM...: require installed programs.
lab_require_programs() {
	local x
	for x in "$@"; do
		command -v "$x" >/dev/null || lab_skip "needs $x; run tools/packaging/bootstrap"
	done
}

# lab_require_built PROGRAM...: require programs of this build.
lab_require_built() {
	local x
	for x in "$@"; do
		[ -x "$LAB_BIN/$x" ] || lab_skip "needs $LAB_BIN/$x; run make tests"
	done
}

# lab_needs [PROGRAM...]: require these programs and everything that a cluster in namespaces uses.
lab_needs() {
	lab_require_root
	lab_require_programs ip losetup nft nbdkit "$@"
	lab_require_built ringfenced ringfence ringfence-fencer rf-writer rf-check
}
