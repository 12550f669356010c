#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs the daemon with a low limit on open files. If the limit is too low, the daemon must
# report how many files it needs. With a limit of 64, it must lead, its hook runner must stay
# idle, and leaked client connections must not block other clients. No helper process may remain
# after the daemon is killed.
. "$(dirname "$0")/../lib/lab.sh"

command -v prlimit >/dev/null || lab_skip "needs prlimit; run tools/packaging/bootstrap"
command -v python3 >/dev/null || lab_skip "needs python3; run tools/packaging/bootstrap"

lab_conf_more() {
	printf '\n[hooks]\ndir = %s\n' "$LAB/hooks"
}
# node FILES: as lab_node does, with such a limit.
node() {
	LAB_UNDER="prlimit --nofile=$1" lab_node 1
}
below() {
	local p
	for p in $(cat "/proc/$1/task/"*/children 2>/dev/null); do
		say "$p"
		below "$p"
	done
}
# ticks PID: of processor time.
ticks() {
	cut -d ')' -f 2 "/proc/$1/stat" | awk '{ print $12 + $13 }'
}
none_lives() {
	local p
	for p in "$@"; do
		lab_has_exited "$p" || return 1
	done
}

lab_begin 1 --quorum survivors
lab_target
mkdir -m 755 "$LAB/hooks"
# shellcheck disable=SC2016 # for the hook
printf '#!/bin/sh\necho "$1 with $(ulimit -Sn)" >>%s\n' "$LAB/events" >"$LAB/hooks/10-note"
chmod 755 "$LAB/hooks/10-note"
lab_conf 1 >"$LAB/node1.conf"

node 30
wait "${LAB_DAEMON[1]}"
expect "it names the limit" lab_has_logged 1 'open file limit is 30, but [0-9]+ descriptors are needed'

node 50:64
must 8 "it leads" lab_is_leader 1
must 3 "the hook runs, with the limit that was given" grep -q '^promote with 50$' "$LAB/events"
mapfile -t helpers < <(below "${LAB_DAEMON[1]}")
for p in "${helpers[@]}"; do
	[ "$(cat "/proc/$p/comm")" != ringfence-hooks ] || runner=$p
	[ "$(cat "/proc/$p/comm")" != ringfence-open ] || opener=$p
done
before=$(ticks "${runner:?}")

python3 - "$(lab_socket 1)" "$LAB/leaked" <<-'END' &
	import socket, sys, time
	kept = []
	for i in range(100):
	    s = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
	    s.connect(sys.argv[1])
	    kept.append(s)
	open(sys.argv[2], "w").close()
	time.sleep(1000)
END
LAB_PIDS+=($!)
must 30 "connections are leaked" test -e "$LAB/leaked"
must 5 "a tool is answered" tool 1 is-leader "$LAB_VOLUME"
expect_exit 0 tool 1 is-leader "$LAB_VOLUME"
[ $(($(ticks "$runner") - before)) -lt 20 ] || lab_fail "the hook runner does not rest"

health() {
	tool 1 status | grep -q "$1"
}
health helper-died && lab_fail "all helpers live"
kill -KILL "${opener:?}"
must 30 "the helper is restarted" lab_has_logged 1 'ringfence-open was restarted'
expect "it leads on" lab_is_leader 1

lab_kill_node 1
must 5 "nothing outlives the daemon" none_lives "${helpers[@]}"
say "few files: refused with a number, ${#helpers[@]} helpers gone"
