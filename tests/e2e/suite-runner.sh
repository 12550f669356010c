#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks tests/lib/run-suites on a small source tree: stored results, time limits, skips and logs.
. "$(dirname "$0")/../lib/lab.sh"

# run_suites STATUS ARGUMENT...: check the exit status of the runner, and set RAN to the suites that have run.
run_suites() {
	: >"$LAB/ran"
	expect_exit "$1" env -u MINUTES -C "$tree" MAKEFLAGS="${flags-}" RF_BUILD="$tree/${build-build}" \
		XDG_CACHE_HOME="$LAB/${cache-cache}" RESULTS_FILE="${results-}" "$LAB_ROOT/tests/lib/run-suites" "${@:2}"
	RAN=$(sort "$LAB/ran" | xargs)
}

# expect_repeated FILE SUITES: append a line to FILE, and check which suites run again.
expect_repeated() {
	echo "${3-more}" >>"$LAB/tree/$1"
	run_suites 0 --resume check-release
	expect "a change of $1 repeats '$2', and not '$RAN'" [ "$RAN" = "$2" ]
}

disks_begin make python3
tree=$LAB/tree
mkdir -p "$LAB"/tree/{daemon,man,tests/{vm,sim,lib}}
printf '%s\n\tThis suite is a part of the test.\n' 'vm long - 1 - vm' 'sim system idle 1 - sim' 'manual check - 1 - pages' \
	'quick system idle,subset 1 - vm' 'skips none - 1 - vm' 'fails none - 1 - vm' 'hangs none - 0.02 - vm' \
	'lint none - 1 - all' >"$LAB/tree/tests/suites"
sed 's/^ */\t/;s/^\t\([a-z ]*:$\)/\1/' >"$LAB/tree/Makefile" <<END
vm sim manual quick:
  @echo \$@ >>../ran
lint:
  @echo \$@ >>../ran; printf 'ok one\\nok two\\n' >build/results/lint; test ! -e ../broken
skips:
  @printf 'ok one\\nskip two\\n' >build/results/other-name
fails:
  @echo evidence >build/guest.console; false
hangs:
  @timeout 600 sh -c 'echo \$\$\$\$ >../pid; exec sleep 600'
END

run_suites 0 --resume check-release
expect "a release omits subsets, but ran '$RAN'" [ "$RAN" = "manual sim vm" ]
expect_output '^3 passed, 0 failed, 0 skipped$'
run_suites 0 --resume check-release
expect "an unchanged tree repeats '$RAN'" [ -z "$RAN" ]
expect_output '^vm  *passed earlier'
cp -a "$tree" "$LAB/clone" && rm -r "$LAB/clone/build"
tree=$LAB/clone run_suites 0 --resume check-release
expect "another checkout of the same files repeats '$RAN'" [ -z "$RAN" ]
expect_output '^3 passed, 0 failed, 0 skipped$'
build=build/clang run_suites 0 --resume check-release
expect "another variant runs every suite, and not '$RAN'" [ "$RAN" = "manual sim vm" ]
flags=" -- SEEDS=1" run_suites 0 --resume vm
expect "a variable of make repeats the suite" [ "$RAN" = vm ]
expect_repeated man/page.md manual
expect_repeated man/page.md "manual sim vm" $'<!-- example: test tests/vm/x -->\n```sh\ntrue\n```'
expect_repeated tests/vm/script vm
expect_repeated tests/lib/library "manual sim vm"
expect_repeated daemon/main.c "manual sim vm"
run_suites 0 check-system
expect "other entry points ignore stored results" [ "$RAN" = "quick sim" ]

say "A file in the tree carries the results to a machine with an empty cache."
results=tests/results flags=" -- RESULTS_FILE=tests/results" run_suites 0 --resume lint vm
expect "a new file has no results, but only '$RAN' ran" [ "$RAN" = "lint vm" ]
cp -a "$tree" "$LAB/moved"
tree=$LAB/moved cache=empty results=tests/results run_suites 0 --resume lint vm sim
expect "the other machine runs the remaining suite, and not '$RAN'" [ "$RAN" = sim ]
expect_output '^4 passed, 0 failed, 0 skipped$'
tree=$LAB/moved cache=empty run_suites 0 --resume vm
expect "the file counts only on request" [ "$RAN" = vm ]

say "A failure removes an earlier result for the same files."
touch "$LAB/broken"
results=tests/results run_suites 1 lint
results=tests/results run_suites 1 --resume lint vm
expect "only the failed suite runs again, and not '$RAN'" [ "$RAN" = lint ]

say "A file with other content is not overwritten."
results=Makefile run_suites 1 --resume vm
expect_output 'Makefile: Failed to read the results: Line 1 is not'
expect "the file is unchanged" cmp "$tree/Makefile" "$LAB/moved/Makefile"
results=tests/vm run_suites 1 --resume vm
expect_output 'Not a regular file'

run_suites 0 skips
expect_output '^1 passed, 0 failed, 1 skipped$'
run_suites 1 --resume skips
expect_output '^not ok two was skipped$'

run_suites 1 --resume fails hangs vm
expect_output '^not ok hangs exceeded its limit'
expect_output '^1 passed, 2 failed, 0 skipped$'
expect "the process of a late suite still runs" eval "! lab_is_running $(cat "$LAB/pid")"
expect "the logs of a failed suite are kept" grep -q evidence "$LAB"/tree/build/suites/fails.failed-*/guest.console
run_suites 1 --resume fails
