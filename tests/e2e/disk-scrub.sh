#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Corrupts records while the nodes run. A node must rewrite its own ballot or epoch record at
# once. The scrub must find corrupt records that are rarely read and rewrite those that no node
# owns. It must log each other record once with a remedy, and report it until it is valid again.
. "$(dirname "$0")/../lib/lab.sh"

export LAB_FENCE=expiry
lab_begin 2 --quorum survivors
mailbox2=4 volume=5 epoch=6 ballot=6 history=9 states=73 # strides
copy=$(rf dump --record superblock "$LAB_AREA" | sed -n 's/^superblock copy, at byte \([0-9]*\).*/\1/p')
tear() {
	write_bytes "$LAB_AREA" $(($1 + 300)) torn
}
# A look at everything takes hours, but the first one, and the one after a reload, seconds.
look_anew() {
	expect_exit 0 tool 2 reload
}
good() {
	rf verify "$LAB_AREA"
}
shown() {
	tool 2 status | grep -Eq "$1"
}
metric() {
	tool 2 metrics | grep -q "^ringfence_damaged_records{.*disk=\"0\"} $1$"
}

lab_nodes 1 2
must 8 "a leader" lab_find_leader
for at in 0 $((volume * 4096)) "$copy"; do
	tear "$at"
	look_anew
	must 20 "what lies at byte $at is written anew" good
	must 2 "and said" lab_has_logged 2 'damaged disk=0 record=(superblock|volume) device='
done
# Both superblocks at once: from memory.
tear 0
tear "$copy"
look_anew
must 20 "both superblocks are written anew" good

tear $((mailbox2 * 4096))
look_anew
must 20 "a lost mailbox is shown" shown "^$LAB_AREA: The record 'mailbox of node 2' is corrupt or torn .*ringfence repair"
expect "one record counts" metric 1
must 30 "node 2 logs the damage" lab_has_logged 2 'damaged .*mailbox of node 2'
[ "$(grep -c 'damaged .*mailbox of node 2' "$LAB/node2.log")" = 1 ] || lab_fail "not said once"
expect_exit 1 tool 2 doctor --config "$LAB/node2.conf"
expect_output "FAIL damage .*mailbox of node 2"
expect_exit 0 tool 2 --json status
expect_output '"record": "mailbox of node 2"'
expect_exit 0 rf repair --yes "$LAB_AREA"
look_anew
must 20 "it is good again" metric 0
shown 'mailbox of node 2' && lab_fail "still shown"

put() {
	echo "$1" | tool "$LAB_LEADER" state put "$LAB_VOLUME" || lab_fail "state put"
}
put one
put two # now both halves hold something
half=$((states + 4 * (LAB_LEADER - 1)))
for at in $half $((half + 2)); do
	write_bytes "$LAB_AREA" $((at * 4096 + 512)) torn
done
tear $(((history + 50) * 4096))
look_anew
must 20 "a state is shown" shown "state half . of node $LAB_LEADER.*torn payload"
must 20 "and the history" shown 'history 50'
put three
put four
look_anew
must 20 "the next states are good" metric 1

mended() { # KIND
	cat "$LAB"/node?.log | grep -q " mended .*record=$1 device=$LAB_AREA "
}
tear $((epoch * 4096))
must 5 "the epoch sector is written again" mended 5
other=$((3 - LAB_LEADER))
tear $(((ballot + other) * 4096))
must 5 "the ballot of node $other is written again" mended 6
whole() {
	tool "$1" --json status | json_true '.areas[0].health | contains("damaged-record") | not'
}
must 5 "node $LAB_LEADER sees that" whole "$LAB_LEADER" # or it says nothing new of the next one

cat "$LAB"/node?.log | grep ' losing ' && lab_fail "a leadership was lost"

# Of a node that is gone nobody knows what it promised: no claim can succeed before it is back.
lab_kill_with_holder $other
log=$(lab_count_log_lines "$LAB_LEADER")
tear $(((ballot + other) * 4096))
must 5 "node $LAB_LEADER knows" lab_has_logged_since "$LAB_LEADER" "$log" ' unreadable .*record=6 '
tool "$LAB_LEADER" resign "$LAB_VOLUME" >"$LAB/out" 2>&1
case $? in
75) expect_output 'is unreadable, so no other node could take over' ;;
1) say "too late: the lease was over" ;; # on a busy machine
*) lab_fail "it let go, and nobody can follow: $(cat "$LAB/out")" ;;
esac
lab_node $other
must 30 "the next claim succeeds" eval 'lab_find_leader && tool "$LAB_LEADER" resign "$LAB_VOLUME"'
say "superblocks, descriptor, mailbox, history, state, sector and ballot"
