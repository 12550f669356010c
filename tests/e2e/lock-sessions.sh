#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Test the pool API of libringfence on three quorum disks: conversion, orphans, listings,
# restarts of the daemon during requests, and the loss of the lease.
. "$(dirname "$0")/../lib/lab.sh"
. "$LAB_ROOT/tests/lib/lock-clients.sh"
lab_use restart

lab_conf_more() {
	printf '[restart]\nafter-crash = yes\ncrash-window = 0\n'
}

lab_begin_pool 2
disks=()
for i in 1 2 3; do
	lab_disk "quorum$i" 16
	disks+=("$LAB_DEV")
done
lab_format "${disks[@]}" --lease 20s --in-flight 20s --suspect 5s --isolation 10s
LAB_AREA=${disks[0]},${disks[1]},${disks[2]}
lab_start_pool 1 2
client_start a 1
client_start b 2
must 10 "the pool is listed" client_answers a pools 'pool0 expiry node=1/2 hosts=2 current=1 ok'

# A failed conversion keeps the previous mode.
client_expect a "set lv $SHARED"
client_expect b "set lv $SHARED"
client_expect a "holders lv" "1:$SHARED 2:$SHARED ok"
client_expect a "set lv $EXCLUSIVE" "2:$SHARED EAGAIN"
client_expect b "set lv $EXCLUSIVE" "1:$SHARED EAGAIN"
client_expect b "set lv 0"
client_expect a "set lv $EXCLUSIVE $PERSISTENT"
client_expect b "set lv $SHARED" "1:$EXCLUSIVE EAGAIN"

# This number of locks needs more than one reply.
client_expect a "many vm $EXCLUSIVE $PERSISTENT 600"
client_expect a "holders * $LOCAL" "601 ok"
must 10 "the other host lists all locks" client_answers b "holders *" "601 ok"

# A client that exits while no daemon runs leaves only its persistent locks.
client_expect a "set temporary $EXCLUSIVE"
hold_lock 1 job --kill-after 100ms
restart_end_daemon KILL 1
client_kill a
lab_node 1
client_start c 1
must 30 "the temporary lock is released" client_answers b "holders temporary" ok
client_expect c "holders lv $LOCAL" "1:$EXCLUSIVE:orphan ok"
client_expect b "set lv $SHARED" "1:$EXCLUSIVE EAGAIN"
client_expect c "set lv $SHARED $ADOPT" EUCLEAN
expect_exit 1 tool 1 lock -nv pool0 lv -- true
expect_output orphan
expect_exit 0 tool 1 lock -n pool0 lv --adopt -- true
client_expect c "many vm $EXCLUSIVE $((ADOPT | PERSISTENT)) 600"

# Restarts during requests cause no error, no second holder and no leaked lock.
mkdir "$LAB/held"
client_send b "contend $LAB/held"
client_send c "contend $LAB/held"
for ((i = 0; i < ${ROUNDS:-1}; i++)); do
	for signal in KILL USR2 KILL; do
		for node in 1 2; do
			restart_daemon $signal $node
			expect_exit 0 tool $node lock -n pool0 probe -- true
		done
	done
done
touch "$LAB/held/stop"
for client in b c; do
	client_receive $client ok || lab_fail "client $client: $(cat "$LAB/$client.log")"
done
must 10 "exactly the earlier locks remain" client_answers b "holders *" "601 ok"
expect_exit 1 tool 2 lock -nv pool0 job -- true

# The end of the lease is reported, and the host waits until its sessions are closed.
kill -TERM "${LAB_DAEMON[1]}"
client_expect c await-loss
expect_holder_exit 110
client_expect c "set late $SHARED" ESTALE
never 1 "node 1 gave up its locks despite an open session" lab_has_logged 1 'locks-revoked| losing volume=pool0 '
client_kill c
must 30 "node 1 exits" lab_has_daemon_exited 1
expect "the loss is logged" lab_has_logged 1 'locks-revoked pool=pool0 .* locks=60[01]'
client_expect b "holders *" "0 ok"
client_expect b "many vm $EXCLUSIVE 0 1"
lab_has_logged 2 ' host-evicted ' && lab_fail "the lock of a stopped host needed an eviction"

# A listing fails if a record is corrupt on a majority of the disks.
name=$(printf vm-%032d 0)
offset=$(grep -abo "$name" "${disks[0]}" | head -n 1 | cut -d : -f 1)
write_bytes "${disks[0]}" "$offset" X
client_expect b "holders $name" "2:$EXCLUSIVE ok"
write_bytes "${disks[1]}" "$offset" X
client_expect b "holders $name" EBADMSG
