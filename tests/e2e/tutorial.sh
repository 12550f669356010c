#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Runs the commands of ringfence-tutorial(7) as the page prints them, in one shell inside a private
# network namespace, and checks the result of each step. The log contains the output of every step,
# from which the expected output in the page can be updated.
. "$(dirname "$0")/../lib/lab.sh"

page=$LAB_ROOT/man/ringfence-tutorial.7.md
steps=(prepare format server configure functions elect write failover stale read handover clean)

# printed STEP PATTERN: fail the test unless the output of STEP matches the regular expression.
printed() {
	grep -Eq -- "$2" "$LAB/$1.out" || lab_fail "the step $1 did not print '$2'"
}

# Stop the processes and detach the loop device that a failed run has left behind.
release_leftovers() {
	local process image
	for process in $(ip netns pids "$LAB_TAG-tutorial"); do
		kill -KILL "$process" 2>/dev/null
	done
	for image in "$LAB_DISKS"/*/disk.img; do
		losetup --associated "$image" --noheadings --output NAME | xargs -r losetup --detach
	done
}

disks_begin ip unshare hostname nbdkit nbdcopy python3
lab_require_built ringfenced ringfence-fencer
lab_add_netns "$LAB_TAG-tutorial"
lab_on_exit release_leftovers

[ "$(sed -n 's/^<!-- example: test .*tutorial.sh \(.*\) -->$/\1/p' "$page" | xargs)" = "${steps[*]}" ] ||
	lab_fail "the steps of the page differ from the steps of this test"
for step in "${steps[@]}"; do
	commands=$("$LAB_ROOT/tests/system/manual/example" "$page" "$step") || lab_fail "no step $step"
	printf '{\n%s\n} >%q 2>&1\n' "$commands" "$LAB/$step.out" >>"$LAB/session"
done

# The page starts at the top of a built source tree.
ln -s "$LAB_BUILD" "$LAB/build"
# lab_spawn_daemon explains why the daemons must not see /sys/block.
TMPDIR=$LAB_DISKS env -C "$LAB" ip netns exec "$LAB_TAG-tutorial" \
	sh -c 'mount -t tmpfs none /sys/block && exec bash -e session' </dev/null
status=$?
for step in "${steps[@]}"; do
	[ ! -e "$LAB/$step.out" ] || { say "--- $step" && cat "$LAB/$step.out"; }
done
[ $status -eq 0 ] || lab_fail "the last step above exited with status $status"

printed elect '^vol0 +active +1 node1 +1 '
printed write '^written by node 1$'
printed failover '^vol0 +active +2 node2 +2 .* silence '
printed stale 'reason=stale .*node=1 epoch=1 '
printed read '^written by node 1$'
printed handover '^ *3 +1 node1 .* handover '
expect "the tutorial removes its directory" test -z "$(ls "$LAB_DISKS")"
