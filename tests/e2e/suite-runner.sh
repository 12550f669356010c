#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks tests/lib/run-suites on a small source tree: selections, forms, attempts, reports, time limits, skips and logs.
. "$(dirname "$0")/../lib/lab.sh"

# run_suites STATUS ARGUMENT...: check the exit status of the runner, and set RAN to the suites that have run.
run_suites() {
	: >"$LAB/ran"
	expect_exit "$1" env -u MINUTES -C "$tree" QUICK=1 MAKEFLAGS= RF_BUILD="$tree/build" \
		"$LAB_ROOT/tests/lib/run-suites" "${@:2}"
	RAN=$(sort "$LAB/ran" | xargs)
}

expect_ran() {
	expect "'$1' should have run, and not '$RAN'" [ "$RAN" = "$1" ]
}

disks_begin make python3 git
tree=$LAB/tree
mkdir -p "$tree/tests"
printf '%s check\n\tThis suite is a part of the test.\n' 'unit full - full - 1' 'sim quick - full yes 1' \
	'vm - quick quick - 1' {platform,skips,fails,empty,repeats,hides-failure}' - - - - 1' 'hangs - - - - 0.02' \
	'starves - - - yes 1' >"$tree/tests/suites"
sed 's/^  /\t/' >"$tree/Makefile" <<'END'
unit sim vm platform:
  @echo $@$(QUICK:1=-quick) >>../ran; echo ok $@ >$$RF_RESULTS/any-name; test ! -e ../broken
skips:
  @printf 'ok one\nskip two\n' >$$RF_RESULTS/skips
fails:
  @echo evidence >build/guest.console; false
empty:
  @: >$$RF_RESULTS/empty
repeats:
  @printf 'ok one\nok two (attempt 3)\n' >$$RF_RESULTS/repeats
hides-failure:
  @printf 'ok one\nnot ok two\n' >$$RF_RESULTS/hides-failure
starves:
  @while chrt -p $$$$ | grep -q IDLE; do sleep 0.1; done; echo ok raised >$$RF_RESULTS/starves
hangs:
  @timeout 600 sh -c 'echo $$$$ >../pid; exec sleep 600'
END
git -C "$tree" init -q && git -C "$tree" add .
expect_exit 0 git -C "$tree" -c user.name=test -c user.email=test@example.com -c commit.gpgsign=false commit -m test

say "The table selects the suites and their forms."
run_suites 0 check
expect_ran "sim-quick unit"
run_suites 0 unit starves # A background suite gets the normal priority when the others have ended.
run_suites 0 ci
expect_ran vm-quick
run_suites 0 platform
expect_ran platform
run_suites 0 --quick platform unit
expect_ran "platform-quick unit-quick"
run_suites 1 unit no-such-suite
expect_output '^no-such-suite: No such suite'
expect_ran ""

say "Each release check runs every suite once, and keeps the reports of earlier attempts."
id=$(git -C "$tree" rev-parse --short=12 HEAD)
report=$tree/build/reports/$id
touch "$LAB/broken"
run_suites 1 --report release
expect_ran "sim unit vm-quick"
rm "$LAB/broken"
for attempt in 2 3; do
	run_suites 0 --report release
	expect_ran "sim unit vm-quick"
	expect "the totals are the last line" [ "$(tail -n 1 "$LAB/out")" = "3 passed, 0 failed, 0 skipped" ]
	expect_exit 0 cat "$report-$attempt.txt"
	expect_output "^Commit: $id\$"
	expect_output "^Attempt: $attempt "
	expect_output '^vm +quick +passed +1 +0 +0 +1 +[0-9]+$'
	expect_output '^3 passed, 0 failed, 0 skipped$'
done
expect "the report of the failure remains" grep -qx '3 passed, 3 failed, 0 skipped' "$report-1.txt"
echo >>"$tree/Makefile"
run_suites 0 --report unit
expect "the report names a changed tree" test -s "$report-dirty-1.txt"

say "A repeated test is reported."
run_suites 0 repeats
expect_output '^repeats +full +passed on a retry +2 +0 +0 +3 '
expect_output '^Tests that needed more than one attempt: 1$'
expect_output '^ok two \(attempt 3\)$'

say "A suite fails without a test, and with a failed test despite its exit status."
run_suites 1 empty hides-failure unit
expect_output '^not ok empty ran no test$'
expect_output '^2 passed, 2 failed, 0 skipped$'

run_suites 0 skips
expect_output '^1 passed, 0 failed, 1 skipped$'
run_suites 1 --strict skips
expect_output '^not ok two was skipped$'

run_suites 1 fails hangs vm
expect_output '^not ok hangs exceeded its limit'
expect_output '^1 passed, 2 failed, 0 skipped$'
expect "the process of a late suite still runs" eval "! lab_is_running $(cat "$LAB/pid")"
expect "the logs of a failed suite are kept" grep -q evidence "$tree"/build/suites/fails.failed-*/guest.console

echo 'other short - - - 1 check' >>"$tree/tests/suites"
run_suites 1 unit
expect_output 'The row of other is invalid'
