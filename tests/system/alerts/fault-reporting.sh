#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Injects each fault into a three-node cluster and checks that eight outputs report it: status,
# log, hooks, metrics, the alerts of a real Prometheus, exporter, agents and doctor. All outputs
# are polled in parallel, and the result table shows the seconds until each one reported the fault.
# The log and the hooks must report a fault once, and the fault must clear afterwards.
#
# The test uses the shipped alert rules, with `for:` shortened to 1 s.
# limit: 240
. "$(dirname "$0")/../../lib/lab.sh"

command -v curl >/dev/null && command -v jq >/dev/null || lab_skip "needs curl and jq; run tools/packaging/bootstrap"
prometheus=$LAB_ROOT/tests/system/alerts/prometheus
$prometheus --version >/dev/null 2>&1 || lab_skip "no Prometheus: apt cannot download its package"

places=(status log hooks metrics alerts exporter agents doctor)
declare -a LINES
ROWS=() WHY=()
ALL="1 2 3"
SUSPECT_MS=2000
BY_DISK_MS=3000 # A fault that a peer reports in its slot takes two more heartbeats.
NOBODY="No reachable host can write vol0"
BUSY_MS=10000 # The polling programs may take this much longer on a busy machine.

lab_conf_more() {
	printf '\n[health]\ncommand = test ! -e %s/sick%s\nleader-command = test ! -e %s/broken\n' "$LAB" "$1" "$LAB"
	printf 'interval = 1800ms\ntimeout = 1800ms\nstart-period = 100ms\n\n[hooks]\ndir = %s/hooks\n' "$LAB"
}

# Each in_OUTPUT function takes NODE CAUSE TEXT and succeeds if that output reports the fault.

in_status() {
	tool "$1" status 2>&1 | grep -Eq -- "^vol0: .*$3" &&
		tool "$1" --json status | json_true --arg c "$2" '.volumes[0] | .trouble_cause == $c'
}
in_log() { lab_has_logged_since "$1" "${LINES[$1]}" " degraded volume=vol0 cause=$2 .*$3"; }
in_hooks() { tail -n "+$((TELLS + 1))" "$LAB/tells" | grep -Eq -- "^$1 degraded vol0 $2: .*$3"; }
in_metrics() { tool "$1" metrics 2>&1 | grep -Eq "^ringfence_trouble\{.*cause=\"$2\".* 1$"; }
in_exporter() { in_node 3 curl -s -m 2 "http://10.99.0.$1:9847/metrics" | grep -Eq "^ringfence_trouble\{.*cause=\"$2\".* 1$"; }
in_agents() { ocf "$1" monitor 2>&1 | grep -Eq -- "$AGENTS"; }
# doctor can hang on a stalled disk, so it runs in the background and its partial output is used.
in_doctor() {
	grep -Eqs -- "^(WARN|FAIL) .*vol0: .*$3" "$LAB/doctor" && return 0
	{ [ -z "${DOCTOR:-}" ] || lab_has_exited "$DOCTOR"; } && in_status "$@" || return 1
	ip netns exec "$LAB_TAG-n$1" "$LAB_BIN/ringfence" --socket "$(lab_socket "$1")" doctor --config "$LAB/node$1.conf" >"$LAB/doctor" 2>&1 &
	DOCTOR=$!
	return 1
}
firing() {
	in_node 3 curl -s -m 2 http://127.0.0.1:9090/api/v1/alerts |
		jq -r '.data.alerts[] | select(.state == "firing") | [.labels.alertname, .annotations.summary, .annotations.description, .annotations.writable] | join(" ")'
}
in_alerts() { firing | grep -Eq -- "^$ALERT.*$WRITABLE now\.$"; }

ocf() {
	env PATH="$LAB_BIN:$PATH" OCF_ROOT=/usr/lib/ocf OCF_RESOURCE_INSTANCE="$LAB_VOLUME" \
		OCF_RESKEY_volume="$LAB_VOLUME" OCF_RESKEY_socket="$(lab_socket "$1")" \
		OCF_RESKEY_state_dir="$LAB/ocf$1" OCF_RESKEY_CRM_meta_timeout=15000 \
		OCF_RESKEY_CRM_meta_on_node="$1" "$LAB_ROOT/tools/integration/agents/ocf/volume" "$2"
}

