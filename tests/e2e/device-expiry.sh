#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# With fence = expiry, the fencer must close the map of a service before the next leader starts: after a
# handover, when the daemon hangs, and after its own replacement. No supervisor runs here. A loop device
# stands for the map; tests/vm/guest/maps.sh uses real ones.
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
exec "$LAB_BIN/ringfence" "\$@"
END
chmod +x "$LAB"/bin/*

for node in 1 2; do
	lab_attach_loop "$LAB_DISKS/data"
	MAP[node]=$LAB_LOOP
	STEP_ENV[node]="LD_PRELOAD=$LAB_BUILD/lib/rf-loop-map.so RF_MAP_DEVICE=$LAB_LOOP RF_MAP_STATE=$LAB/maps$node"
	STEP_ENV[node]+=" ASAN_OPTIONS=${ASAN_OPTIONS-}:verify_asan_link_order=0"
	LAB_ENTER[node]="env ${STEP_ENV[node]}"
done

is_cut_off() {
	! dd if=/dev/zero of="${MAP[$LAB_LEADER]}" count=1 oflag=direct status=none 2>/dev/null
}

start_device() {
	must 20 "a leader" lab_find_leader
	steps_begin "$LAB_LEADER"
	step $OK devices-stop
	step $OK devices-start
	step $WORKING devices-observe
	never 1 "the map was cut off too early" is_cut_off
}

# check_cut_before_next_leader COMMAND...: the command ends the leadership.
check_cut_before_next_leader() {
	local next
	start_device
	tool $((3 - LAB_LEADER)) run --timeout 40s vol0 -- sh -c "[ \$(blockdev --getsz ${MAP[$LAB_LEADER]}) = 0 ]" &
	next=$!
	"$@"
	wait $next || lab_fail "$1: the next leader started before the map was cut off"
	expect "$1: the map accepts writes" is_cut_off
	step $BROKEN devices-observe
	expect_output 'were cut off'
}

# The devices stay open while a program stops, and the volume is not released while I/O is in flight.
hand_over() {
	local handover
	touch "$LAB/maps$LAB_LEADER.stuck" "$LAB/working"
	tool "$LAB_LEADER" run vol0 -- sh -c "trap : TERM; touch $LAB/started; while [ -e $LAB/working ]; do sleep 0.1; done" &
	must 10 "the program runs" test -e "$LAB/started"
	tool "$LAB_LEADER" handover vol0 --timeout 30s &
	handover=$!
	never 1 "the map was cut off during the orderly stop" step_gives $BROKEN devices-observe
	rm "$LAB/working"
	must 20 "the revoke fails" grep -q 'Failed to close the map, because I/O is in flight' "$LAB/node$LAB_LEADER.log"
	never 1 "the volume was released with an open map" lab_is_leader $((3 - LAB_LEADER))
	rm "$LAB/maps$LAB_LEADER.stuck"
	wait $handover || lab_fail "the handover has failed"
}

find_fencer() {
	FENCER=$(pgrep -f "ringfence-fencer .*deadline-file=$(lab_socket "$LAB_LEADER")")
}

# The supervisor relies on the recorded deadline if the fencer fails too, so a new fencer must renew it.
replace_fencer_and_hang_daemon() {
	must 10 "the fencer runs" find_fencer
	kill -KILL "$FENCER"
	never 5 "the map was cut off although a new fencer has its lease" is_cut_off
	step $WORKING devices-observe
	expect "the deadline has passed" \
		[ "$(od -An -tu8 "$(lab_socket "$LAB_LEADER").vol0.deadline")" -gt "$(awk '{ printf "%.0f", $1 * 1e9 }' /proc/uptime)" ]
	lab_suspend_process "${LAB_DAEMON[$LAB_LEADER]}"
}

# A device that cannot be read could contain a quorum area.
refuse_unreadable_device() {
	step $OK devices-stop
	touch "$LAB/unreadable"
	step $FAILED devices-start
	expect_output 'Failed to check .* for a quorum area: Input/output error'
	expect "the map was created" is_cut_off
	rm "$LAB/unreadable"
}

lab_nodes 1 2
start_device
refuse_unreadable_device
start_device
must 20 "the standby is ready" lab_has_heard "$LAB_LEADER" $((3 - LAB_LEADER))

check_cut_before_next_leader hand_over
check_cut_before_next_leader replace_fencer_and_hang_daemon

say "The supervisor closes the map while the daemon and the fencer hang."
start_device
must 10 "the fencer runs" find_fencer
lab_suspend_process "$FENCER"
lab_suspend_process "${LAB_DAEMON[$LAB_LEADER]}"
step $OK devices-cut
expect "the map accepts writes" is_cut_off
step $OK devices-stop
