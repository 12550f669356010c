#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Starts one node with 200 volumes. The daemon must read each volume descriptor once, not once
# per volume. No log line may be lost, although the log is not read until all volumes have a
# leader. After a crash, the hook runner must accept the hooks of all volumes at once.
set -u

LAB_NAME=many-volumes
LAB_FENCE=expiry
LAB_PROFILE=san
LAB_MIB=256
. "$(dirname "$0")/../lib/lab.sh"

VOLUMES=200

lab_conf_more() {
	local i
	for ((i = 1; i < VOLUMES; i++)); do
		printf '\n[volume vol%d]\narea = %s\nfence = expiry\n' $i "$LAB_AREA"
	done
}

# Once each.
all_say() {
	[ "$(grep -c " info $1 volume=" "$LAB/node1.log")" -eq $VOLUMES ]
}

all_led() {
	local i
	for ((i = 0; i < VOLUMES; i++)); do
		tool 1 is-leader "vol$i" >/dev/null 2>&1 || return 1
	done
}

more=()
for ((i = 1; i < VOLUMES; i++)); do
	more+=(--volume "vol$i")
done
lab_begin 1 "${more[@]}"
LAB_DATA=
mkfifo "$LAB/pipe"
exec {log}<>"$LAB/pipe"
printf '#!/bin/sh\nexec "$@" 2>%q\n' "$LAB/pipe" >"$LAB/held-up"
LAB_UNDER="sh $LAB/held-up" lab_node 1
must 60 "all are led" all_led
cat <&$log >>"$LAB/node1.log" &
LAB_PIDS+=($!)
must 10 "the log says so of each" all_say active
reads=$(sed -n 's/^syscr: //p' "/proc/${LAB_DAEMON[1]}/io")
[ "$reads" -lt $((VOLUMES * VOLUMES / 2)) ] || lab_fail "$reads reads until all were led"
lab_signal TERM 1 >/dev/null
must 30 "all are released" all_say released
say "$VOLUMES volumes were led after $reads reads, and released"

all_closed_after_exit() {
	[ "$(grep -c " info closed volume=.* after the daemon exited" "$LAB/node1.log")" -eq $VOLUMES ]
}

must 30 "the daemon has exited" lab_has_exited "${LAB_DAEMON[1]}"
lab_node 1
must 60 "all are led again" all_led
lab_kill_node 1
must 10 "the state holder has closed every volume" all_closed_after_exit
