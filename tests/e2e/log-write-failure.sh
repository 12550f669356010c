#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Makes log writes fail with a full device, a pipe without a reader, a file size limit and
# closed descriptors. The daemon must stay idle, keep leading, count the lost lines and exit
# promptly.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
lab_needs jq prlimit

cpu_ticks() { awk '{ print $14 + $15 }' "/proc/${LAB_DAEMON[1]}/stat"; }
lines_lost() { tool 1 --json status | jq .daemon.log_lines_lost; }

# start_with SHELL_CODE: starts the daemon after that code has changed its descriptors or limits.
start_with() {
	printf '#!/bin/bash\n%s\nexec "$@"\n' "$1" >"$LAB/wrapper"
	chmod +x "$LAB/wrapper"
	LAB_UNDER=$LAB/wrapper lab_node 1
	must 10 "$1: the node leads" tool 1 -q is-leader "$LAB_VOLUME"
}

stop_daemon() {
	kill -TERM "${LAB_DAEMON[1]}"
	must 10 "$1: the daemon exits" lab_has_exited "${LAB_DAEMON[1]}"
	wait "${LAB_DAEMON[1]}" || lab_fail "$1: the daemon exited with status $?"
}

check_idle() {
	local ticks
	expect_exit 0 tool 1 reload
	ticks=$(cpu_ticks)
	lab_hold_fault 0.5
	expect "$1: the daemon uses the CPU" [ $(($(cpu_ticks) - ticks)) -lt 10 ]
	expect "$1: $(lines_lost) lines are counted as lost" [ "$(lines_lost)" -gt 0 -a "$(lines_lost)" -lt 100 ]
	expect_exit 0 tool 1 is-leader "$LAB_VOLUME"
	stop_daemon "$1"
}

lab_begin 1

start_with 'exec 2>/dev/full'
check_idle ENOSPC

start_with 'exec 2> >(:); wait $!'
check_idle EPIPE

truncate -s 64M "$LAB/large"
start_with "exec 2>>$LAB/large; prlimit --pid \$\$ --fsize=$((64 << 20))"
check_idle EFBIG

start_with 'exec <&- >&- 2>&-'
expect "another file took the place of standard error" [ "/proc/${LAB_DAEMON[1]}/fd/2" -ef /dev/null ]
stop_daemon "closed descriptors"

mkfifo "$LAB/stalled"
exec {reader}<>"$LAB/stalled"
dd if=/dev/zero of="$LAB/stalled" bs=4096 oflag=nonblock 2>/dev/null
start_with "exec 2>$LAB/stalled"
stop_daemon "a stalled reader"
exec {reader}<&-
say "log-fails: ENOSPC, EPIPE, EFBIG, closed descriptors, a stalled reader"
