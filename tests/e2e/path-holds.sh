#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 400
# Disturbs the hold of a returning path. No write may fail, and the other paths must return to service.
. "$(dirname "$0")/../lib/lab.sh"
lab_use array

are_paths_in_use() {
	lab_array has-key 1 data 1 && lab_array is-in-map 1 data 0 && lab_array is-in-map 1 data 1 &&
		lab_array has-key 1 data 2 && lab_array is-in-map 1 data 2
}

# lead_without PORT...: start an epoch in which these paths are down, and therefore have no key.
lead_without() {
	local port
	[ -z "${LAB_DAEMON[1]-}" ] || lab_stop_node 1
	for port in "$@"; do
		lab_array break-path 1 data loss "$port"
	done
	lab_node 1
	must 90 "node 1 leads" lab_is_leader 1
	epoch=$(lab_epoch 1)
}

expect_recovery() {
	must 90 "all paths are in use" are_paths_in_use
	lab_expect_writes 1
	expect "the epoch continues" [ "$(lab_epoch 1)" = "$epoch" ]
}

lab_begin 1 --heartbeat 250ms --suspect 2s --isolation 4s --lease 3s --in-flight 3s --slot-timeout 3s
LAB_ARRAY_PATHS=3
lab_use_array 1

say "A path returns while another one, which also lacks the key, is being tested."
lead_without 1 2
lab_array trap 1 before test-write
lab_array repair-path 1 data 2
must 30 "the test of path 2 begins" lab_array is-trapped 1
lab_array trap 1 before nothing
lab_array repair-path 1 data 1
must 30 "path 1 is registered" lab_array has-key 1 data 1
must 30 "path 1 returns" lab_array is-in-map 1 data 1
# Each reload activates all paths of the table, and the path guard would fail them again too late.
lab_array reload-map 1 data
expect_exit 1 lab_array is-in-map 1 data 2
lab_expect_writes 1
lab_array release-trap 1
expect_recovery

# Without the names of the target ports, any registration may admit all paths.
for file in "$LAB"/host1/sys/devices/host0/rport-*/fc_remote_ports/*/port_name; do
	say 0x0 >"$file"
done

say "No path can be claimed, because the kernel provides no loop device."
printf '#!/bin/sh\nmount -n --bind /dev/null /dev/loop-control && exec "$@"\n' >"$LAB/without-loop"
LAB_UNDER="sh $LAB/without-loop" lead_without 1
lab_array repair-path 1 data 1
must 30 "the claim fails" lab_has_logged 1 'Failed to set up a loop device'
must 30 "path 0 returns" lab_array is-in-map 1 data 0
lab_expect_writes 1
expect "the epoch continues" [ "$(lab_epoch 1)" = "$epoch" ]

say "multipathd hangs while all paths are held."
lead_without 1
ip netns exec "$LAB_TAG-n1" python3 -c 'import signal, socket
listener = socket.socket(socket.AF_UNIX)
listener.bind("\0/org/kernel/linux/storage/multipathd")
listener.listen()
print("listening", flush=True)
signal.pause()' >"$LAB/multipathd.log" &
multipathd=$!
LAB_PIDS+=("$multipathd")
must 30 "the mock of multipathd listens" test -s "$LAB/multipathd.log"
lab_array repair-path 1 data 1
expect_recovery
lab_stop_process "$multipathd"

say "All processes are killed while all paths are held, and no peer removes the key."
lead_without 1
lab_array trap 1 after register
lab_array repair-path 1 data 1
must 30 "path 1 is registered" lab_array is-trapped 1
lab_signal_host STOP 1
lab_array release-trap 1
lab_signal_host KILL 1
expect_exit 1 lab_array is-in-map 1 data 0
lead_without
expect_recovery
