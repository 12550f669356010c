#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Tests each cell of the table in ringfence-security(7) as the user that the cell describes. The
# comment above each function repeats the exact text of its cell, which tests/lint/permissions
# verifies. The functions run in the order of this file.
. "$(dirname "$0")/../../lib/lab.sh"
. "$LAB_ROOT/tests/e2e/permissions/users.sh"

users_begin "$@"

# The volume db has no fence that asks for a key.
lab_conf_more() {
	printf '[volume db]\narea = %s\nfence = expiry\n' "$LAB_AREA"
}

# asks USER NODE COMMAND...: the tool; what it says is in $LAB/out.
asks() {
	local user=$1 i=$2
	shift 2
	as "$user" "$USERS_DIR/ringfence" --socket "$(lab_socket "$i")" "$@" >"$LAB/out" 2>&1 </dev/null
}

# gets CODE USER NODE COMMAND...
gets() {
	local code=$1 rc
	shift
	asks "$@"
	rc=$?
	[ $rc -eq "$code" ] || lab_fail "exit $rc, not $code: $*: $(cat "$LAB/out")"
}

said() {
	grep -aEq -- "$1" "$LAB/out" || lab_fail "no '$1' in: $(cat "$LAB/out")"
}

# What a member of the group is refused, and who is none all the more.
changes="pause
resume
reload
resign db
handover db
run db -- true
state put db /dev/null
work begin db job
work end db job"

# none_of USER WORDS: the daemon does nothing of it for him.
none_of() {
	local words
	while read -r words; do
		# shellcheck disable=SC2086 # a command and its arguments
		gets 77 "$1" "$LEADER" $words
		said "$2"
	done <<<"$changes"
}

# open_as USER NAME FILE: writes FILE over the start of the volume, by this name of a connection.
open_as() {
	as "$1" nbdcopy "$3" "nbd+unix:///$2?socket=$USERS_DIR/target.sock" >"$LAB/out" 2>&1
}

# leader_of VOLUME: its node, in LEADER.
leader_of() {
	for LEADER in 1 2 3; do
		! asks root "$LEADER" is-leader "$1" || return 0
	done
	return 1
}

# name_of KIND: a connection name of the leader of the volume, made with a copy of the key.
name_of() {
	wait_until $LAB_HANG_S leader_of "$LAB_VOLUME" || lab_fail "$LAB_VOLUME has no leader"
	gets 0 keeper "$LEADER" nbd-name --key-file "$USERS_DIR/keeper.key" --kind "$1" "$LAB_VOLUME"
	cat "$LAB/out"
}

# ---- anybody on the host ----

# Any user on a node can read: the leader and the metrics if ringfence-exporter runs.
anybody_sees() {
	local path
	# Not in_node: the pid must be the exporter's own.
	ip netns exec "$LAB_TAG-n$LEADER" setpriv --reuid=member --regid=member --init-groups \
		"$USERS_DIR/ringfence-exporter" --socket "$(lab_socket "$LEADER")" >"$LAB/exporter" 2>&1 &
	LAB_PIDS+=($!)
	for path in leader/db metrics; do
		must 5 "anybody gets $path" in_node "$LEADER" setpriv --reuid=anybody --regid=anybody \
			--clear-groups curl -sf "http://127.0.0.1:9847/$path"
	done
	gets 77 anybody "$LEADER" status
	said 'as root or as a member of the group ringfence'
	must 10 "a leader" leader_of "$LAB_VOLUME"
	# The proxy has no name in its arguments, and its socket is private.
	ip netns exec "$LAB_TAG-n$LEADER" "$USERS_DIR/ringfence" --socket "$(lab_socket "$LEADER")" nbd-proxy \
		--config "$LAB/node$LEADER.conf" "$LAB_VOLUME" "$USERS_DIR/proxy.sock" &
	LAB_PIDS+=($!)
	must 5 "root reaches the volume" nbdinfo --size "nbd+unix:///?socket=$USERS_DIR/proxy.sock"
	expect_exit 1 as anybody grep -aq 'rf1\.' /proc/$!/cmdline
	expect_exit 1 as anybody nbdinfo --size "nbd+unix:///?socket=$USERS_DIR/proxy.sock"
	expect_output 'Permission denied'
}

# Any user on a node can change: nothing without an export name.
anybody_changes() {
	none_of anybody 'Permission denied'
	! as anybody cat "$LAB/key" 2>/dev/null || lab_fail "anybody reads the key"
	# What he may write is not obeyed.
	install -m 666 "$LAB/node1.conf" "$USERS_DIR/conf"
	expect_exit 78 "$USERS_DIR/ringfenced" --config "$USERS_DIR/conf" --check-config
	said 'conf is world-writable'
}

