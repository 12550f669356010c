#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Restarts the daemon with a configuration that changes the fence of one volume and removes
# another. Both volumes must be handed over cleanly with their previous fence and hooks. The
# third volume must not be affected.
. "$(dirname "$0")/../lib/lab.sh"
lab_use restart

lab_conf_more() {
	printf '[volume %s]\narea = %s\nfence = expiry\n' gone "$LAB_AREA" stays "$LAB_AREA"
	restart_install_hook "$1"
}

lab_begin 2 --quorum survivors
lab_disk data 8
LAB_DATA=$LAB_DEV
lab_disk area 8
LAB_AREA=$LAB_DEV
lab_format "$LAB_AREA" --volume gone --volume stays --quorum survivors --lease 60s --in-flight 60s --suspect 1s --isolation 2s
lab_target
lab_node 1
declare -A session
for volume in vol0 gone stays; do
	must 15 "node 1 leads $volume" tool 1 is-leader $volume
	restart_open_session 1 $volume
	session[$volume]=$SESSION
done
lab_writer 1 --stale
must 5 "it writes" lab_wrote
lab_node 2
lab_writer 2
must 10 "node 2 follows" lab_knows_leader 2 1

sed -i -e '/^\[volume gone\]/,+2d' -e '/^nbd-uri/d' -e 's/^fence = target/fence = expiry/' "$LAB/node1.conf"
restart_daemon USR2 1
for volume in vol0 gone; do
	expect_session_lost "${session[$volume]}"
	must 5 "$volume: demote" grep -q "^demote $volume 1" "$LAB/events1"
	must 10 "$volume is led again, without a wait for the lease" eval \
		"tool 2 is-leader $volume || tool 1 is-leader $volume"
	must 5 "$volume: in the next epoch" eval "[ \$(lab_epoch 2 $volume) = 2 ]"
done
restart_await_log 1 ' released volume=vol0 node=1 epoch=1 '
restart_daemon USR2 1
expect "the third: the same epoch" [ "$(lab_epoch 1 stays)" = 1 ]
expect "its session runs on" lab_is_running "${session[stays]}"
! grep -E '^(lost|demote stays)' "$LAB/events1" || lab_fail "hooks were told too much"
expect_exit 0 tool 1 handover stays --to 2
expect_session_lost "${session[stays]}"
lab_check
