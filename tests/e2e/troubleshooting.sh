#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Reproduces the example incident of ringfence-troubleshooting(7) with real daemons. status,
# history, timeline and dump must each report the events, and the page must show the same
# commands and tables. The test saves its transcript in build/night-shift.txt, and the timeline
# image in the same directory.
. "$(dirname "$0")/../lib/lab.sh"

LAB_FENCE=expiry
LAB_HOST=(- san-a san-b san-c)

transcript=$LAB_BUILD/night-shift.txt
picture=$LAB_BUILD/night-shift.svg

# shown NODE COMMAND...: runs it as the person on duty would, and keeps both.
shown() {
	local node=$1 words
	shift
	words="$*"
	words=${words//$LAB_AREA/\/dev\/mapper\/san}
	words=${words//$picture/night.svg}
	printf '\n%s# ringfence %s\n' "${LAB_HOST[node]}" "$words" >>"$transcript"
	expect_exit 0 tool "$node" "$@"
	sed "s,$LAB_AREA,/dev/mapper/san,g" "$LAB/out" >>"$transcript"
}

told() {
	grep -Eq -- "$1" "$LAB/out" || lab_fail "no '$1' in: $(cat "$LAB/out")"
}

changed() {
	lab_find_other_leader "$1"
}

# is_leader_on_disk NODE: succeed if the history and the epoch sector show that NODE leads. A leader
# writes its history entry after it has become active. It also needs up to one heartbeat to restore
# an epoch sector that a late write of the previous leader has replaced (rule REWRITE).
is_leader_on_disk() {
	tool "$1" history "$LAB_AREA" | grep -Eq " $1 ${LAB_HOST[$1]} .* leads "
}

lab_begin 3
rm -f "$transcript" "$picture"
lab_nodes 1 2 3
must 10 "a first leader" lab_find_leader

# The night: a planned handover, a host that dies, a host that freezes.
first=$LAB_LEADER
second=$((first % 3 + 1))
must 10 "node $second knows the leader" lab_knows_leader $second "$first"
must 8 "a handover" tool "$first" handover "$LAB_VOLUME" --to $second
must 10 "node $second to lead" is_leader_on_disk $second
lab_kill_with_holder $second
must 15 "a leader after the crash" changed $second
third=$LAB_LEADER
line=$(lab_count_log_lines $second)
lab_node $second
must 15 "the host is back" lab_has_logged_since $second "$line" ' joined '
must 15 "node $third leads" lab_is_leader "$third"
lab_signal STOP "$third" >/dev/null
must 15 "a leader after the freeze" changed "$third"
fourth=$LAB_LEADER
lab_signal CONT "$third" >/dev/null
must 15 "the frozen host notices" lab_has_logged_since "$third" 0 ' closed .*cause=(expired|superseded)'
must 15 "node $fourth leads" is_leader_on_disk "$fourth"

# The alert (RingfenceDaemonSilent), and what the others have counted.
expect_exit 0 tool "$fourth" metrics
{
	printf 'ALERT RingfenceDaemonSilent: %s: ringfenced or ringfence-exporter is not responding\n' \
		"${LAB_HOST[second]}"
	grep '^ringfence_leader_changes_seen_total' "$LAB/out"
} >>"$transcript"
told '^ringfence_leader_changes_seen_total'

shown "$fourth" status
told "$LAB_VOLUME"
shown "$fourth" history "$LAB_AREA"
told "^$LAB_VOLUME: epoch [0-9]+, claimed by node $fourth\$"
told " $second ${LAB_HOST[second]} .*handover +failed"
told " $third ${LAB_HOST[third]} .*silence "
told " $fourth ${LAB_HOST[fourth]} .*silence +leads"
COLUMNS=100 shown "$fourth" timeline "$LAB_AREA"
told '^no leader +.*!'
shown "$fourth" timeline --svg "$picture" "$LAB_AREA"
[ -s "$picture" ] || lab_fail "no picture"
shown "$fourth" dump --record claims "$LAB_AREA"
told "owner +$fourth\$"
told 'state +claimed'
shown "$fourth" verify "$LAB_AREA"
told '^good'

# Commands and heads of tables, on whatever host, however wide the columns.
shape() {
	sed 's/\\-/-/g' "$1" | grep -E '^(san-[abc]# | *[A-Z]+( +[A-Z-]+){4})' | sed 's/^san-.//' | tr -s ' '
}
missing=$(grep -vxFf <(shape "$transcript") <(shape "$LAB_ROOT/man/ringfence-troubleshooting.7.md"))
[ -z "$missing" ] || lab_fail "ringfence-troubleshooting(7) has lines that were not printed: $missing"
exit 0
