#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Tests the OCF agent without Pacemaker. The test validates the metadata against the schemas,
# runs ocf-tester on a single-node cluster, and then calls the actions on two nodes as Pacemaker
# would.
. "$(dirname "$0")/../../lib/lab.sh"

agent=$LAB_ROOT/tools/integration/agents/ocf/volume
schemas=/usr/share/resource-agents

# ocf NODE ACTION [VARIABLE=VALUE...]: as Pacemaker calls it.
ocf() {
	local i=$1 action=$2
	shift 2
	env PATH="$LAB_BIN:$PATH" OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE="$LAB_VOLUME" \
		OCF_RESKEY_volume="$LAB_VOLUME" OCF_RESKEY_socket="$(lab_socket "$i")" \
		OCF_RESKEY_state_dir="$LAB/ocf$i" OCF_RESKEY_node_map="other:9" \
		OCF_RESKEY_CRM_meta_timeout=15000 OCF_RESKEY_CRM_meta_on_node="$i" "$@" \
		"$agent" "$action"
}

lab_conf_more() {
	printf '\n[volume other]\narea = %s\nfence = expiry\n' "$LAB_AREA"
}

lab_begin 2 --quorum survivors --volume other
# Pacemaker calls them one and two.
LAB_HOST=(- one.example.org TWO)

# A probe answers where nothing is installed, metadata needs nobody.
expect_exit 7 env -i "$agent" monitor
expect_exit 7 env -i OCF_RESKEY_volume=vol0 OCF_RESKEY_state_dir="$LAB/none" "$agent" monitor
expect_exit 0 env -i OCF_RESKEY_volume=vol0 OCF_RESKEY_state_dir="$LAB/none" "$agent" stop
expect_exit 3 ocf 1 frobnicate
expect_exit 6 ocf 1 validate-all OCF_RESKEY_volume=
expect_exit 6 ocf 1 validate-all OCF_RESKEY_volume=../../etc
expect_exit 6 ocf 1 validate-all OCF_RESKEY_node_map=one
# A stop that fails fences the node: no typo in a resource makes it fail.
expect_exit 0 ocf 1 stop OCF_RESKEY_volume=
expect_exit 0 ocf 1 stop OCF_RESKEY_volume=../../etc
expect_exit 0 ocf 1 stop OCF_RESKEY_node_map=one
expect_exit 0 env -i "$agent" meta-data

if command -v xmllint >/dev/null && [ -f $schemas/metadata.rng ]; then
	cp "$LAB/out" "$LAB/meta.xml"
	expect_exit 0 xmllint --noout --relaxng $schemas/metadata.rng "$LAB/meta.xml"
	expect_exit 0 xmllint --noout --dtdvalid $schemas/ra-api-1.dtd "$LAB/meta.xml"
	grep -q '<version>1.1</version>' "$LAB/meta.xml" || lab_fail "not OCF 1.1"
else
	say "metadata not validated: no xmllint or no $schemas"
fi

# A daemon that is not there: nothing starts, and it says why.
expect_exit 1 ocf 1 start OCF_RESKEY_CRM_meta_timeout=4000
grep -q 'ocf-exit-reason:.*does not answer' "$LAB/out" || lab_fail "start: $(cat "$LAB/out")"

lab_target
lab_nodes 1
must 30 "node 1 leads" lab_is_leader 1
expect_exit 2 ocf 1 start OCF_RESKEY_volume=absent
if command -v ocf-tester >/dev/null; then
	# ocf-tester asks as nobody whether the agent may be run
	cp "$agent" "$LAB_DISKS/volume"
	chmod 755 "$LAB_DISKS"
	expect_exit 0 env PATH="$LAB_BIN:$PATH" ocf-tester -v -n "$LAB_VOLUME" -o "volume=$LAB_VOLUME" \
		-o "socket=$(lab_socket 1)" -o "state_dir=$LAB/tester" "$LAB_DISKS/volume"
	grep -q 'passed all tests' "$LAB/out" || lab_fail "ocf-tester: $(cat "$LAB/out")"
	grep -q 'permissions' "$LAB/out" && grep -q '^\* rc' "$LAB/out" && lab_fail "$(cat "$LAB/out")"
else
	say "ocf-tester is not installed (package resource-agents)"
fi

# Two nodes. A leader that Pacemaker did not promote is no failure.
lab_node 2
must 30 "node 2 follows" tool 2 leader "$LAB_VOLUME"
expect_exit 0 ocf 1 start
expect_exit 0 ocf 2 start
must 30 "a leader" lab_find_leader
expect_exit 0 ocf 1 monitor
expect_exit 0 ocf 2 monitor
lab_is_leader 1 || must 30 "a handover to node 1" tool 2 handover "$LAB_VOLUME" --to 1
must 30 "node 1 leads" lab_is_leader 1
expect_exit 0 ocf 1 promote
expect_exit 8 ocf 1 monitor

