# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This part restarts daemons, with the test in the role of the service manager.

# restart_end_daemon SIGNAL NODE: signal the daemon and wait for its exit. Set RESTART_EXIT to its exit
# status, and RESTART_LINE to the length of its log before the signal.
restart_end_daemon() {
	RESTART_LINE=$(lab_count_log_lines "$2")
	kill "-$1" "${LAB_DAEMON[$2]}"
	wait "${LAB_DAEMON[$2]}" 2>/dev/null
	RESTART_EXIT=$?
	unset "LAB_DAEMON[$2]"
}

# restart_await_log NODE PATTERN: wait for a matching log line after the last restart_end_daemon.
restart_await_log() {
	must 15 "node $1 logs: $2" lab_has_logged_since "$1" "$RESTART_LINE" "$2"
}

# restart_daemon SIGNAL NODE: replace the daemon, and wait until the new one has resumed.
restart_daemon() {
	restart_end_daemon "$1" "$2"
	lab_node "$2"
	restart_await_log "$2" ' resumed '
}

# restart_install_hook NODE: install a hook that appends each event to $LAB/eventsNODE, and print its
# configuration section. The hook blocks for as long as the file $LAB/EVENT-waits exists.
restart_install_hook() {
	mkdir -p "$LAB/hooks$1"
	cat >"$LAB/hooks$1/10-note" <<-END
		#!/bin/sh
		echo "\$1 \$2 \$4" >>"$LAB/events$1"
		[ -e "$LAB/\$1-waits" ] || exit 0
		while [ -e "$LAB/\$1-waits" ]; do sleep 0.05; done
		echo "waited"
	END
	chmod 755 "$LAB/hooks$1" "$LAB/hooks$1/10-note"
	printf '[hooks]\ndir = %s\n' "$LAB/hooks$1"
}

# restart_open_session NODE VOLUME: start `ringfence run`, and set SESSION to its process ID.
restart_open_session() {
	rm -f "$LAB/runs"
	"$LAB_BIN/ringfence" --socket "$(lab_socket "$1")" run "$2" -- \
		sh -c "touch $LAB/runs; exec sleep 1000" 2>>"$LAB/run.log" &
	SESSION=$!
	LAB_PIDS+=("$SESSION")
	must 5 "the command of a session runs" test -e "$LAB/runs"
}

# expect_session_lost PID: wait until `ringfence run` exits because the leadership was lost.
expect_session_lost() {
	must 10 "the session ends" lab_has_exited "$1"
	wait "$1"
	expect "the session does not report the lost leadership" [ $? -eq 110 ]
}

# list_node_processes NODE: print the sorted names of the processes on the host.
list_node_processes() {
	ip netns pids "$LAB_TAG-n$1" | xargs -r ps -o comm= | sort | paste -sd ' '
}
