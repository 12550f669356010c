#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Kills the hook runner and checks that it is restarted. The leadership must continue, an
# interrupted hook must run again with the committed state, and demote must run at the next
# handover. A restarted runner must exit when its daemon is killed.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry

lab_conf_more() {
	printf '[hooks]\ndir = %s\n' "$LAB/hooks"
}

find_runner() { pgrep -x -P "${LAB_DAEMON[$1]}" -r R,S,D ringfence-hooks; }
kill_runner() {
	must 5 "node $1 has a hook runner" find_runner "$1"
	kill -KILL "$(find_runner "$1")"
}
has_run() { [ "$(grep -cx "$1" "$LAB/events")" = "$2" ]; }

lab_begin 2 --quorum survivors
mkdir -m 755 "$LAB/hooks"
cat >"$LAB/hooks/note" <<-END
	#!/bin/sh
	echo "\$1 \$RINGFENCE_NODE_ID \$(cat "\$RINGFENCE_STATE_FILE")" >>"$LAB/events"
	while [ -e "$LAB/hold-\$1" ]; do sleep 0.02; done
END
chmod 755 "$LAB/hooks/note"
lab_nodes 1 2
must 10 "a node leads" lab_find_leader
old=$LAB_LEADER new=$((3 - LAB_LEADER))
must 5 "the other node knows the leader" lab_knows_leader $new "$old"
printf kept | tool "$old" state put "$LAB_VOLUME" >/dev/null

kill_runner "$old"
must 5 "the log reports the restart" lab_has_logged "$old" "hook-runner: The hook runner exited and was restarted"
expect_exit 0 tool "$old" is-leader "$LAB_VOLUME"

touch "$LAB/hold-demote"
tool "$old" handover "$LAB_VOLUME" --to $new >"$LAB/handover" 2>&1 &
must 5 "demote runs in the new runner" has_run "demote $old kept" 1
kill_runner "$old"
must 5 "the interrupted demote runs again" has_run "demote $old kept" 2
rm "$LAB/hold-demote"
must 10 "the other node leads" lab_is_leader $new
must 5 "the epoch is released" lab_has_logged "$old" " released "

# A stopped runner cannot enforce the timeout of reconcile.
runner=$(find_runner "$old")
LAB_PIDS+=("$runner")
lab_suspend_process "$runner"
tool $new handover "$LAB_VOLUME" --to "$old" >"$LAB/handover" 2>&1 &
must 40 "the node with the hung runner leads" lab_is_leader "$old"
expect "the log reports the hung runner" lab_has_logged "$old" "The hook runner does not respond"

# This runner was forked after the daemon had created its io_uring.
runner=$(find_runner "$old") || lab_fail "node $old has no hook runner"
LAB_PIDS+=("$runner")
lab_kill_with_holder "$old"
must 5 "the restarted runner exits after its daemon" lab_has_exited "$runner"
say "hooks-runner: restarted while idle and during demote"
