#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Gives one node a different cluster key. On both sides, the log, status and doctor must name
# the other side, explain which file to copy, and report that the node still participates. An
# incomplete key rotation must be reported differently. The output must identify keys by
# fingerprint and never contain a key.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 3
lab_target
"$LAB_BIN/ringfence" --quiet keygen "$LAB/key3" || lab_fail "keygen"
for i in 1 2 3; do
	cp "$LAB/key$i" "$LAB/own$i" 2>/dev/null || cp "$LAB/key" "$LAB/own$i"
	lab_conf $i | sed "s,^key-file = .*,key-file = $LAB/own$i," >"$LAB/node$i.conf"
done
lab_nodes 1 2 3
must 10 "a leader: the disk carries votes, too" lab_find_leader

refused() {
	grep -Ec " datagrams-refused node=$2 host=\"[^\"]+\" from=(10.99.0.|fd99::)$2 .*$3.*takes part" "$LAB/node$1.log"
}
shows() {
	tool "$1" status >"$LAB/out"
	grep -Eq "^node $2 \([^)]+\) at (10.99.0.|fd99::)$2: datagrams refused because of a key mismatch: .*$3" "$LAB/out" &&
		grep -Eq ' other-key(,.*)?$' "$LAB/out"
}
says() { # NODE WHOM TEXT: its log, status and doctor
	must 12 "the log of node $1: $3" refused "$1" "$2" "$3"
	# the log is a suspect time ahead where one refusal follows closely on another
	wait_until $LAB_HANG_S shows "$@" || lab_fail "status of node $1, not: $3: $(cat "$LAB/out")"
	[ "$1" = 1 ] || return 0 # a doctor takes his time
	in_node "$1" "$LAB_BIN/ringfence" --socket "$(lab_socket "$1")" doctor --config "$LAB/node$1.conf" >"$LAB/out" 2>&1
	grep -Eq "^FAIL key +node $2 \([^)]+\) at .*$3" "$LAB/out" || lab_fail "doctor of node $1, not: $3: $(cat "$LAB/out")"
}
heard() { # BY WHOM
	tool "$1" --json nodes | tr -d '\n' | grep -Eq "\"node\": $2,[^}]*\"net_age_ms\": [0-9]+"
}
must 8 "nodes 1 and 2 hear each other" heard 1 2
says 1 3 "differs from the key on this host .*Copy $LAB/own1 from this host to that node"
says 3 1 "differs from the key on this host .*Copy the key file of that node to $LAB/own3 on this host"

fingerprint() {
	tool "$1" status | sed -n 's/^key 0: fingerprint //p'
}
[[ $(fingerprint 1) =~ ^[0-9a-f]{16}$ ]] || lab_fail "no fingerprint: $(tool 1 status)"
[ "$(fingerprint 1)" != "$(fingerprint 3)" ] || lab_fail "two keys have one fingerprint"
for words in status nodes "--json status"; do
	# shellcheck disable=SC2086 # a command and its options
	expect_exit 0 tool 1 $words
	expect "the address is in: $words" grep -Eq '(10.99.0.|fd99::)3' "$LAB/out"
	! grep -qF "$(cut -d ' ' -f 2 "$LAB/key")" "$LAB/out" "$LAB/node1.log" || lab_fail "a key is shown"
done

cat "$LAB/own1" >"$LAB/own3"
expect_exit 0 tool 3 reload
must 8 "node 1 hears node 3" heard 1 3
[ "$(fingerprint 1)" = "$(fingerprint 3)" ] || lab_fail "one key has two fingerprints"
[ "$(refused 1 3 "")" -eq 1 ] || lab_fail "said $(refused 1 3 "") times"

# Replace a leaked key with the commands of ringfence-security(7), but omit node 3.
# step N: its Nth command for the target, and on nodes 1 and 2 with a reload.
step() {
	local command
	command=$("$LAB_ROOT/tests/system/manual/example" man/ringfence-security.7.md by-hand | sed -n 's/; ringfence reload .*//p' | sed -n "$1p")
	for file in key own1 own2; do
		(cd "$LAB" && eval "${command//\/etc\/ringfence\/key/$LAB/$file}") || lab_fail "step $1: $command"
	done
	expect_exit 0 tool 1 reload
	expect_exit 0 tool 2 reload
}
"$LAB_BIN/ringfence" --quiet keygen --id 1 "$LAB/new.key" || lab_fail "keygen"
step 1
step 2
says 3 1 "A key rotation is incomplete. Append the line for key 1 from that node to $LAB/own3 on this host"
says 1 3 "The remote node rejects .* key rotation is incomplete. Append the line for key 1 in $LAB/own1 to the key file of that node"
tool 1 status | grep -q no-multicast && lab_fail "the network is blamed"
step 3
[ "$(wc -l <"$LAB/own1")" = 1 ] && cmp "$LAB/own1" "$LAB/new.key" || lab_fail "left: $(cut -c 1-8 "$LAB/own1")"
says 1 3 "That node uses key 0, and the two hosts have no key in common. Copy $LAB/own1 from this host to that node"
cat "$LAB/own1" >"$LAB/own3"
expect_exit 0 tool 3 reload
good() {
	tool "$1" status | grep -q ' good$'
}
must 8 "nothing is left of it" good 1

# A standby of two hosts returns with a wrong key. Its old slot must not make that key appear to be the right one.
must 8 "node 3 hears node 1" heard 3 1
lab_stop_node 2
must 15 "node 1 leads" eval 'lab_is_leader 1 || tool 3 handover "$LAB_VOLUME" --to 1'
lab_stop_node 3
cat "$LAB/key3" >"$LAB/own3"
lab_node 3
must 20 "node 1 keeps its key" shows 1 3 "Copy $LAB/own1 from the host whose key has not changed"
cat "$LAB/own1" >"$LAB/own3"
expect_exit 0 tool 3 reload
must 15 "node 1 hears node 3 again" good 1

# A copy of the cluster in the same network, with a key of its own: nobody's files are wrong.
cp "$LAB_DISKS/shared" "$LAB_DISKS/copy"
lab_attach_loop "$LAB_DISKS/copy"
LAB_AREA=$LAB_LOOP
lab_add_host 4
lab_conf 4 3 | sed "s,^key-file = .*,key-file = $LAB/key3,; s,^fence = .*,fence = expiry,; /^nbd-uri/d" >"$LAB/node4.conf"
lab_node 4
must 20 "node 1 says that it is not node 3" lab_has_logged 1 'datagrams-refused node=3 .* from=(10.99.0.|fd99::)4 .*Another host uses this node ID'
