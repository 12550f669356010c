# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part starts, stops and queries the daemons. The daemon of node N logs to $LAB/nodeN.log.

declare -gA LAB_DAEMON # Maps each node to the process ID of its daemon.
LAB_HOST=()            # Maps each node to its host name, if the test sets one.
LAB_PROGRAM=()         # Maps each node to a daemon program that replaces the one of this build.
LAB_ENTER=()           # Maps each node to a wrapper command that prepares its mount namespace.

# lab_socket NODE: print the path of the control socket.
lab_socket() {
	say "$LAB/node$1.sock"
}

# ---- starting and stopping ----

# lab_spawn_daemon NODE: start the daemon and set LAB_DAEMON[NODE]. LAB_UNDER is an optional wrapper
# command, which must exec the daemon. Other kinds of host redefine this function.
lab_spawn_daemon() {
	local i=$1
	# With in_node, $! would be a subshell and not the daemon. The stop of an NBD volume writes back each loop
	# device on FUSE, so such a daemon must not list the paths of other hosts and other tests.
	# shellcheck disable=SC2016 # expanded by the inner shell
	ip netns exec "$LAB_TAG-n$i" unshare --uts sh -ec '[ -z "$1" ] || printf %s "$1" >/proc/sys/kernel/hostname
		if [ "$2" = target ]; then
			mount -t tmpfs tmpfs /sys/block
			[ -z "$3" ] || ln -s "../class/block/${3##*/}" /sys/block
		fi
		[ -z "$4" ] || mount -nt cgroup2 -o "$4" cgroup2 /sys/fs/cgroup
		shift 4; exec "$@"' - \
		"${LAB_HOST[i]-}" "${LAB_FENCE:-target}" "${LAB_PATH_DEV[$i]-}" "${LAB_CGROUP_OPTIONS-}" \
		${LAB_ENTER[i]-} ${LAB_UNDER-} "${LAB_PROGRAM[i]-$LAB_BIN/ringfenced}" --config "$LAB/node$i.conf" \
		--socket "$(lab_socket "$i")" >>"$LAB/node$i.log" 2>&1 &
	LAB_DAEMON[$i]=$!
	LAB_PIDS+=($!)
}

# lab_node NODE: write $LAB/nodeNODE.conf unless it exists, and start the daemon.
lab_node() {
	[ -f "$LAB/node$1.conf" ] || lab_conf "$1" >"$LAB/node$1.conf"
	lab_spawn_daemon "$1"
}

# lab_nodes NODE...: call lab_node for each node.
lab_nodes() {
	local i
	for i in "$@"; do
		lab_node "$i"
	done
}

# lab_is_daemon_running NODE: succeed if the daemon of the node is running.
lab_is_daemon_running() {
	lab_is_running "${LAB_DAEMON[$1]}"
}

# lab_has_daemon_exited NODE: succeed if the daemon of the node has exited.
lab_has_daemon_exited() {
	lab_has_exited "${LAB_DAEMON[$1]}"
}

# lab_signal SIGNAL NODE: signal the daemon, and print a mark (see lab_mark) taken just before.
lab_signal() {
	"$LAB_BIN/rf-mark" "$(kill -l "$1")" "${LAB_DAEMON[$2]}"
}

# lab_signal_holder SIGNAL NODE: signal the state holder process of the daemon.
lab_signal_holder() {
	pkill "-$1" -P "${LAB_DAEMON[$2]}" -x ringfence-will
}

# lab_kill_node NODE: kill the daemon, and set LAB_MARK to the moment of the signal.
lab_kill_node() {
	LAB_MARK=$(lab_signal KILL "$1")
	wait "${LAB_DAEMON[$1]}" 2>/dev/null
	unset "LAB_DAEMON[$1]"
}

# lab_kill_with_holder NODE: kill the daemon and its state holder process, as a host crash does. The
# slot of the node remains unchanged, and its peers receive no exit message.
lab_kill_with_holder() {
	lab_signal_holder KILL "$1"
	lab_kill_node "$1"
}

