#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that each state of a service gives the same verdict on both hosts, without affecting
# another service of the volume, and that it reaches the log, hooks, metrics and history once.
. "$(dirname "$0")/../lib/lab.sh"

lab_use supervisor restart
lab_require_programs jq
lab_conf_more() {
	printf '[hooks]\ndir = %s\n' "$LAB/hooks"
}
lab_begin 2 --quorum survivors --heartbeat 300ms --suspect 3s --isolation 60s --lease 60s --in-flight 60s
LAB_HOST=([1]=a [2]=b)
lab_target
lab_record_events
for node in 1 2; do
	lab_report $node db
	lab_report $node web
	lab_supervise $node
	lab_node $node
	lab_await_verdict 'db runs on a' $node
done

has_metric() {
	tool "$1" metrics | grep -qxF "$2"
}

await_protected() {
	lab_await_verdict "^OK: db runs on $1\. Protected: . can take over\.( The last.*)?\$"
}

await_protected a
must 5 "the leader may let its address expire" grep -q 'db orders=0x2$' "$LAB/orders1"
must 5 "the standby probes" grep -q 'db orders=0x8$' "$LAB/orders2"

say "A failure concerns one service, and its retries are one event."
: >"$LAB/events"
lab_report 1 db $LAB_FAILED problem=2
lab_await_verdict '^CRITICAL: db is DOWN\. NOT protected: db has exited on a\. The cause\. .*`ringfence start db`\.$'
lab_await_verdict '^OK: web runs on a\. Protected: b can take over\.$'
expect "the standby's metric shows it" has_metric 2 'ringfence_service_down{volume="vol0",service="db"} 1'
expect "a metric has the problem" has_metric 2 'ringfence_service_info{volume="vol0",service="db",state="failed",problem="exited"} 1'
expect "the other service is up" has_metric 2 'ringfence_service_up{volume="vol0",service="web"} 1'
must 5 "the JSON shows it" lab_status_is 2 '.services[0] | .state == "stopped" and .leader_state == "failed" and .problem == "exited" and .host == "a"'
lab_report 1 db $LAB_STARTING
never 2 "a retry hides the failure" eval '! lab_has_verdict 2 "db has exited"'
expect "nothing has recovered" eval '! lab_has_event recovered'
lab_report 1 db
await_protected a
must 10 "the hook gets the outage" lab_has_event '^a service-change db running none user= outage=[1-9][0-9]{3,} db is running on a after an outage'
must 10 "the fault clears" lab_has_event '^a recovered'
expect "there are two changes: $(cat "$LAB/events")" [ "$(grep -c service-change "$LAB/events")" = 2 ]
expect "the log has the failure" lab_has_logged 1 'service-change volume=vol0 service=db state=failed cause=exited .*The cause'
expect "the failure is counted" has_metric 1 'ringfence_service_failures_total{volume="vol0",service="db"} 1'
must 10 "the history has the failure" eval 'tool 2 history --config "$LAB/node2.conf" | grep -q "db .*failed .*The cause"'

say "The end of a failure is reported as such, even if a request ends it."
: >"$LAB/events"
lab_report 1 db $LAB_FAILED problem=2
must 10 "the failure is reported" lab_has_event '^a service-change db failed exited'
expect_exit 0 tool 2 stop db
lab_report 1 db
SUDO_USER=ann expect_exit 0 tool 2 start db
must 10 "its end is reported" lab_has_event '^a service-change db running none user=ann '
await_protected a

say "A restart of the daemon is no change, even after a request."
expect_exit 0 tool 2 stop db
SUDO_USER=ann expect_exit 0 tool 2 start db
must 10 "the start is reported" lab_has_event 'db running requested user=ann .*as ann has requested'
: >"$LAB/events"
restart_daemon USR2 1
await_protected a
never 2 "the restart causes an event" lab_has_event .

say "A stop, a move and a package upgrade raise no alarm."
expect_exit 0 tool 2 stop web --reason "a restore"
lab_await_verdict '^OK: web was stopped by [^ ]+ at .* \(a restore\)\. Protected'
expect "the stop is not down" has_metric 2 'ringfence_service_down{volume="vol0",service="web"} 0'
lab_report 1 db $LAB_RESTARTING problem=7
lab_await_verdict '^OK: db is restarting on a, as planned\. Protected'
lab_report 1 db
await_protected a
lab_report 2 db $LAB_STARTING
tool 1 move db >"$LAB/move" 2>&1 &
lab_await_verdict '^OK: db is moving, as planned: db is starting on b'
never 1 "the move raises an alarm" eval '! tool 1 status --check >"$LAB/check" || ! tool 2 status --check >"$LAB/check"'
lab_report 2 db
expect "the move succeeds" wait $!
await_protected b
lab_await_verdict '^OK: web was stopped by'
expect_exit 0 tool 1 start web
expect "no fault was reported: $(cat "$LAB/events")" eval '! lab_has_event degraded'

say "A stop is no longer shown under a leader that reports no single services, as release 0.4.0 does."
expect_exit 0 tool 1 stop web
lab_await_verdict '^OK: web was stopped by'
lab_filter 2 'chain out { type filter hook output priority 0; meta l4proto udp udp length > 900 drop; }'
LAB_VERDICT_S=20 lab_await_verdict '^OK: web runs on b' 1
lab_heal 2
lab_await_verdict '^OK: web was stopped by'
expect_exit 0 tool 1 start web

say "A failed move returns the service, even beyond handovers-per-hour."
lab_report 1 db $LAB_FAILED problem=1 flags=1
for _ in 1 2 3 4; do
	expect_exit 0 tool 1 resume
	: >"$LAB/events"
	expect_exit 1 tool 2 move db --to a
	expect_output 'db did not start on a, and now runs on b\. The cause\.'
	must 10 "the outage is reported" lab_has_event '^b service-change db running'
done
lab_report 1 db
lab_await_verdict 'NOT protected: a failed to start a service in its last takeover.*`ringfence resume`'
expect_exit 0 tool 1 resume
lab_await_verdict '^WARNING: db runs on b\. NOT protected: b would keep a failed service'

say "A failover is an outage."
lab_report 1 db $LAB_STARTING
lab_kill_with_holder 2
lab_await_verdict '^CRITICAL: db is DOWN\. NOT protected: db is starting on a\. The last failover' 1
lab_report 1 db
must 10 "the outage includes the detection" lab_has_event '^a service-change db running none user= outage=([3-9][0-9]{3}|[0-9]{5,}) '