# Moved: demoted here with the successor named, promoted there.
expect_exit 0 ocf 1 demote OCF_RESKEY_CRM_meta_notify_promote_uname=two
grep -q 'Handed the leadership over to node two' "$LAB/out" || lab_fail "demote: $(cat "$LAB/out")"
expect_exit 0 ocf 2 promote
expect_exit 8 ocf 2 monitor
expect_exit 0 ocf 1 monitor

# Promoted elsewhere than ringfence leads: the notification moves the leadership.
expect_exit 0 ocf 2 demote
must 30 "a leader" lab_find_leader
from=$LAB_LEADER
to=$((3 - from))
names=(x one two)
expect_exit 0 ocf "$from" notify OCF_RESKEY_CRM_meta_notify_type=pre \
	OCF_RESKEY_CRM_meta_notify_operation=promote \
	"OCF_RESKEY_CRM_meta_notify_promote_uname=${names[to]}"
expect_exit 0 ocf "$to" promote
expect_exit 8 ocf "$to" monitor

# Leadership lost under a promoted resource: failed, and demoted it is good again.
expect_exit 0 tool "$to" resign "$LAB_VOLUME"
expect_exit 9 ocf "$to" monitor
grep -q 'ocf-exit-reason:This node lost the leadership of epoch [0-9]*' "$LAB/out" || lab_fail "monitor: $(cat "$LAB/out")"
expect_exit 0 ocf "$to" demote
expect_exit 0 ocf "$to" monitor

# Lost and won again is lost: what stood on the volume was cut off in between.
must 30 "node $from leads" lab_is_leader "$from"
expect_exit 0 ocf "$from" promote
must 30 "a handover to node $to" tool "$from" handover "$LAB_VOLUME" --to "$to"
must 30 "node $to leads" lab_is_leader "$to"
must 30 "a handover to node $from" tool "$to" handover "$LAB_VOLUME" --to "$from"
must 30 "node $from leads again" lab_is_leader "$from"
expect_exit 9 ocf "$from" monitor
expect_exit 0 ocf "$from" demote

# Stopped, it neither leads nor campaigns; nor when both volumes of this host are stopped at
# the same time, as on a node that goes into standby.
expect_exit 0 ocf 1 start OCF_RESKEY_volume=other
ocf 1 stop OCF_RESKEY_volume=other >"$LAB/other" 2>&1 &
other=$!
expect_exit 0 ocf 1 stop OCF_RESKEY_node_map=one
wait $other || lab_fail "stop of the other volume: $(cat "$LAB/other")"
expect_exit 7 ocf 1 monitor
expect "node 1 campaigns for none" [ -e "$(lab_socket 1).paused" ]
must 30 "node 2 leads" lab_is_leader 2
must 30 "and the other volume" tool 2 is-leader other
expect_exit 0 ocf 2 promote
# One after the other: between the two this host campaigns for both, and is alone.
expect_exit 0 ocf 2 start OCF_RESKEY_volume=other
expect_exit 0 ocf 2 stop OCF_RESKEY_volume=other
must 30 "node 2 leads the other volume again" tool 2 is-leader other
expect_exit 0 ocf 2 stop
must 30 "the other volume is given up, too" eval "tool 2 is-leader other; [ \$? -eq 1 ]"
never 2 "a stopped volume is led" eval "lab_find_leader || tool 2 is-leader other"
lab_stop_node 2
lab_node 2
must 30 "the daemon of node 2 is back" eval "tool 2 leader '$LAB_VOLUME'; [ \$? -eq 1 ]"
never 2 "a stopped volume is led after its daemon's restart" lab_find_leader
expect_exit 0 ocf 1 start
must 30 "node 1 leads" lab_is_leader 1
expect_exit 0 ocf 1 promote

# A failed stop would fence the node, although an incomplete writeback has released the volume too.
tool 1 run "$LAB_VOLUME" -- sh -c 'trap "touch $0.stops" TERM; touch $0; until [ -e $0.ends ]; do sleep 0.1; done' "$LAB/job" &
must 30 "the program runs" test -e "$LAB/job"
ocf 1 demote >"$LAB/demote" 2>&1 &
demote=$!
must 30 "the stop begins" test -e "$LAB/job.stops"
expect_exit 112 tool 2 fence 1 "$LAB_AREA"
must 30 "the leadership ends" eval "! lab_is_leader 1"
touch "$LAB/job.ends"
wait $demote && grep -q 'before the writeback' "$LAB/demote" || lab_fail "demote: $(cat "$LAB/demote")"
lab_stop_node 1
lab_node 1
must 30 "node 1 leads again" lab_is_leader 1
expect_exit 0 ocf 1 promote

# A daemon that dies: failed where promoted; demote and stop go through.
lab_kill_node 1
expect_exit 9 ocf 1 monitor
expect_exit 0 ocf 1 demote
expect_exit 1 ocf 1 monitor
expect_exit 0 ocf 1 stop
say "ocf: schemas, ocf-tester, two nodes"
