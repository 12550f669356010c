#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
#
# tests/system/admin/random.sh [SEED...]
#
# Each seed creates a cluster, runs random administrative tasks on it, and removes it. A third of the
# commands are killed midway and repeated. A command that fails must succeed after the advice of its
# messages has been followed. After each task, the service must run on exactly one host, its data must
# be intact, and the first line of the status must be true on every member. Each seed also makes a
# mistake on a standby. Whenever the status names the next leader, the test may cut the power, and the
# service must then run on that host. A seed repeats the tasks, but not the timing of the processes.
LAB_NAME='admin'
. "$(dirname "$0")/../../lib/lab.sh"
. "$(dirname "$0")/hosts.sh"

TASKS_PER_SEED=5
MEMBERS=()
RUNNER= # The host on which the service runs.

fail() {
	lab_fail "seed $SEED: $*"$'\n'"$(grep -v "no WWID\|fence = expiry,\|no default gateway" "$LAB/seed$SEED.log" | tail -n 30)"
}

log() {
	say "$*" >>"$LAB/seed$SEED.log"
}

# pick VARIABLE WORD...: a command substitution would not advance $RANDOM.
pick() {
	local -n result=$1
	shift
	local words=("$@")
	# shellcheck disable=SC2034 # The caller reads this reference.
	result=${words[RANDOM % $#]}
}

# Set OTHERS to the members except the given host.
list_others() {
	local host
	OTHERS=()
	for host in "${MEMBERS[@]}"; do
		[ "$host" = "$1" ] || OTHERS+=("$host")
	done
}

# ---- running commands ----

run() {
	log "$1# ${*:2}"
	on "$1" env -C "${DIRECTORY:-/}" "${@:2}" >"$LAB/out" 2>&1 </dev/null
	local status=$?
	cat "$LAB/out" >>"$LAB/seed$SEED.log"
	return $status
}

# follow_advice HOST: do what the messages in $LAB/out advise. A message that this function does not
# understand fails the test.
follow_advice() {
	local text command='`([^`]*)`'
	text=$(tr '\n' ' ' <"$LAB/out")
	if [[ $text =~ Node\ [0-9]+\ \(([a-d])\)\ is\ paused\.\ Run\ $command\ on\ that\ host ]]; then
		run "${BASH_REMATCH[1]}" sh -c "${BASH_REMATCH[2]}"
	elif [[ $text =~ \(([a-d])\)\ has\ not\ left.*Stop\ ringfenced\ on\ that\ host ]]; then
		run "${BASH_REMATCH[1]}" systemctl stop ringfenced || grep -q 'powered off, and add --force' <<<"$text"
	elif [[ $text =~ [Rr]un\ $command\ on\ ([a-d])(,\ and\ repeat|\.) ]]; then
		run "${BASH_REMATCH[2]}" sh -c "${BASH_REMATCH[1]}"
	elif [[ $text =~ is\ obsolete,\ run\ $command,\ and\ repeat ]]; then
		run "$1" sh -c "${BASH_REMATCH[1]} --yes"
	elif [[ $text =~ Unit\ app.service\ cannot\ be\ used.*run\ this\ command\ again ]]; then
		install_app "$1"
	elif [[ $text =~ interrupts\ it\.\ Add\ (--[a-z]+), ]]; then
		ADVISED_OPTIONS+=("${BASH_REMATCH[1]}")
	else
		fail "the message gives no advice that can be followed"
	fi || fail "the advice has failed"
}

# interrupt HOST ARGUMENT...: start ringfence, and kill either the caller or all of its processes. The
# moment is a part of the seed, so the test sleeps.
interrupt() {
	local host=$1 victims delay_ms=$((RANDOM % 900))
	pick victims caller caller 'caller and worker'
	log "$host# ringfence ${*:2} (killing the $victims after $delay_ms ms)"
	on "$host" rm -f /run/caller
	# shellcheck disable=SC2016 # expanded by the inner shell
	on "$host" env -C "${DIRECTORY:-/}" sh -c 'echo $$ >/run/caller; exec ringfence "$@"' sh "${@:2}" >>"$LAB/seed$SEED.log" 2>&1 </dev/null &
	sleep "0.$(printf %03d $delay_ms)"
	on "$host" pkill -KILL -F /run/caller 2>/dev/null
	[ "$victims" = caller ] || on "$host" pkill -KILL -x ringfence-op
	wait $!
	KILLS=$((KILLS + 1))
	DIRECTORY=
	[ "$2" = move ] || return 0
	# Only a move can cause an outage. The daemon completes a move that has begun.
	wait_until 60 is_settled || fail "the service runs nowhere after the move was killed"
}

is_settled() {
	if find_runner; then
		first_line_is "$RUNNER" "^data runs on $RUNNER\."
	else
		is_stop_shown
	fi
}

# task HOST ARGUMENT...: run ringfence until it succeeds.
task() {
	local advice ADVISED_OPTIONS=()
	[ $((RANDOM % 3)) != 0 ] || interrupt "$@"
	for ((advice = 0; advice < 3; advice++)); do
		run "$1" ringfence "${@:2}" "${ADVISED_OPTIONS[@]}" && return
		ADVICE=$((ADVICE + 1))
		follow_advice "$1"
	done
	fail "following the advice goes in a circle"
}

# ---- checks ----

# Set RUNNER and succeed if the service runs. All hosts are asked, not only the members.
find_runner() {
	local host runners=()
	for host in a b c d; do
		! runs_app "$host" || runners+=("$host")
	done
	[ ${#runners[@]} -lt 2 ] || ! runs_app "${runners[0]}" || fail "the service runs on ${runners[*]}"
	RUNNER=${runners[0]-}
	[ -n "$RUNNER" ]
}

# Set STANDBY to the host that all members name as the next leader. The fence `expiry` protects
# nothing, which the line must say.
is_status_true() {
	local host
	STANDBY=
	for host in "${MEMBERS[@]}"; do
		[[ $(first_line "$host") =~ ^data\ runs\ on\ $RUNNER\.\ NOT\ protected:\ no\ fence.*when\ (${STANDBY:-[a-d]})\ takes ]] || return 1
		STANDBY=${BASH_REMATCH[1]}
	done
	list_others "$RUNNER"
	[[ " ${OTHERS[*]} " = *" $STANDBY "* ]]
}

check_cluster() {
	local host
	wait_until "${1-30}" find_runner || fail "the service runs nowhere: $(first_line "${MEMBERS[0]}")"
	wait_until 30 is_status_true ||
		fail "the service runs on $RUNNER: $(for host in "${MEMBERS[@]}"; do first_line "$host"; done)"
	run "$RUNNER" sh -ec "[ $WRITES = 0 ] || grep -qx $SEED.$WRITES /srv/data/last
		echo $SEED.$((WRITES + 1)) >/srv/data/last; sync /srv/data/last" || fail "the last write is lost"
	WRITES=$((WRITES + 1))
}

# ---- tasks ----

task_move() {
	local host target
	list_others "$RUNNER"
	pick host "${MEMBERS[@]}"
	pick target "${OTHERS[@]}"
	[ $((RANDOM % 3)) != 0 ] || run "$target" ringfence pause
	wait_until 30 on "$host" sh -c "ringfence nodes | grep -c paused | grep -qx $(on "$target" ringfence nodes | grep -c paused)"
	task "$host" move data --to "$target"
	run "$target" ringfence resume
	runs_app "$target" || fail "the service does not run on $target"
}

task_move_from_mount() {
	local before=$RUNNER
	DIRECTORY=/srv/data
	task "$RUNNER" move data
	DIRECTORY=
	find_runner || fail "the service runs nowhere after the move from $before"
}

task_add_host() {
	local host new=() member
	for host in a b c d; do
		[[ " ${MEMBERS[*]} " = *" $host "* ]] || new+=("$host")
	done
	[ ${#new[@]} != 0 ] || { task_retire && return; }
	pick host "${new[@]}"
	pick member "${MEMBERS[@]}"
	if [ $((RANDOM % 3)) = 0 ]; then
		rm "$(host_root "$host")/lib/systemd/system/app.service"
		on "$host" systemctl daemon-reload
	fi
	task "$host" join "$member" --ssh "$SSH"
	MEMBERS+=("$host")
}

task_retire() {
	local old host
	[ ${#MEMBERS[@]} -gt 2 ] || { task_add_host && return; }
	pick old "${MEMBERS[@]}"
	list_others "$old"
	MEMBERS=("${OTHERS[@]}")
	pick host "${MEMBERS[@]}"
	if [ $((RANDOM % 2)) = 0 ]; then
		task "$host" retire "$old" --yes
	else
		host_off "$old"
		check_cluster
		task "$host" retire "$old" --force --yes
		host_on "$old"
	fi
	check_cluster
	! run "$old" ringfence rotate-key || fail "a retired host has changed the key"
	run "$old" ringfence remove prod --yes || run "$old" ringfence remove prod --yes --local
	[ ! -e "$(host_root "$old")/etc/ringfence/ringfence.conf" ] || fail "the retired host keeps its configuration"
}

task_reinstall() {
	local host member
	pick host "${MEMBERS[@]}"
	list_others "$host"
	pick member "${OTHERS[@]}"
	host_off "$host"
	host_wipe "$host"
	host_on "$host"
	task "$host" join "$member" --ssh "$SSH"
}

task_power_failure() {
	local dead=$RUNNER promised=$STANDBY
	log "$dead loses power"
	host_off "$dead"
	wait_until 30 find_runner || fail "no host has taken over"
	[ "$RUNNER" = "$promised" ] || fail "$RUNNER has taken over, although the status named $promised"
	wait_until 30 first_line_is "$RUNNER" "because $dead stopped responding" || fail "$(first_line "$RUNNER")"
	host_on "$dead"
}

has_withdrawn_promise() {
	! first_line_is "$RUNNER" "when $1 takes over"
}

# After a harmful mistake, the status has time for a rehearsal. The test then relies on its promise.
task_sabotage() {
	local name victim=$STANDBY seconds=15
	pick name "${HARMFUL[@]}" "${HARMLESS[@]}" "${HARMLESS[@]}"
	tasks[-1]+=":$name"
	[[ " ${HARMFUL[*]} " = *" $name "* ]] || seconds=1
	wait_until 30 on "$victim" test ! -e /dev/ringfence/vol0 || fail "$victim has not stopped the service"
	run "$victim" sh -ec "${MISTAKE[$name]}" || fail "the mistake $name cannot be made"
	wait_until $seconds has_withdrawn_promise "$victim"
	if [[ $(first_line "$RUNNER") =~ when\ ([a-d])\ takes\ over ]]; then
		STANDBY=${BASH_REMATCH[1]}
		task_power_failure
	elif [ $seconds = 1 ]; then
		fail "the mistake $name raises a false alarm: $(first_line "$RUNNER")"
	fi
	run "$victim" sh -ec "${REPAIR[$name]}" || fail "the mistake $name cannot be repaired"
	wait_until 30 on "$victim" sh -c '! ringfence nodes | grep rehearsal-fails' || fail "$victim does not notice the repair"
}

task_rotate_key() {
	local host
	pick host "${MEMBERS[@]}"
	task "$host" rotate-key
	for host in "${MEMBERS[@]}"; do
		cmp "$(host_root "$host")/etc/ringfence/key" "$(host_root "$RUNNER")/etc/ringfence/key" || fail "the keys differ"
	done
}

task_grow() {
	local host
	pick host "${MEMBERS[@]}"
	task "$host" grow data
}

# A changed mount option needs a stop of the service, which the message advises.
task_change_service() {
	local host options
	pick host "${MEMBERS[@]}"
	pick options noatime relatime
	task "$host" "${SERVICE[@]}" --mount-options "$options"
}

task_handover() {
	local before=$RUNNER
	run "$RUNNER" sh -ec "rm -f /srv/data/unsynced; echo $SEED.$WRITES >/srv/data/unsynced; ringfence handover vol0" ||
		fail "the handover has failed"
	! runs_app "$before" || fail "the service stays on $before"
	wait_until 30 find_runner || fail "the service runs nowhere after the handover"
	run "$RUNNER" grep -x "$SEED.$WRITES" /srv/data/unsynced || fail "the handover has lost a file"
}

# Print how often the application has started, on all hosts together.
count_starts() {
	local host
	for host in a b c d; do
		cat "$(host_root "$host")/opt/app/log/output" 2>/dev/null
	done | grep -c '^started$'
}

# task_on_any_member ARGUMENT...
task_on_any_member() {
	local host
	pick host "${MEMBERS[@]}"
	task "$host" "$@"
}

# Set RUNNER to the leader, and succeed if all members show the stop and name a standby.
is_stop_shown() {
	local host
	for host in "${MEMBERS[@]}"; do
		first_line_is "$host" "^data was stopped by .*seed $SEED.*when [a-d] takes" || return
		! on "$host" ringfence -q is-leader vol0 || RUNNER=$host
	done
}

await_stop() {
	wait_until 40 is_stop_shown || fail "the stop is not shown: $(for host in "${MEMBERS[@]}"; do first_line "$host"; done)"
}

# Whatever follows a stop, the application must not start before `ringfence start`.
task_stop() {
	local unmount event starts host
	pick unmount '' --unmount
	pick event move power_failure blackout setup restart_daemons
	tasks[-1]+=":$event"
	task_on_any_member stop data --reason "seed $SEED" $unmount
	! find_runner || fail "the service still runs on $RUNNER"
	starts=$(count_starts)
	await_stop
	case $event in
	move) task_on_any_member move data ;;
	power_failure)
		host_off "$RUNNER"
		list_others "$RUNNER"
		wait_until 30 on "${OTHERS[0]}" sh -c "ringfence leader vol0 | grep -vw $RUNNER" || fail "no host has taken over"
		host_on "$RUNNER"
		;;
	blackout)
		for host in "${MEMBERS[@]}"; do host_off "$host"; done
		for host in "${MEMBERS[@]}"; do host_on "$host"; done
		;;
	setup) task_on_any_member "${SERVICE[@]}" ;;
	restart_daemons) run "$RUNNER" systemctl restart ringfenced ringfence-supervisor ;;
	esac
	await_stop
	if [ -n "$unmount" ]; then
		! run "$RUNNER" mountpoint /srv/data || fail "the filesystem is mounted"
	else
		wait_until 30 on "$RUNNER" mountpoint /srv/data || fail "the filesystem is not mounted"
	fi
	! find_runner && [ "$(count_starts)" = "$starts" ] || fail "the stopped service has started"
	task_on_any_member start data
	find_runner || fail "the service runs nowhere after the start"
}

task_restart() {
	local before=$RUNNER starts
	starts=$(count_starts)
	task_on_any_member restart data
	runs_app "$before" && [ "$(count_starts)" -gt "$starts" ] || fail "the service was not restarted on $before"
	wait_until 10 on "$before" sh -c 'ringfence --json history --volume vol0 |
		jq -e ".volumes[0].events[-1] | .state == \"running\" and .request == \"restart\""' ||
		fail "the history lacks the restart"
}

# has_addresses COUNT: succeed if the runner has that many of the two addresses of the service.
has_addresses() {
	[ "$(on "$RUNNER" ip -o address | grep -c ' 10.99.0.2[01]/')" = "$1" ]
}

# set_key ASSIGNMENT [OPTION]: the change must reach all members, and must not restart the application.
set_key() {
	local host starts file=etc/ringfence/services/data.conf
	starts=$(count_starts)
	task_on_any_member service set data "$@"
	for host in "${MEMBERS[@]}"; do
		cmp "$(host_root "$host")/$file" "$(host_root "$RUNNER")/$file" || fail "the service files differ"
	done
	check_cluster
	[ "$(count_starts)" = "$starts" ] || fail "$1 has restarted the service"
}

task_set_address() {
	set_key address+=10.99.0.21/24
	wait_until 30 has_addresses 2 || fail "the address was not added"
	set_key address-=10.99.0.21/24 --restart
	wait_until 30 has_addresses 1 || fail "the address was not removed"
}

# Succeed if the host has joined and no member names it as the next leader.
stays_out() {
	on "$1" ringfence --json status | json_true '.daemon.drained_unix_ms and .volumes[0].role == "follower"' &&
		! first_line_is "$RUNNER" "when $1 takes"
}

task_drain() {
	local drained
	pick drained "${MEMBERS[@]}" "$RUNNER"
	task_on_any_member drain "$drained"
	find_runner && [ "$RUNNER" != "$drained" ] || fail "the service has not left $drained"
	host_off "$drained"
	host_on "$drained"
	wait_until 30 stays_out "$drained" || fail "the reboot has ended the drain: $(first_line "$RUNNER")"
	! run "$RUNNER" ringfence move data --to "$drained" || fail "a drained host has accepted the service"
	task_on_any_member admit "$drained"
	wait_until 30 on "$RUNNER" sh -c "! ringfence nodes | grep -E 'drained|paused'" || fail "$drained was not admitted"
}

task_rebalance() {
	local target
	list_others "$RUNNER"
	pick target "${OTHERS[@]}"
	set_key "prefer=$target"
	wait_until 30 first_line_is "$RUNNER" "when $target takes" || fail "$target is not preferred: $(first_line "$RUNNER")"
	task_on_any_member rebalance
	check_cluster
	[ "$RUNNER" = "$target" ] || fail "the service runs on $RUNNER instead of $target"
	set_key prefer=
}

# ---- tasks of a pool ----

POOL=(init prod --pool vms --nodes 4 --data "${POOL_LUN}data1" --quorum-disk "${POOL_LUN}quorum1" --fence expiry
	--profile fast --yes)

task_add_pool() {
	local host
	pick host "${MEMBERS[@]}"
	[ -n "$POOL_NODES" ] || task "$host" "${POOL[@]}"
	: "${POOL_NODES:=4}"
}

# pool_task PATTERN COUNT ARGUMENT...: run ringfence while a member holds a lock. Afterwards, the lock must
# still be held, and COUNT lines of each configuration must match PATTERN.
pool_task() {
	local host holder
	task_add_pool
	for host in "${MEMBERS[@]}"; do
		run "$host" ringfence wait vms --leader --timeout 30s || fail "$host is not in the pool"
	done
	pick holder "${MEMBERS[@]}"
	run "$holder" systemd-run --collect --unit holder ringfence lock -n vms held -- sleep infinity
	wait_until 30 on "$holder" sh -c 'ringfence locks | grep "^held .* held "' || fail "$holder does not get the lock"
	pick host "${MEMBERS[@]}"
	task "$host" "${@:3}"
	for host in "${MEMBERS[@]}"; do
		run "$host" ringfence lock -n -E 99 vms held -- true
		[ $? = 99 ] || fail "the lock is not held for $host"
		[ "$(grep -c "$1" "$(host_root "$host")/etc/ringfence/ringfence.conf")" = "$2" ] ||
			fail "$host has an outdated configuration"
	done
	run "$holder" sh -c 'systemctl -q is-active holder && systemctl stop holder' || fail "$holder has lost its lock"
}

task_change_luns() {
	local options=(--device-remove --device-add)
	HAS_LUN=$((!HAS_LUN))
	pool_task data2 $HAS_LUN change vms "${options[HAS_LUN]}" "${POOL_LUN}data2" --yes
}

# The command restarts each daemon, which must be back within the shortest lease of the volume and the pool.
# The profile `fast` leaves 0.9 s for that, but a restart can take 1.3 s while four labs share two cores.
task_change_pool() {
	local suspect
	task_add_pool
	run "$RUNNER" ringfence change vol0 --lease 4s --yes || fail "the lease of the volume cannot be changed"
	POOL_DISK=$((3 - POOL_DISK)) POOL_NODES=$((POOL_NODES + RANDOM % 2))
	pick suspect 500ms 600ms
	pool_task "quorum$POOL_DISK" 1 change vms --disks "${POOL_LUN}quorum$POOL_DISK" --nodes $POOL_NODES \
		--suspect "$suspect" --lease 4s --yes
}

# ---- the whole cluster ----

# A quarter of the clusters begins with the pool, and gets its volume later.
create_cluster() {
	local first second
	MEMBERS=(a b c d)
	pick first "${MEMBERS[@]}"
	list_others "$first"
	pick second "${OTHERS[@]}"
	MEMBERS=("$first" "$second")
	init_command "$first" "$second"
	POOL_NODES='' POOL_DISK=1 HAS_LUN=0
	if [ $((RANDOM % 4)) = 0 ]; then
		POOL_NODES=4
		task "$first" "${POOL[@]}" --hosts "$first,$second" --ssh "$SSH"
	else
		task "$first" "${INIT[@]}"
	fi
	task "$second" join "$first" --ssh "$SSH"
	[ -z "$POOL_NODES" ] || task "$second" "${INIT[@]:0:2}" "${INIT[@]:4}"
	task "$first" "${SERVICE[@]}"
}

remove_cluster() {
	local host
	pick host "${MEMBERS[@]}"
	task "$host" remove prod --yes
	! find_runner || fail "the service still runs on $RUNNER"
	for host in a b c d; do
		[ ! -e "$(host_root "$host")/etc/ringfence/ringfence.conf" ] || fail "$host keeps its configuration"
	done
	# A disk from which the area has moved still points to the other disk.
	fallocate --punch-hole --length 64M "$LAB_DISKS/quorum$((3 - POOL_DISK))"
}

hosts_begin a b c d
[ $# != 0 ] || set -- 1 2
for SEED; do
	RANDOM=$SEED WRITES=0 KILLS=0 ADVICE=0 tasks=()
	sabotage_at=$((RANDOM % TASKS_PER_SEED))
	create_cluster
	check_cluster 0
	while [ ${#tasks[@]} -lt $TASKS_PER_SEED ]; do
		pick next move move_from_mount add_host add_host add_host retire reinstall power_failure rotate_key grow \
			change_service handover add_pool change_luns change_luns change_pool change_pool stop stop stop restart \
			set_address drain rebalance
		[ ${#tasks[@]} != $sabotage_at ] || next=sabotage
		tasks+=("$next")
		"task_$next"
		check_cluster
	done
	remove_cluster
	say "seed $SEED passed: ${tasks[*]}; $KILLS commands killed, advice followed $ADVICE times"
done
