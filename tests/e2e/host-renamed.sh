#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Renames a host while its daemon runs and across a restart. The peer must learn each name, and a
# node ID from [cluster] hosts must not change unnoticed.
. "$(dirname "$0")/../lib/lab.sh"
. "$(dirname "$0")/../lib/protection.sh"

rename_host() { nsenter --target "${LAB_DAEMON[2]}" --uts sh -c "echo $1 >/proc/sys/kernel/hostname"; }
is_known_as() { tool 1 --json nodes | json_true --arg name "$1" '.nodes[1].host == $name'; }

# boot_as NAME: start node 2 as the main daemon of a host with a private /run and /var/lib.
boot_as() {
	line=$(lab_count_log_lines 2)
	# shellcheck disable=SC2016 # The inner shell expands the arguments.
	ip netns exec "$LAB_TAG-n2" unshare --mount --uts sh -c \
		'mount --bind "$1/var" /var/lib && mount -t tmpfs none /run && mount -t tmpfs none /sys/block &&
		echo "$3" >/proc/sys/kernel/hostname &&
		exec "$2/ringfenced" --config "$1/node2.conf"' sh "$LAB" "$LAB_BIN" "$1" >>"$LAB/node2.log" 2>&1 &
	LAB_DAEMON[2]=$!
	LAB_PIDS+=($!)
}

# expect_refusal NAME PATTERN: check that the daemon does not start under this host name.
expect_refusal() {
	boot_as "$1"
	must 30 "the daemon exits" lab_has_daemon_exited 2
	wait "${LAB_DAEMON[2]}"
	expect "the exit status is 78" test $? = 78
	unset 'LAB_DAEMON[2]'
	expect "the log names the cause" lab_has_logged_since 2 "$line" "$2"
}

lab_require_programs jq
lab_begin 2 --quorum survivors --heartbeat 400ms --suspect 5s --isolation 60s --lease 60s --in-flight 60s
lab_target
LAB_HOST=([1]=a [2]=b)
lab_conf 2 | sed 's/^node-id.*/hosts = a, b/' >"$LAB/node2.conf"
lab_nodes 1 2
await_protection_cause none

rename_host db2
must 30 "the peer learns the new name" is_known_as db2
await_protection_cause host-renamed
sed -i 's/^hosts.*/hosts = a, db2/' "$LAB/node2.conf"
expect_exit 0 tool 2 reload
await_protection_cause none

kill -USR2 "${LAB_DAEMON[2]}"
wait "${LAB_DAEMON[2]}"
LAB_HOST[2]=db2.example.org
lab_node 2
must 30 "the peer learns the name after a restart" is_known_as db2.example.org
await_protection_cause none
lab_stop_node 2
lab_stop_node 1

mkdir -p "$LAB/var/ringfence"
boot_as db2
must 30 "the main daemon joins" lab_has_logged_since 2 "$line" ' joined '
lab_stop_node 2
expect_refusal localhost '"localhost", does not match'
expect_refusal a 'This host was node 2, but its name "a" is entry 1'
sed -i '/^hosts/a node-id = 1' "$LAB/node2.conf"
boot_as a
must 30 "an explicit node ID is accepted" lab_has_logged_since 2 "$line" 'node=1 cluster='
say "host-renamed: the new names are published, and the node ID is kept"
