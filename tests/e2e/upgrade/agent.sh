#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# Installs the new command while the daemons of the latest release still run, as a package does
# before it restarts them. The OCF agent must find the same roles before and after that restart, or
# Pacemaker would restart the service.
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/upgrade/mixed.sh
. "$LAB_ROOT/tests/e2e/upgrade/mixed.sh"
lab_use restart

OCF_SUCCESS=0 OCF_RUNNING_PROMOTED=8 OCF_FAILED_PROMOTED=9

# agent DIRECTORY NODE ACTION: run the agent with the command in that directory.
agent() {
	PATH=$1:$PATH OCF_RESKEY_socket=$(lab_socket "$2") OCF_RESKEY_volume=$LAB_VOLUME \
		OCF_RESKEY_state_dir=$LAB/agent$2 sh "$LAB_ROOT/tools/integration/agents/ocf/volume" "$3"
}

expect_same_roles() {
	expect_exit $OCF_RUNNING_PROMOTED agent "$LAB_BIN" "$LAB_LEADER" monitor
	expect_exit $OCF_SUCCESS agent "$LAB_BIN" "$standby" monitor
	# The scripts of a service end a leadership only if this query shows its epoch.
	expect_exit 0 "$LAB_BIN/ringfence" --socket "$(lab_socket "$LAB_LEADER")" --json leader "$LAB_VOLUME"
	expect "the command shows epoch $epoch" json_true ".epoch == $epoch and .role == \"active\"" "$LAB/out" >/dev/null
	expect_exit 0 "$LAB_BIN/ringfence" --socket "$(lab_socket "$LAB_LEADER")" leader "$LAB_VOLUME"
	expect_output "^node $LAB_LEADER .* epoch $epoch\$"
}

build_old
lab_begin 2 --quorum survivors --lease 5s --in-flight 5s --suspect 2s --isolation 4s
LAB_PLUGIN=$old_plugin lab_target
LAB_PROGRAM=('' "$old_bin/ringfenced" "$old_bin/ringfenced")
lab_nodes 1 2
must 30 "a node leads" lab_find_leader
standby=$((3 - LAB_LEADER))
epoch=$(lab_epoch "$LAB_LEADER")
for node in 1 2; do
	expect_exit $OCF_SUCCESS agent "$old_bin" "$node" start
done
expect_exit $OCF_SUCCESS agent "$old_bin" "$LAB_LEADER" promote
expect_same_roles

LAB_PROGRAM[standby]=$LAB_BIN/ringfenced
restart_daemon USR2 "$standby"
expect_same_roles

# The agent still notices when the old daemon has lost the leadership.
must 30 "the leader hands over" eval "lab_is_leader $standby || tool $LAB_LEADER handover $LAB_VOLUME --to $standby"
expect_exit $OCF_FAILED_PROMOTED agent "$LAB_BIN" "$LAB_LEADER" monitor
