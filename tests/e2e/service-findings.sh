#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that the findings of a host, the bounds of the states, the gateway and leader-command
# change the verdict on both hosts, and cause a move only if that can help.
. "$(dirname "$0")/../lib/lab.sh"

lab_use supervisor
lab_require_programs jq
lab_conf_more() {
	cat <<-END
		[hooks]
		dir = $LAB/hooks
		[health]
		leader-command = test ! -e $LAB/broken$1
		interval = 2s
		timeout = 1900ms
		failures = 2
		handovers-per-hour = 20
	END
}
lab_begin 2 --quorum survivors --heartbeat 300ms --suspect 1500ms --isolation 60s --lease 60s --in-flight 60s
LAB_HOST=([1]=a [2]=b)
lab_target
lab_record_events
for node in 1 2; do
	lab_report $node db
	lab_supervise $node
	lab_node $node
	lab_await_verdict 'db runs on a' $node
done

await_protected() {
	lab_await_verdict "^OK: db runs on $1\. Protected: . can take over\.( The last.*)?\$"
}

# expect_finding NODE WORD PATTERN: check the verdict while the report has this word.
expect_finding() {
	lab_report "$1" db "$2"
	lab_await_verdict "$3"
	lab_report "$1" db
	await_protected a
}

await_protected a
unprotected='^CRITICAL: db runs on a\. NOT protected:'
expect_finding 2 definition=2 "$unprotected b has a different definition of db\. /etc/ringfence/services/db.conf differs from the copy on a\."
expect_finding 1 digest=2 "$unprotected b has a different configuration of db\. /etc/app.conf differs from the copy on a\."
expect_finding 2 finding=6 "$unprotected b cannot reach db\. The 'finding'\."
expect_finding 2 standby=5 "$unprotected b has not yet stopped db\."
expect "a brief difference sends no mail: $(cat "$LAB/events")" eval '! lab_has_event degraded'
expect_finding 1 finding=5 '^WARNING: db runs on a\. NOT protected: a fails the configuration test of db\.'
expect_finding 1 finding=2 '^WARNING: db runs on a\. NOT protected: a has an invalid file for db\.'
lab_report 2 db finding=5
lab_await_verdict "$unprotected b fails the configuration test of db\. The 'finding'\.\? Correct"
must 10 "the hook reports it" lab_has_event '^b degraded .*rehearsal-fails'
expect "a move is refused" eval '! tool 1 move db 2>/dev/null'
lab_report 1 db $LAB_FAILED problem=2 flags=1
must 10 "the supervisor learns that only a retry can help" grep -q 'db orders=0x6$' "$LAB/orders1"
lab_report 1 db
lab_await_verdict "$unprotected b fails"
lab_report 2 db
await_protected a

say "leader-command applies only to a service without its own check."
lab_report 1 db flags=2
lab_hold_fault 3
touch "$LAB/broken1"
never 6 "leader-command evicts a service that has a check" eval '! lab_has_verdict 2 "^OK: db runs on a"'
lab_report 1 db
lab_await_verdict 'db runs on b'
rm "$LAB/broken1"
expect_exit 0 tool 1 resume
await_protected b

say "A start that exceeds its bound is a failure."
must 10 "leader-command passes, which completes the takeover" \
	eval 'tool 2 metrics | grep -q "^ringfence_hook_runs_total.*\"health\".*\"ok\"} [1-9]"'
lab_report 2 db $LAB_RESTARTING overdue=1
await_protected a
expect "the cause is reported" lab_has_event '^b service-change db failed timed-out'
lab_report 2 db

say "A lost gateway moves a service, unless it is stopped."
expect_exit 0 tool 1 stop db
lab_report 1 db flags=0x20
never 6 "a stopped service moves" lab_is_leader 2
expect_exit 0 tool 1 start db --no-wait
lab_await_verdict 'db runs on b'
lab_report 1 db
await_protected b

say "A silent supervisor is a failure."
kill -STOP "${LAB_SUPERVISOR[2]}"
LAB_VERDICT_S=45 lab_await_verdict "$unprotected b has no working supervisor for db.*systemctl restart ringfence-supervisor\` on b"
expect "the cause is reported" lab_has_event '^b service-change db failed supervisor-silent'
kill -CONT "${LAB_SUPERVISOR[2]}"
await_protected a

say "A removed service is forgotten."
rm "$LAB/services2/db"
lab_await_verdict 'NOT protected: b lacks a service'
rm "$LAB/services1/db"
lab_await_verdict '^OK: vol0 runs on a\. Protected'
