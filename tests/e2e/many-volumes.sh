#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# Starts one node with 256 volumes, which is the limit. The daemon must read each volume descriptor once, not once
# per volume. No log line may be lost, although the log is not read until all volumes have a
# leader. After a crash, the hook runner must accept the hooks of all volumes at once.
# Concurrent clients must get complete replies, also beside clients that do not read theirs.
# alone
set -u

LAB_NAME=many-volumes
LAB_FENCE=expiry
LAB_PROFILE=san
LAB_MIB=400
. "$(dirname "$0")/../lib/lab.sh"

VOLUMES=256

command -v curl >/dev/null || lab_skip "needs curl; run tools/packaging/bootstrap"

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

has_all_metrics() {
	[ "$(grep -c '^ringfence_is_leader{.* 1$')" -eq $VOLUMES ]
}

query_everything() {
	tool 1 --json status | json_true "[.volumes[] | select(.role == \"active\")] | length == $VOLUMES" &&
		tool 1 --json nodes | json_true '.nodes[0].state == "joined"' &&
		tool 1 metrics | has_all_metrics &&
		in_node 1 curl -fs --noproxy '*' http://127.0.0.1:9847/metrics | has_all_metrics
}

# Requests the metrics (verb 15) on eight connections, and reads none of the replies.
start_stuck_clients() {
	python3 - "$(lab_socket 1)" >"$LAB/stuck" <<-'END' &
		import signal, socket, struct, sys
		links = [socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) for _ in range(8)]
		for link in links:
		    link.connect(sys.argv[1])
		    link.send(struct.pack("=IHH80x", 0x31434652, 1, 15))
		print("sent", flush=True)
		signal.pause()
	END
	LAB_PIDS+=($!)
	must 20 "the stuck clients have sent their requests" test -s "$LAB/stuck"
}

check_concurrent_queries() {
	local i clients=()
	ip netns exec "$LAB_TAG-n1" "$LAB_BIN/ringfence-exporter" --socket "$(lab_socket 1)" >"$LAB/exporter.log" 2>&1 &
	LAB_PIDS+=($!)
	must 10 "the exporter listens" grep -q ', port ' "$LAB/exporter.log"
	start_stuck_clients
	for ((i = 0; i < 4; i++)); do
		query_everything >"$LAB/client$i.log" 2>&1 &
		clients+=($!)
	done
	for ((i = 0; i < 4; i++)); do
		wait "${clients[i]}" || lab_fail "client $i got no complete reply: $(tail -n 3 "$LAB/client$i.log")"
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
check_concurrent_queries
lab_signal TERM 1 >/dev/null
must 120 "all are released" all_say released
say "$VOLUMES volumes were led after $reads reads, and released"

all_closed_after_exit() {
	[ "$(grep -c " info closed volume=.* after the daemon exited" "$LAB/node1.log")" -eq $VOLUMES ]
}

must 30 "the daemon has exited" lab_has_exited "${LAB_DAEMON[1]}"
lab_node 1
must 60 "all are led again" all_led
lab_kill_node 1
must 10 "the state holder has closed every volume" all_closed_after_exit
