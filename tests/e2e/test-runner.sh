#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that tests/lib/run fails a test that calls an undefined assertion and then exits with 0.
. "$(dirname "$0")/../lib/lab.sh"

# check_script STATUS TEXT: run TEXT as a test, and check the exit status of the runner.
check_script() {
	printf '#!/bin/bash\n%s\nexit 0\n' "$2" >"$LAB/inner.sh"
	chmod +x "$LAB/inner.sh"
	expect_exit "$1" env RF_BUILD="$LAB/build" LC_ALL=C "$LAB_ROOT/tests/lib/run" inner "$LAB/inner.sh"
}

disks_begin
check_script 0 'expect_result() { :; }; expect_result'
check_script 1 'expect_result'
expect_output 'FAIL: .*expect_result'
