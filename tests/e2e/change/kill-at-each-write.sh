#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Kills an offline `ringfence change` at its first write, then at its second write, and so on.
# After each kill, a daemon must lead in the next epoch with the last committed state, and the
# next change must succeed.
# limit: 400
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/change/fixture.sh
. "$(dirname "$0")/fixture.sh"

command -v strace >/dev/null || lab_skip "needs strace; run tools/packaging/bootstrap"
LAB_FENCE=expiry
lab_begin 1 --heartbeat 20ms --slot-timeout 200ms --in-flight 1s
kills=0

for ((n = 0; ; n++)); do
	lab_node 1
	must 15 "write $n: it leads" lab_is_leader 1
	expect "write $n: the next epoch" [ "$(epoch 1)" = $((n + 1)) ]
	[ "$n" = 0 ] || expect "write $n: the last state" state_is 1 $((n - 1))
	expect_exit 0 put 1 "$n"
	lab_stop_node 1
	expect_exit 0 change --finish --offline
	verified
	strace -o /dev/null -e trace=pwritev2 -e "inject=pwritev2:signal=KILL:when=$((n + 1))" \
		"$LAB_BIN/ringfence" change --offline --history $((10 + n)) "$LAB_AREA" >"$LAB/out" 2>&1
	case $? in
	0) break ;;
	137) kills=$((kills + 1)) ;;
	*) lab_fail "$(cat "$LAB/out")" ;;
	esac
done 2>/dev/null
expect "it was killed" [ "$kills" -ge 10 ]
say "killed at each of $kills writes"
