#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Kills each long-running helper process, at first while no process can be created. Each loss must
# be reported, the new helpers must work, and a demote hook that was due meanwhile must still run.
. "$(dirname "$0")/../lib/lab.sh"
. "$(dirname "$0")/../lib/protection.sh"

nofork=$LAB_BUILD/lib/rf-nofork.so
[ -f "$nofork" ] || lab_skip "needs $nofork; run make tests"

lab_conf_more() { printf '[hooks]\ndir = %s\n' "$LAB/hooks"; }
list_helpers() { ps -o stat=,comm= --ppid "${LAB_DAEMON[$1]}" | awk '$1 !~ /Z/ { print $2 }' | grep -vx ringfence-fence | sort; }
has_all_helpers() { [ "$(list_helpers 1)" = "$helpers" ]; }
kill_helper() { kill -KILL "$(pgrep -x -P "${LAB_DAEMON[$1]}" "$2")" || lab_fail "node $1 has no $2"; }

lab_require_programs jq
lab_begin 2 --quorum survivors --heartbeat 400ms --suspect 5s --isolation 60s --lease 60s --in-flight 60s
lab_target
mkdir -m 755 "$LAB/hooks"
printf '#!/bin/sh\necho "$1 $RINGFENCE_NODE_ID" >>"%s"\n' "$LAB/events" >"$LAB/hooks/note"
chmod 755 "$LAB/hooks/note"
LAB_UNDER="env LD_PRELOAD=$nofork RF_NOFORK=$LAB/no" lab_node 1
must 30 "node 1 leads" lab_is_leader 1
must 30 "the promote hook runs" grep -qx 'promote 1' "$LAB/events"
lab_node 2
await_protection_cause none

helpers=$(list_helpers 1)
touch "$LAB/no"
for name in $helpers; do
	[[ $name =~ -(conf|will)$ ]] || kill_helper 1 "$name"
done
await_protection_cause helper-died
must 30 "the hook runner is missing" lab_has_logged 1 'hook runner exited and could not be restarted'
expect_exit 0 tool 1 is-leader "$LAB_VOLUME"
tool 1 handover "$LAB_VOLUME" --to 2 >"$LAB/handover" 2>&1 &
must 30 "the stop begins" lab_has_logged 1 ' stopping '
never 1 "the gate closes without a writeback" lab_is_not_leader 1
rm "$LAB/no"
must 30 "all helpers are restarted" has_all_helpers
must 30 "the delayed pre-demote hook runs" grep -qx 'pre-demote 1' "$LAB/events"
must 30 "the delayed demote hook runs" grep -qx 'demote 1' "$LAB/events"
must 30 "node 2 leads" lab_is_leader 2

kill_helper 1 ringfence-start
kill_helper 1 ringfence-fence
must 30 "the new helper starts a fencer" lab_has_logged 1 'The fencer was restarted'
await_protection_cause none

# verdict.sh and reload.sh kill ringfence-conf, the other helper that is not replaced.
kill_helper 2 ringfence-will
await_protection_cause helper-died
kill -USR2 "${LAB_DAEMON[2]}"
must 30 "a restart without the state holder hands the volume over" lab_is_leader 1
must 30 "the demote hook runs" grep -qx 'demote 2' "$LAB/events"
wait "${LAB_DAEMON[2]}"
lab_stop_node 1

LAB_FENCE=expiry lab_conf 2 | sed "s|^device = .*|device = $LAB/late|" >"$LAB/node2.conf"
lab_node 2
must 30 "the daemon starts without its data device" tool 2 status
kill_helper 2 ringfence-data
ln -s "$LAB_DATA" "$LAB/late"
must 30 "the new helper finds the device" lab_has_logged 2 'The data device .* is available'
say "helper-crash: every helper is restarted or reported"