# Any user on a node can stop: nothing without an export name.
anybody_stops() {
	expect "the mark of a pause is there" test -e "$(lab_socket 3).paused"
	gets 0 root 3 --json status
	said '"paused_unix_ms": null'
}

# ---- a member of the group ringfence ----

# A member of the group ringfence can read: the status of the daemon and the holders of locks, but not the key or the committed state.
member_sees() {
	local words
	for words in status nodes "leader db" metrics "timing --explain" "work list db"; do
		# shellcheck disable=SC2086 # a command and its arguments
		gets 0 member "$LEADER" $words
	done
	gets 77 member "$LEADER" state get db
	said 'only root may run this command. Use sudo'
	! as member cat "$LAB/key" 2>/dev/null || lab_fail "a member reads the key"
}

# A member of the group ringfence can change: nothing.
member_changes() {
	none_of member 'only root may run this command'
}

# A member of the group ringfence can stop: the queries of other members, by occupying all their connections.
member_stops() {
	as member prlimit --nofile=4096 "$USERS_DIR/wire" seats "$(lab_socket "$LEADER")" 2040 >"$LAB/seats" &
	LAB_PIDS+=($!)
	must 3 "all seats are taken" grep -q "held 2040" "$LAB/seats"
	gets 75 member "$LEADER" leader db
	said 'too many clients on its control socket'
	gets 0 root "$LEADER" leader db
	pkill -TERM -P "${LAB_PIDS[-1]}" # the shell that waits for it would leave it there
	lab_stop_process "${LAB_PIDS[-1]}"
	must 5 "the seats are free again" asks member "$LEADER" leader db
}

# ---- root on a host ----

# Root on a node can read: everything.
root_sees() {
	gets 0 root "$LEADER" state get db
	expect "the key" grep -q . "$LAB/key"
}

# Root on a node can change: everything.
root_changes() {
	say "what db was left with" >"$LAB/state"
	gets 0 root "$LEADER" state put db "$LAB/state"
	gets 0 root "$LEADER" state get db
	cmp "$LAB/state" "$LAB/out" || lab_fail "not what root put"
}

# Root on a node can stop: everything.
root_stops() {
	gets 0 root "$LEADER" resign --timeout 5s db
	must 10 "another leader of db" leader_of db
}

# ---- whoever can write the quorum disk: operator, in the group disk ----

# A host that can write to the quorum disks can read: every record, including the committed state.
disk_sees() {
	asks operator 1 dump --record claims "$USERS_DIR/disk" || lab_fail "dump: $(cat "$LAB/out")"
	as operator "$USERS_DIR/ringfence" state get --device "$USERS_DIR/disk" db 2>/dev/null |
		cmp - "$LAB/state" || lab_fail "not the state of db"
}

# A host that can write to the quorum disks can change: every record, so its daemon can join and vote with any key, and can lead unless fence = target.
disk_changes() {
	for i in 1 2; do
		gets 0 root $i pause
	done
	leader_of db && gets 0 root "$LEADER" resign db
	must 15 "node 3, with a key of its own, leads db" asks root 3 is-leader db
	gets 1 root 3 is-leader "$LAB_VOLUME"
	for i in 1 2; do
		gets 0 root $i resume
	done
}

# A host that can write to the quorum disks can stop: every node, with a stop request.
disk_stops() {
	gets 112 operator 1 fence 3 "$USERS_DIR/disk" # does not wait for proof
	must 5 "node 3 obeys" lab_has_logged 3 ' stop-ordered '
}

# ---- whoever has the key, and reaches a storage host ----

# A client that has the key and can reach a storage host can read: the data and the quorum area.
key_sees() {
	local name
	name=$(name_of quorum) || lab_fail "$name"
	as keeper nbdcopy "nbd+unix:///$name?socket=$USERS_DIR/target.sock" - >"$LAB/area" 2>"$LAB/out" ||
		lab_fail "the quorum area: $(cat "$LAB/out")"
	grep -aq "what db was left with" "$LAB/area" || lab_fail "no state in the area"
}

# A client that has the key and can reach a storage host can change: the data, by connecting as the leader.
key_changes() {
	local name
	name=$(name_of data) || lab_fail "$name"
	open_as keeper "$name" "$LAB/state" || lab_fail "the data: $(cat "$LAB/out")"
}

