# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part gives hosts in namespaces a mock supervisor (tests/lib/mock_supervisor.c), and records
# the hook events of their daemons in $LAB/events.

declare -gA LAB_SUPERVISOR=() # Maps each node to the process ID of its supervisor.

# The words for lab_report, with the values of ringfence/supervision.h.
LAB_STARTING='state=2' LAB_RESTARTING='state=4' LAB_FAILED='state=7'

# lab_report NODE SERVICE [WORD...]: create a service on the node, or replace its report.
lab_report() {
	mkdir -p "$LAB/services$1"
	say "${*:3}" >"$LAB/report"
	mv "$LAB/report" "$LAB/services$1/$2"
}

# lab_supervise NODE: start the supervisor. It logs the flags of its orders in $LAB/ordersNODE.
lab_supervise() {
	"$LAB_BIN/rf-mock-supervisor" "$(lab_socket "$1")" "$LAB_VOLUME" "$LAB/services$1" >"$LAB/orders$1" &
	LAB_SUPERVISOR[$1]=$!
	LAB_PIDS+=($!)
}

# lab_record_events: create the hook directory $LAB/hooks.
lab_record_events() {
	mkdir "$LAB/hooks"
	cat >"$LAB/hooks/record" <<-END
		#!/bin/sh
		# ringfence-events: service-change degraded recovered
		echo "\$RINGFENCE_NODE \$RINGFENCE_EVENT \$RINGFENCE_SERVICE \$RINGFENCE_SERVICE_STATE \$RINGFENCE_REASON" \\
			"user=\$RINGFENCE_USER outage=\$RINGFENCE_OUTAGE_MS \$RINGFENCE_DESC" >>$LAB/events
	END
	chmod 755 "$LAB/hooks/record"
	: >"$LAB/events"
}

# lab_has_event PATTERN: succeed if a recorded event matches the extended regular expression.
lab_has_event() {
	grep -Eq "$1" "$LAB/events"
}

# lab_has_verdict NODE PATTERN: succeed if a line of `status --check` matches, and keep the output.
lab_has_verdict() {
	tool "$1" status --check >"$LAB/check"
	grep -Eq "$2" "$LAB/check"
}

# lab_await_verdict PATTERN [NODE...]: wait until the nodes, by default all, print that line.
lab_await_verdict() {
	local node nodes=${*:2}
	for node in ${nodes:-$(seq "$LAB_N")}; do
		wait_until "${LAB_VERDICT_S:-15}" lab_has_verdict "$node" "$1" || lab_fail "node $node does not print '$1': $(cat "$LAB/check")"
	done
}
