# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# A service manager that only listens, for scripts that source lab.sh. After notify_listen
# every daemon that is started finds it in its environment.

command -v python3 >/dev/null || lab_skip "needs python3; run tools/packaging/bootstrap"

# notify_listen WATCHDOG_USEC: each datagram becomes one line, its newlines become "|".
notify_listen() {
	python3 -u - "$LAB/notify" >"$LAB/heard" 2>"$LAB/listener.log" <<-'END' &
		import socket, sys
		s = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
		s.bind(sys.argv[1])
		while True:
		    print(s.recv(4096).decode().replace("\n", "|"))
	END
	LAB_PIDS+=($!)
	must 30 "a manager listens" test -S "$LAB/notify"
	export NOTIFY_SOCKET=$LAB/notify WATCHDOG_USEC=$1
}

heard() {
	grep -Eq -- "$1" "$LAB/heard"
}

# heard_since LINE PATTERN, with heard_lines from before
heard_since() {
	tail -n "+$(($1 + 1))" "$LAB/heard" | grep -Eq -- "$2"
}

heard_lines() {
	wc -l <"$LAB/heard"
}
