#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# With fence = expiry, the device step of a service must cut its map off before the next leader starts,
# after a handover and when the daemon hangs. No supervisor runs here. The maps are replaced by a
# script that records its calls; tests/system/services/guest.sh uses the real ones.
. "$(dirname "$0")/../lib/lab.sh"
. "$(dirname "$0")/../lib/steps.sh"

export LAB_FENCE=expiry
lab_begin 2 --quorum survivors --grace 1s --lease 4s --in-flight 4s
lab_disk data 8
LAB_DATA=$LAB_DEV
STEP_KEYS=(unit=app)

mkdir "$LAB/bin"
cat >"$LAB/bin/ringfence" <<END
#!/bin/sh
[ "\$2" != probe ] || [ ! -e "$LAB/unreadable" ] || { echo "Input/output error" >&2; exit 74; }
[ "\$1 \$2" = "--sys map" ] || exec "$LAB_BIN/ringfence" "\$@"
[ "\$3" != create ] || cp -a "\$5" "/dev/mapper/\$4"
[ "\$3" != close ] || [ ! -e "$LAB/stuck" ] || exit 1
echo "\$*" >>"$LAB/calls"
END
chmod +x "$LAB"/bin/*

is_cut_off() {
	grep -q 'map close' "$LAB/calls"
}

start_device() {
	must 20 "a leader" lab_find_leader
	steps_begin "$LAB_LEADER"
	step $OK devices-stop
	: >"$LAB/calls"
	step $OK devices-start
	step $WORKING devices-observe
	never 1 "the map was cut off too early" is_cut_off
}

# check_cut_before_next_leader COMMAND...: the command ends the leadership.
check_cut_before_next_leader() {
	local next
	start_device
	tool $((3 - LAB_LEADER)) run --timeout 40s vol0 -- grep -q 'map close' "$LAB/calls" &
	next=$!
	"$@"
	wait $next || lab_fail "$1: the next leader started before the map was cut off"
	step $BROKEN devices-observe
	expect_output 'were cut off'
}

# The devices stay open while a program stops, and the volume is not released while the cut fails.
hand_over() {
	local handover
	touch "$LAB/stuck" "$LAB/working"
	tool "$LAB_LEADER" run vol0 -- sh -c "trap : TERM; touch $LAB/started; while [ -e $LAB/working ]; do sleep 0.1; done" &
	must 10 "the program runs" test -e "$LAB/started"
	tool "$LAB_LEADER" handover vol0 --timeout 30s &
	handover=$!
	never 1 "the map was cut off during the orderly stop" step_gives $BROKEN devices-observe
	rm "$LAB/working"
	step $BUSY devices-cut
	never 1 "the volume was released with an open map" lab_is_leader $((3 - LAB_LEADER))
	rm "$LAB/stuck"
	step $OK devices-cut
	wait $handover || lab_fail "the handover has failed"
}

hang_daemon() {
	lab_suspend_process "${LAB_DAEMON[$LAB_LEADER]}"
}

# A device that cannot be read could contain a quorum area.
refuse_unreadable_device() {
	step $OK devices-stop
	: >"$LAB/calls"
	touch "$LAB/unreadable"
	step $FAILED devices-start
	expect_output 'Failed to check .* for a quorum area: Input/output error'
	expect_exit 1 grep 'map create' "$LAB/calls"
	rm "$LAB/unreadable"
}

lab_nodes 1 2
start_device
refuse_unreadable_device
start_device
must 20 "the standby is ready" lab_has_heard "$LAB_LEADER" $((3 - LAB_LEADER))

say "a guard that was killed is reported and replaced"
expect_exit 0 in_host sh -c 'kill -KILL $(pgrep ringfence-guard)'
must 10 "the loss is reported" step_gives $BROKEN devices-observe
step $OK devices-start
step $WORKING devices-observe
expect "the map was created twice" [ "$(grep -c 'map create' "$LAB/calls")" = 1 ]

check_cut_before_next_leader hand_over
check_cut_before_next_leader hang_daemon