now_ms() {
	say $((${EPOCHREALTIME//[!0-9]/} / 1000))
}

# Promote the leader as Pacemaker would, and record the log positions so that older lines are ignored.
before() {
	local i
	must 30 "a leader" lab_find_leader
	must 30 "Pacemaker promotes it" ocf "$LAB_LEADER" start
	must 30 "Pacemaker promotes it" ocf "$LAB_LEADER" promote
	for i in $ALL; do
		LINES[i]=$(lab_count_log_lines "$i")
	done
	TELLS=$(wc -l <"$LAB/tells")
	OTHER=$((LAB_LEADER % 3 + 1))
	WITHIN_MS=$SUSPECT_MS
	WRITABLE="can be written"
	BEGUN=$(now_ms)
}

# Poll one output until it reports the fault, and store the elapsed milliseconds.
ask() {
	local place=$1
	shift
	wait_until 30 "in_$place" "$@" && echo $(($(now_ms) - BEGUN)) >"$LAB/cell.$place"
}

# said_after NODE CAUSE: print the milliseconds from the injection to the log line.
said_after() {
	local at
	at=$(tail -n "+$((LINES[$1] + 1))" "$LAB/node$1.log" | sed -n "s/ [a-z]* degraded .* cause=$2 .*//p" | head -n 1)
	say $(($(date -d "${at:-now + 1 hour}" +%s%3N) - BEGUN))
}

# told FAULT NODE CAUSE TEXT ALERT AGENTS: check that all outputs report the fault in time.
# AGENTS is "- REASON" if the resource agent is not expected to report the fault.
told() {
	local fault=$1 node=$2 cause=$3 text=$4 place ms row slow=
	ALERT=$5 AGENTS=$6
	rm -f "$LAB"/cell.* "$LAB/doctor"
	ASKING=()
	for place in "${places[@]}"; do
		[[ "$place $AGENTS" = "agents - "* ]] && continue
		ask "$place" "$node" "$cause" "$text" &
		ASKING+=($!)
	done
	wait "${ASKING[@]}"
	row=$(printf '%-17s' "$fault")
	for place in "${places[@]}"; do
		ms=$(cat "$LAB/cell.$place" 2>/dev/null)
		if [[ "$place $AGENTS" = "agents - "* ]]; then
			row+=$(printf '%9s' -)
			WHY+=("$fault: agents:${AGENTS#-}")
			continue
		fi
		[ -n "$ms" ] && [ "$ms" -le $((WITHIN_MS + BUSY_MS)) ] || slow+=" $place"
		row+=$(printf '%9s' "${ms:+$((ms / 1000)).$((ms / 100 % 10))}")
	done
	ROWS+=("$row")
	say "$row"
	# The log timestamp may be one heartbeat and one poll later than the suspect timeout.
	ms=$(said_after "$node" "$cause")
	[ "$ms" -le $(((WITHIN_MS + 1500) * ${RF_LIMIT_FACTOR:-1})) ] || slow+=" daemon, after $ms ms"
	[ -z "$slow" ] || lab_fail "$fault: not told in time ($cause, '$text') by:$slow"
	over_node=$node over_cause=$cause
}

# Succeed if the node has no fault. timing-misfit is ignored, because it lasts for another minute.
well() {
	tool "$1" --json status | json_true '.volumes[0].trouble_cause | . == null or . == "timing-misfit"'
}
quiet() {
	! firing | grep -Eq "^${ALERT%% *} "
}
# times PATTERN: count the matching lines of standard input.
times() {
	grep -Ec -- "$1"
}
# Print the number of degraded and recovered reports, first in the log and then in the hooks.
counts() {
	local log
	log=$(tail -n "+$((LINES[over_node] + 1))" "$LAB/node$over_node.log")
	say "$(times " degraded .*cause=$over_cause " <<<"$log") $(times " recovered .*cause=$over_cause( |\$)" <<<"$log")"
	log=$(tail -n "+$((TELLS + 1))" "$LAB/tells" | grep "^$over_node ")
	say "$(times "degraded vol0 $over_cause:" <<<"$log") $(times 'recovered vol0' <<<"$log")"
}
# The recovered hook runs only when all faults have cleared, so timing-misfit can delay it.
once() {
	local all=1
	tool "$over_node" --json status | json_true '.volumes[0].trouble == null' || all='[01]'
	[[ $(counts) =~ ^"1 1"$'\n'"1 "$all$ ]]
}

# Check that the fault has cleared on all nodes, and was reported and cleared exactly once.
over() {
	local i
	for i in $ALL; do
		must 70 "$1 is over: nothing is wrong at node $i" well "$i"
	done
	must 30 "$1 is over: $ALERT fires no more" quiet
	! grep -h 'no leader: This node is retrying' "$LAB"/node?.log || lab_fail "$1: told when it was over"
	wait_until 10 once || lab_fail "$1: not said and taken back once each, by log and hooks: $(counts)"
}

# Each of the following functions injects one fault, checks its reports and removes it.

server_dead() {
	WRITABLE=$NOBODY
	kill -KILL "$LAB_TARGET"
	wait "$LAB_TARGET" 2>/dev/null
	told "NBD server dead" "$LAB_LEADER" fence 'Cannot reach .*nbd.*ringfence-target' \
		'RingfenceFenceSilent .* vol0 cannot be used .*sock' 'Cannot reach .*nbd'
	lab_target
}

server_hangs() {
	WRITABLE=$NOBODY
	kill -STOP "$LAB_TARGET"
	told "NBD server hangs" "$LAB_LEADER" fence 'Cannot reach .*nbd.*ringfence-target' \
		'RingfenceFenceSilent .* vol0 cannot be used .*sock' 'Cannot reach .*nbd'
	kill -CONT "$LAB_TARGET"
}

fencer_hangs() {
	WRITABLE=$NOBODY
	local pid
	pid=$(pgrep -P "${LAB_DAEMON[$LAB_LEADER]}" -f ringfence-fencer)
	kill -STOP "$pid"
	told "fencer hangs" "$LAB_LEADER" fence 'fencer process is not responding.*[Rr]estart ringfenced' \
		'RingfenceFenceSilent .* vol0 cannot be used' 'fencer process is not responding'
	kill -CONT "$pid"
}

LEASE="- it leads until its lease ends; that is a failure then"

disk_fails() {
	WRITABLE="($WRITABLE|$NOBODY)" # The volume stays writable until the lease expires.
	lab_path_fail 1 read
	lab_path_fail 1 write
	told "quorum disk fails" "$LAB_LEADER" quorum-disk "Quorum disk ${LAB_PATH_DEV[1]} .*Check the device" \
		"RingfenceQuorumDisksTooFew .*${LAB_PATH_DEV[1]}" "$LEASE"
	lab_path_repair 1
}

disk_hangs() {
	WRITABLE="($WRITABLE|$NOBODY)" # The volume stays writable until the lease expires.
	lab_path_stall 1
	told "quorum disk hangs" "$LAB_LEADER" heartbeat "Quorum disk ${LAB_PATH_DEV[1]} .*Check the device" \
		"RingfenceHeartbeatStopped " "$LEASE"
	lab_path_resume 1
}

multicast_dies() {
	local i
	for i in $ALL; do
		lab_filter "$i" "chain in { type filter hook input priority 0; ip daddr 224.0.0.0/4 drop; ip6 daddr ff00::/8 udp dport 7411 drop; }"
	done
	WITHIN_MS=$BY_DISK_MS
	told "multicast dies" "$LAB_LEADER" no-multicast 'Node [1-3] .* at 10.99.*ringfence doctor' \
		'RingfenceMulticastLost .*switched to unicast' "- the volume is led and written as before"
	for i in $ALL; do
		lab_heal "$i"
	done
}

nobody_wants() {
	WRITABLE=$NOBODY
	local i
	for i in $ALL; do
		sed -i "/^fence = /a priority = 0" "$LAB/node$i.conf"
		expect_exit 0 tool "$i" reload
	done
	expect_exit 0 tool "$LAB_LEADER" resign "$LAB_VOLUME"
	told "nobody wants to" "$LAB_LEADER" abstains 'no leader: .*priority = 0' \
		'RingfenceNoLeader .*abstains' 'lost the leadership of epoch'
	for i in $ALL; do
		sed -i "/^priority = 0/d" "$LAB/node$i.conf"
		expect_exit 0 tool "$i" reload
	done
}

daemon_dead() {
	local dead=$LAB_LEADER
	lab_kill_node "$dead"
	told "daemon dead" "$OTHER" node-silent "Node $dead .*is not responding.*systemctl status ringfenced" \
		"RingfenceNodeSilent node $dead" "- of another host; the one there says 'is its service running?'"
	lab_node "$dead"
}

majority_lost() {
	WRITABLE=$NOBODY
	local dead=$((OTHER % 3 + 1))
	[ "$dead" != "$LAB_LEADER" ] || dead=$((dead % 3 + 1))
	lab_kill_node "$dead"
	lab_kill_node "$LAB_LEADER"
	told "majority lost" "$OTHER" votes "no leader: 1 of 2 votes required for a quorum are available. Node" \
		"RingfenceNoLeader .*no host can write.* votes" "- of other hosts; this one was not promoted"
	lab_node "$dead"
	lab_node "$LAB_LEADER"
}

# has_followed_for NODE MS: succeed if the node has been a follower for MS without interruption.
has_followed_for() {
	tool "$1" --json status | json_true '.volumes[0].role == "follower"' || FOLLOWS_SINCE=$(now_ms)
	[ $(($(now_ms) - FOLLOWS_SINCE)) -gt "$2" ]
}

hook_fails() {
	# The previous fault has restarted a daemon. Until a daemon has known a leader for two suspect
	# timeouts, it assumes that the cluster is starting, and reports "no leader" only after a lease.
	FOLLOWS_SINCE=$(now_ms)
	must 30 "node $OTHER knows an established leader" has_followed_for "$OTHER" $((2 * SUSPECT_MS + 1000))
	before
	WRITABLE=$NOBODY
	touch "$LAB/refuse"
	expect_exit 0 tool "$LAB_LEADER" resign "$LAB_VOLUME"
	WITHIN_MS=4000 # The hosts campaign in turn, so this node's fault starts later.
	told "reconcile fails" "$OTHER" hook-fails "no leader: The reconcile hook failed on this node" \
		"RingfenceNoLeader .*hook-fails" "- this one was not promoted"
	rm "$LAB/refuse"
	expect_exit 0 tool "$OTHER" resume
}

host_sick() {
	touch "$LAB/sick$OTHER"
	told "host check fails" "$OTHER" barred 'The health command of this node fails' \
		"RingfenceTrouble .*barred" "- this one was not promoted"
	rm "$LAB/sick$OTHER"
}

service_broken() {
	touch "$LAB/broken"
	told "service broken" "$LAB_LEADER" service-fails 'leader-command fails on this leader' \
		"RingfenceServiceFails .*leads vol0" "- Pacemaker monitors its services itself"
	rm "$LAB/broken"
}

# Node 3 is never disconnected, because it runs Prometheus.
host_cut() {
	local cut=$((LAB_LEADER == 1 ? 2 : 1))
	lab_cut "$cut"
	WITHIN_MS=$BY_DISK_MS
	told "host cut off" "$LAB_LEADER" no-multicast "Node $cut .*receives no network heartbeats from this host.*ringfence doctor" \
		"RingfenceMulticastLost .*switched to unicast" "- the volume is led and written as before"
	lab_heal "$cut"
}

# The timings are longer than in other tests, so that machine load does not cause a fault.
lab_begin 3 --heartbeat 500ms --suspect ${SUSPECT_MS}ms --isolation 3s --lease 6s --slot-timeout 3s --in-flight 7s
lab_path 1 # All three nodes share this path.
LAB_PATH_DEV[2]=${LAB_PATH_DEV[1]}
LAB_PATH_DEV[3]=${LAB_PATH_DEV[1]}
mkdir -m 755 "$LAB/hooks"
# shellcheck disable=SC2016 # of the hook
printf '#!/bin/sh\n[ "$1" != reconcile ] || [ ! -e %s/refuse ] || exit 1\necho "$RINGFENCE_NODE_ID $1 $2 $RINGFENCE_REASON: $RINGFENCE_DESC" >>%s/tells\n' \
	"$LAB" "$LAB" >"$LAB/hooks/10-note"
chmod 755 "$LAB/hooks/10-note"
: >"$LAB/tells"
lab_target
lab_nodes $ALL
for i in $ALL; do
	ip netns exec "$LAB_TAG-n$i" "$LAB_BIN/ringfence-exporter" --socket "$(lab_socket "$i")" --listen "10.99.0.$i:9847" >"$LAB/exporter$i.log" 2>&1 &
	LAB_PIDS+=($!)
done
sed 's/^\( *for:\) .*/\1 1s/; s/_seconds\(.*\) > 30$/_seconds\1 > 2/' "$LAB_ROOT/tools/integration/grafana/ringfence-alerts.yml" >"$LAB/alerts.yml"
cat >"$LAB/prometheus.yml" <<-END
	global: {scrape_interval: 1s, scrape_timeout: 1s, evaluation_interval: 1s}
	rule_files: [alerts.yml]
	scrape_configs:
	  - job_name: ringfence
	    static_configs: [{targets: ['10.99.0.1:9847', '10.99.0.2:9847', '10.99.0.3:9847']}]
END
ip netns exec "$LAB_TAG-n3" "$prometheus" --config.file="$LAB/prometheus.yml" --storage.tsdb.path="$LAB_DISKS/prometheus" \
	--web.listen-address=127.0.0.1:9090 --log.level=error >"$LAB/prometheus.log" 2>&1 &
LAB_PIDS+=($!)
scraped() {
	[ "$(in_node 3 curl -s -m 2 'http://127.0.0.1:9090/api/v1/query?query=count(ringfence_epoch)' | jq -r '.data.result[0].value[1]')" = 3 ]
}
must 40 "Prometheus reads all three" scraped
say "$(printf '%-17s' "seconds until told")$(printf '%9s' "${places[@]}")"

# RF_FAULTS selects a subset of the faults.
for fault in ${RF_FAULTS:-server_dead server_hangs fencer_hangs disk_fails multicast_dies host_cut nobody_wants majority_lost daemon_dead hook_fails host_sick service_broken disk_hangs}; do
	before
	$fault
	over "$fault"
done
say "told: ${#ROWS[@]} faults in ${#places[@]} places, each once, and over when it was over"
for why in "${WHY[@]}"; do
	say "nothing to say: $why"
done
