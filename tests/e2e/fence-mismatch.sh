#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Configures different fences for one volume on two hosts, so that neither the lease nor the NBD
# server stops the writes of the second host. The other node must report that host by name, and
# the mismatch must be visible on the disk without a daemon. Equal fences must cause no warning.
. "$(dirname "$0")/../lib/lab.sh"

lab_begin 2 --quorum survivors
lab_target
says() { # NODE PATTERN
	tool "$1" status | grep -Eq -- "$2"
}
doctor_says() { # NODE PATTERN
	in_node "$1" "$LAB_BIN/ringfence" --socket "$(lab_socket "$1")" doctor --config "$LAB/node$1.conf" >"$LAB/out" 2>&1
	grep -Eq -- "$2" "$LAB/out"
}
lists() { # NODE FENCE-OF-1 FENCE-OF-2: a follower reads the slot of the leader with each beat
	tool "$1" --json status | tr -d ' \n' |
		grep -q "\"fences\":\[{\"node\":1,\"fence\":\"$2\"},{\"node\":2,\"fence\":\"$3\"}\]"
}
slot_says() { # NODE FENCE
	"$LAB_BIN/ringfence" slots "$LAB_AREA" | grep -Eq "^ *$1 .* $2 "
}

lab_nodes 1 2
must 8 "a leader" lab_find_leader
follower=$((3 - LAB_LEADER))
must 8 "the follower lists both" lists $follower target target
expect "with equal fences it has nothing to say of the other" says $follower '^vol0: target: The NBD server rejects stale writes'
must 8 "doctor lists node 2" doctor_says 1 '^PASS fence +vol0: Node 2 .*: target'
! grep -q 'cannot stop' "$LAB/out" || lab_fail "doctor: $(cat "$LAB/out")"

# Node 2 gets another one, and leads.
lab_stop_node 2
must 8 "node 1 leads" lab_is_leader 1
sed -i 's/^fence = .*/fence = expiry/; /^nbd-uri/d' "$LAB/node2.conf"
lab_node 2
must 8 "its slot says so" slot_says 2 expiry
expect "that of node 1, too" slot_says 1 target
must 8 "doctor names the pair" doctor_says 1 \
	'^WARN fence +vol0: If node 2 hangs \(fence: expiry\), node 1 \(fence: target\) cannot stop its writes'
must 15 "node 2 leads" eval 'tool 1 handover "$LAB_VOLUME" --to 2 >/dev/null 2>&1; lab_is_leader 2'
must 8 "node 1 names it" says 1 '^vol0: Node 2 \(.*\) uses fence expiry, this host uses target. If that node hangs'
expect "and lists it" lists 1 target expiry
must 30 "node 1 logs the different fence" lab_has_logged 1 ' fence-differs .*node=2'
expect "of node 2 its own is the weakest" says 2 '^vol0: advisory only'
must 15 "the verdict has the remedy" says 1 'Configure the same fence on all hosts'
lab_stop_node 2
lab_conf 2 >"$LAB/node2.conf"
lab_node 2
must 30 "the same fence restores the protection" lab_status_is 1 '.volumes[0].protected'
say "fences: equal, different, named"