# A client that has the key and can reach a storage host can stop: the writes of the leader, and every node with a stop request.
key_stops() {
	local name shut dev other
	must 10 "a leader" leader_of "$LAB_VOLUME"
	name=$(name_of data) && shut=$(name_of shut) || lab_fail "$name $shut"
	as keeper nbdinfo "nbd+unix:///$shut?socket=$USERS_DIR/target.sock" >"$LAB/out" 2>&1
	! open_as keeper "$name" "$LAB/state" || lab_fail "a shut epoch writes on"
	must 10 "its leader notices" lab_has_logged "$LEADER" "losing volume=$LAB_VOLUME .*cause=gate"
	# the tool writes orders to files: the area is one, by way of the server
	lab_mount_nbd "$USERS_DIR/area" "nbd+unix:///$(name_of quorum)?socket=$USERS_DIR/target.sock"
	lab_attach_loop "$USERS_DIR/area"
	dev=$LAB_LOOP
	must 10 "the next leader" leader_of "$LAB_VOLUME"
	other=$((3 - LEADER))
	gets 112 root 1 fence $other "$dev"
	must 5 "node $other obeys" lab_has_logged $other ' stop-ordered '
	lab_stop_node $other # until it is restarted
	lab_node $other
}

# ---- whoever is on the storage network: in a namespace of its own, without a key ----

# A host on the storage network can read: which hosts send heartbeats, and the data and export names unless TLS is used.
network_sees() {
	local name
	ip netns exec "$LAB_TAG-n9" setpriv --reuid=anybody --regid=anybody --clear-groups \
		"$USERS_DIR/wire" hear 239.255.74.11 7411 10.99.0.9 3 >"$LAB/out" 2>&1
	said '^from 10\.99\.0\.1 10\.99\.0\.2 10\.99\.0\.3'
	name=$(name_of data) || lab_fail "$name"
	"$USERS_DIR/wire" tap "$USERS_DIR/tapped.sock" "$USERS_DIR/target.sock" "$USERS_DIR/heard" &
	LAB_PIDS+=($!)
	must 5 "somebody listens" test -S "$USERS_DIR/tapped.sock"
	nbdcopy --connections=1 "$LAB/state" "nbd+unix:///$name?socket=$USERS_DIR/tapped.sock" || lab_fail "the leader cannot write"
	grep -aq "$(cat "$LAB/state")" "$USERS_DIR/heard" || lab_fail "what was written was not heard"
}

# A host on the storage network can change: nothing without an export name.
network_changes() {
	! open_as anybody "$LAB_VOLUME" "$LAB/state" || lab_fail "anybody writes"
	open_as anybody "$(grep -aoE 'rf1\.data\.[0-9a-f.]+' "$USERS_DIR/heard" | head -n 1)" "$LAB/state" ||
		lab_fail "not with a name that was heard: $(cat "$LAB/out")"
}

rejected() {
	gets 0 root 1 --json status
	sed -n 's/.*"datagrams_rejected": *\([0-9]*\).*/\1/p' "$LAB/out"
}
rejects_more() {
	[ "$(rejected)" -gt "$1" ]
}

# A host on the storage network can stop: nothing without an export name.
network_stops() {
	local before leader
	before=$(rejected)
	leader_of "$LAB_VOLUME" && leader=$LEADER
	ip netns exec "$LAB_TAG-n9" setpriv --reuid=anybody --regid=anybody --clear-groups \
		bash -c 'for n in 1 2 3; do head -c 136 /dev/urandom >/dev/udp/10.99.0.1/7411; done'
	must 3 "its datagrams are counted" rejects_more "${before:-0}"
	leader_of "$LAB_VOLUME" && [ "$LEADER" = "$leader" ] || lab_fail "node $leader leads no more"
}

# ---- the cluster ----

lab_socket() {
	say "$USERS_DIR/node$1/sock"
}

lab_begin 3 --volume db
lab_add_host 9
mknod -m 660 "$USERS_DIR/disk" b $((0x$(stat -c %t "$LAB_AREA"))) $((0x$(stat -c %T "$LAB_AREA")))
chgrp disk "$USERS_DIR/disk"
install -m 600 -o keeper "$LAB/key" "$USERS_DIR/keeper.key"
lab_target
chmod 666 "$LAB_SOCK"
touch "$USERS_DIR/target.sock"
mount --bind "$LAB_SOCK" "$USERS_DIR/target.sock" || lab_skip "cannot mount a socket"
lab_nodes 1 2
must 10 "a leader" lab_find_leader
must 10 "a leader of db" leader_of db

# Another host that sees the disk, with a key of its own. Its socket is where everybody may write.
"$LAB_BIN/ringfence" --quiet keygen "$LAB/key3"
lab_conf 3 | sed "s,^key-file = .*,key-file = $LAB/key3," >"$LAB/node3.conf"
mkdir -m 1777 "$USERS_DIR/node3"
as anybody touch "$(lab_socket 3).paused"
lab_nodes 3
must 10 "node 3 joins" lab_has_logged 3 ' joined '

n=0
for cell in $(sed -nE 's/^([a-z]+_(sees|changes|stops))\(\) \{$/\1/p' "$0"); do
	leader_of db || must 10 "a leader of db" leader_of db
	$cell
	say "ok $((++n)) - ${cell/_/ }"
done
say "1..$n"
