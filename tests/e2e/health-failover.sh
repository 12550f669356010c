#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that a leader whose service fails its health check hands the volume over and reports
# the reason. To prevent flapping, it must not hand over to a host on which the service failed
# to start, or exceed the cluster-wide rate limit.
. "$(dirname "$0")/../lib/lab.sh"

lab_conf_more() {
	cat <<-END
		[health]
		leader-command = $LAB/check
		interval = 200ms
		timeout = 200ms
		window = 10s
		failures = 0
		start-period = 60s
		handovers-per-hour = 3
		[hooks]
		dir = $LAB/hooks
	END
}

# configure KEY VALUE
configure() {
	local i
	for i in 1 2; do
		sed -i "s/^$1 = .*/$1 = $2/" "$LAB/node$i.conf"
		expect_exit 0 tool $i reload
	done
}

# service NODE COMMAND: what its check does from now on.
service() {
	say "$2" >"$LAB/next" && mv "$LAB/next" "$LAB/service$1"
}

# checks NODE RESULT: how many ended so.
checks() {
	tool "$1" metrics | awk "/^ringfence_hook_runs_total.*\"health\".*\"$2\"/ { n = \$NF } END { print n + 0 }"
}

# checked NODE RESULT COUNT: it leads for so many more.
checked() {
	local until=$(($(checks "$1" "$2") + $3))
	must 15 "$3 more checks of node $1: $2" eval "[ \$(checks $1 $2) -ge $until ]"
	expect "node $1 leads on" lab_is_leader "$1"
}

says() {
	tool "$1" status 2>&1 | grep -q "$2"
}

ended() {
	[ "$("$LAB_BIN/ringfence" history "$LAB_AREA" | grep -Eo 'unhealthy|start-failed' | sort | xargs)" = "$1" ]
}

lab_begin 2 --quorum survivors
mkdir -m 755 "$LAB/hooks"
# shellcheck disable=SC2016 # of the scripts
{
	printf '#!/bin/sh\n[ "$RINGFENCE_VOLUME" = vol0 ] && . %s/service$RINGFENCE_NODE_ID\n' "$LAB" >"$LAB/check"
	printf '#!/bin/sh\necho "$RINGFENCE_NODE_ID $1 $RINGFENCE_REASON" >>%s/tells\n' "$LAB" >"$LAB/hooks/note"
}
chmod 755 "$LAB/check" "$LAB/hooks/note"
service 1 true
service 2 true
lab_target
lab_start_workload
a=$LAB_LEADER b=$((3 - LAB_LEADER))
checked "$a" ok 1
expect "a standby is not checked" [ "$(checks $b ok)" = 0 ]

say "off unless asked for"
service "$a" false
service $b false
checked "$a" failed 4
expect "status tells" says "$a" 'leader-command fails'

say "nobody is better"
expect_exit 0 tool $b pause
must 5 "the pause is known" eval 'tool "$a" nodes | grep -q paused'
configure failures 3
must 5 "status says why it stays" says "$a" 'not handed over because no other node'

say "somebody is"
expect_exit 0 tool $b resume
must 10 "node $b leads" lab_is_leader $b
expect "the hook has the reason" grep -qx "$a demote unhealthy" "$LAB/tells"
expect "the metrics have" eval 'tool "$a" metrics | grep -q "^ringfence_health_handovers_total.*\"unhealthy\"} 1$"'
must 3 "the history has" ended unhealthy

say "a service has time to start"
checked $b failed 5
service "$a" true
configure start-period 100ms
must 10 "node $a leads again" lab_is_leader "$a"
must 3 "the history says that it never started" ended "start-failed unhealthy"

say "not back to where it did not start; a check that hangs has failed"
checked "$a" ok 1
service "$a" 'sleep 100'
checked "$a" killed 4
must 5 "status says why it stays" says "$a" 'not handed over because no other node'

say "the limit is that of all hosts, also for a daemon that has just begun"
configure handovers-per-hour 2
lab_stop_node $b
lab_node $b
# A service that never starts would return in spite of the limit (rule FAILED_MOVE).
service $b true
must 10 "an operator may hand over" tool "$a" handover vol0 --to $b
checked $b ok 1
service $b false
must 10 "status says why it stays" says $b 'not handed over because the limit handovers-per-hour'
checked $b failed 4
expect "the log says it once" [ "$(grep -c 'unhealthy .*handovers-per-hour' "$LAB/node$b.log")" = 1 ]
expect "no third one" ended "start-failed unhealthy"
service $b true
must 5 "it is taken back" eval '! says $b leader-command'
expect "no script is run for a check, and nothing was lost" eval '! grep -E " (health|lost) " "$LAB/tells"'
# RF_OLD_TOOL: `ringfence` of another release
expect_exit 0 "${RF_OLD_TOOL:-$LAB_BIN/ringfence}" verify "$LAB_AREA"
lab_check
