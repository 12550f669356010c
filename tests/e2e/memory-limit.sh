#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Runs a daemon in a cgroup of its own and lowers the memory limit. The daemon must report the
# fault, and must survive a hook that exceeds the limit.
. "$(dirname "$0")/../lib/lab.sh"
. "$(dirname "$0")/../lib/protection.sh"

lab_conf_more() { [ "$1" = 2 ] || printf '[hooks]\ndir = %s\n' "$LAB/hooks"; }
remove_cgroup() {
	lab_stop_local_nodes
	wait_until 30 rmdir "$cgroup"
}

if grep -q :memory: /proc/self/cgroup; then
	parent=/sys/fs/cgroup/memory$(sed -n 's/.*:memory://p' /proc/self/cgroup)
	limit=memory.limit_in_bytes usage=memory.usage_in_bytes
else
	parent=/sys/fs/cgroup$(sed -n 's/^0:://p' /proc/self/cgroup)
	limit=memory.max usage=memory.current
fi

lab_require_programs jq
lab_begin 2 --quorum survivors --heartbeat 400ms --suspect 5s --isolation 60s --lease 60s --in-flight 60s
lab_target
cgroup=$parent/$LAB_TAG
mkdir "$cgroup" || lab_skip "cannot create a cgroup"
lab_on_exit remove_cgroup
[ -f "$cgroup/$limit" ] || lab_skip "the memory controller is not delegated"
mkdir -m 755 "$LAB/hooks"
lab_conf 1 >"$LAB/node1.conf"
# `ip netns exec` would mount a new /sys, which hides the cgroups. lab_spawn_daemon explains /sys/block.
(
	echo "$BASHPID" >"$cgroup/cgroup.procs" &&
		exec nsenter --net="/run/netns/$LAB_TAG-n1" unshare --mount sh -c 'mount -t tmpfs tmpfs /sys/block && exec "$@"' - \
			"$LAB_BIN/ringfenced" --config "$LAB/node1.conf" --socket "$(lab_socket 1)"
) >>"$LAB/node1.log" 2>&1 &
LAB_DAEMON[1]=$!
LAB_PIDS+=($!)
must 30 "node 1 leads" lab_is_leader 1
lab_node 2
await_protection_cause none

cache=$(awk '/^(in)?active_file / { sum += $2 } END { printf "%d", sum }' "$cgroup/memory.stat")
used=$(($(<"$cgroup/$usage") - cache))
echo $((used + (10 << 20))) >"$cgroup/$limit"
await_protection_cause memory-limit
expect_exit 0 tool 1 is-leader "$LAB_VOLUME"
echo $((used + (64 << 20))) >"$cgroup/$limit"
await_protection_cause none

cat >"$LAB/hooks/large" <<-END
	#!/bin/sh
	[ "\$1" = demote ] || exit 0
	echo 1000 >/proc/self/oom_score_adj
	touch "$LAB/hook-ran"
	exec dd if=/dev/zero of=/dev/null bs=128M count=1
END
chmod 755 "$LAB/hooks/large"
expect_exit 0 tool 1 handover "$LAB_VOLUME" --to 2
must 30 "the hook runs" test -e "$LAB/hook-ran"
# The killed hook has failed, so it repeats until it is corrected.
must 30 "the failed hook is a fault" lab_has_logged 1 "cause=leftover .*exited with 137"
rm "$LAB/hooks/large"
await_protection_cause none
say "memory-limit: the fault is reported, and the daemon survives a hook that is too large"
