# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Daemons that restart, behind lab.sh. The test stands for the service manager.

# restart_ends SIGNAL NODE: its daemon is gone. RESTART_LINE: where its log went on.
restart_ends() {
	RESTART_LINE=$(lab_lines "$2")
	kill "-$1" "${LAB_DAEMON[$2]}"
	wait "${LAB_DAEMON[$2]}" 2>/dev/null
	RESTART_EXIT=$?
	unset "LAB_DAEMON[$2]"
}

# restart_says NODE PATTERN: since then.
restart_says() {
	must 15 "node $1 says: $2" lab_said_since "$1" "$RESTART_LINE" "$2"
}

# restart SIGNAL NODE: the next daemon goes on with the life.
restart() {
	restart_ends "$1" "$2"
	lab_node "$2"
	restart_says "$2" ' resumed '
}

# epoch_at NODE [VOLUME]
epoch_at() {
	tool "$1" --json leader "${2:-$LAB_VOLUME}" | jq .epoch
}

# Every event, to $LAB/eventsNODE; one waits while $LAB/EVENT-waits is there.
restart_hooks() {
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

# restart_session NODE VOLUME: `ringfence run`, whose pid is in SESSION.
restart_session() {
	rm -f "$LAB/runs"
	"$LAB_BIN/ringfence" --socket "$(lab_socket "$1")" run "$2" -- \
		sh -c "touch $LAB/runs; exec sleep 1000" 2>>"$LAB/run.log" &
	SESSION=$!
	LAB_PIDS+=("$SESSION")
	must 5 "the command of a session runs" test -e "$LAB/runs"
}

# session_lost PID
session_lost() {
	must 10 "the session ends" lab_gone "$1"
	wait "$1"
	expect "it says that it lost" [ $? -eq 110 ]
}

# The names of all that runs on a node, sorted.
processes_of() {
	ip netns pids "$LAB_TAG-n$1" | xargs -r ps -o comm= | sort | paste -sd ' '
}
