#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that tests/lib/run and tests/lib/record fail a test that exits with 0 although it has no complete result.
. "$(dirname "$0")/../lib/lab.sh"

# check_script STATUS TEXT: run TEXT as a test, and check the exit status of the runner.
check_script() {
	printf '#!/bin/bash\n%s\nexit 0\n' "$2" >"$LAB/inner.sh"
	chmod +x "$LAB/inner.sh"
	expect_exit "$1" "$LAB_ROOT/tests/lib/run" inner "$LAB/inner.sh"
}

disks_begin
export RF_BUILD=$LAB/build RF_RESULTS=$LAB/results LC_ALL=C
check_script 0 'expect_result() { :; }; expect_result'
check_script 1 'expect_result'
expect_output 'FAIL: .*expect_result'

check_script 0 'printf "%s\n" 1..2 "ok 1 - a" "ok 2 - b"'
expect "each case is counted" [ "$(grep -c '^ok inner/inner:' "$RF_RESULTS/inner")" = 2 ]
check_script 0 'printf "%s\n" 1..2 "ok 1 - a" "not ok 2 # SKIP b"'
expect "a case that cmocka has skipped is reported" grep -qx 'skip inner/inner:b' "$RF_RESULTS/inner"
check_script 1 'printf "%s\n" 1..2 "ok 1 - a"'
expect_output 'printed 1 results, but at least 2'
check_script 1 'printf "%s\n" 1..1 "not ok 1 - a"'
expect_output '^not ok inner/inner'
expect_exit 1 "$LAB_ROOT/tests/lib/run" inner /bin/true
expect_output 'printed 0 results'
expect_exit 1 "$LAB_ROOT/tests/lib/run" inner
expect_output 'No test was named'

# check_record STATUS RESULT COMMAND: check the exit status of tests/lib/record, and the result that it writes.
check_record() {
	expect_exit "$1" "$LAB_ROOT/tests/lib/record" long/test '^seeds=[1-9]' sh -c "$3"
	expect "the result is '$2'" [ "$(cat "$RF_RESULTS/long-test")" = "$2" ]
}

check_record 0 'ok long/test' 'echo seeds=3'
expect_output '^seeds=3$'
check_record 1 'not ok long/test printed no result' 'echo seeds=0'
check_record 3 'not ok long/test exited with 3' 'echo seeds=3; exit 3'

# A script with the mark runs after all others have ended.
printf '#!/bin/bash\n# alone\ntest -e %q\n' "$LAB/ended" >"$LAB/heavy.sh"
printf '#!/bin/bash\nsleep 0.5; touch %q\n' "$LAB/ended" >"$LAB/light.sh"
chmod +x "$LAB"/{heavy,light}.sh
RF_SIDE_BY_SIDE=2 expect_exit 0 "$LAB_ROOT/tests/lib/run" inner "$LAB/heavy.sh" "$LAB/light.sh"
expect_output '^ok inner/heavy'
