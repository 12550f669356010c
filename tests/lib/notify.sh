# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture imitates a service manager that only records sd_notify() messages. Source it
# after lab.sh. Every daemon that starts after notify_listen inherits the socket in its
# environment.

command -v python3 >/dev/null || lab_skip "needs python3; run tools/packaging/bootstrap"

# notify_listen WATCHDOG_USEC: start the listener. It writes each datagram to $LAB/heard as one
# line, with "|" in place of each newline.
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

# heard_since COUNT PATTERN: succeed if a message after the first COUNT matches. Take COUNT from
# an earlier call of heard_lines.
heard_since() {
	tail -n "+$(($1 + 1))" "$LAB/heard" | grep -Eq -- "$2"
}

heard_lines() {
	wc -l <"$LAB/heard"
}