# lab_stop_node NODE: shut the daemon down, which closes its slot. Fail unless it exits with 0.
lab_stop_node() {
	kill -TERM "${LAB_DAEMON[$1]}"
	must 4 "the daemon of node $1 ends after TERM" lab_has_exited "${LAB_DAEMON[$1]}"
	wait "${LAB_DAEMON[$1]}" || lab_fail "the daemon of node $1 left with exit $?"
	unset "LAB_DAEMON[$1]"
}

# Stop all daemons and writers at exit, while the servers that they use still run. This handler must
# not be registered for virtual machines, whose process IDs belong to another kernel.
lab_stop_local_nodes() {
	local pid
	lab_resume_processes
	for pid in "${LAB_DAEMON[@]}" "${LAB_WRITER[@]}"; do
		kill -TERM "$pid" 2>/dev/null
	done
	for pid in "${LAB_DAEMON[@]}" "${LAB_WRITER[@]}"; do
		lab_stop_process "$pid"
	done
}

# ---- queries ----

# tool NODE ARGUMENT...: run the command-line tool against the daemon of the node.
tool() {
	local i=$1
	shift
	"$LAB_BIN/ringfence" --socket "$(lab_socket "$i")" "$@"
}

# lab_query_role NODE: return the exit status of `ringfence is-leader`, which has its own timeout.
lab_query_role() {
	tool "$1" is-leader "$LAB_VOLUME" >/dev/null 2>&1
}

# lab_is_leader NODE: succeed if the daemon replies that it leads.
lab_is_leader() {
	lab_query_role "$1"
}

# lab_status_is NODE FILTER: succeed if the jq filter is true for the status of the node.
lab_status_is() {
	tool "$1" --json status | json_true "$2" >/dev/null
}

# lab_is_not_leader NODE: succeed only if the daemon replies that it does not lead.
lab_is_not_leader() {
	lab_query_role "$1"
	[ $? -eq 1 ]
}

# lab_leader [EXCLUDED-NODE]: print a node that reports that it leads. Return 1 if there is none.
lab_leader() {
	local i
	for i in "${!LAB_DAEMON[@]}"; do
		if [ "$i" != "${1-}" ] && lab_is_leader "$i"; then
			say "$i"
			return 0
		fi
	done
	return 1
}

# Set LAB_LEADER to the leader. Return 1 if no node leads.
lab_find_leader() {
	LAB_LEADER=$(lab_leader)
}

# lab_find_other_leader NODE: set LAB_LEADER if another node leads. Otherwise return 1 and leave it
# unchanged.
lab_find_other_leader() {
	local found
	found=$(lab_leader "$1") && LAB_LEADER=$found
}

# lab_knows_leader NODE LEADER: succeed if NODE reports that LEADER leads.
lab_knows_leader() {
	tool "$1" leader "$LAB_VOLUME" | grep -q "^node $2 "
}

# lab_has_heard NODE PEER: succeed if the node has received a datagram from the peer.
lab_has_heard() {
	tool "$1" --json nodes | json_true ".nodes[] | select(.node == $2) | .net_age_ms != null" >/dev/null
}

# lab_epoch NODE [VOLUME]: print the current epoch according to the node.
lab_epoch() {
	tool "$1" --json leader "${2:-$LAB_VOLUME}" | sed -n 's/.*"epoch": *\([0-9]*\).*/\1/p' | head -n 1
}

# ---- logs ----

# lab_has_logged NODE PATTERN: succeed if a log line matches the extended regular expression.
lab_has_logged() {
	grep -Eq -- "$2" "$LAB/node$1.log"
}

# lab_count_log_lines NODE: print the number of lines in the log of the node.
lab_count_log_lines() {
	wc -l <"$LAB/node$1.log"
}

# lab_has_logged_since NODE COUNT PATTERN: do the same as lab_has_logged, but skip COUNT lines.
lab_has_logged_since() {
	tail -n "+$(($2 + 1))" "$LAB/node$1.log" | grep -Eq -- "$3"
}

# `ip netns exec` hides the control groups, so a host of a pool mounts them again with these options. Other options
# would change those of the whole machine (apply_cgroup_root_flags() in kernel/cgroup/cgroup.c).
lab_cgroup_options() {
	findmnt -nt cgroup2 -o FS-OPTIONS | head -n 1
}
