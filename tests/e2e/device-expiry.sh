#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# With fence = expiry, the device step of a service must cut its map off before the next leader starts,
# after a handover and when the daemon hangs. No hook runs here. The map and systemctl are replaced by
# scripts that record their calls; tests/system/services/guest.sh uses the real ones.
. "$(dirname "$0")/../lib/lab.sh"

export LAB_FENCE=expiry
lab_begin 2 --quorum survivors --grace 1s
lab_disk data 8
LAB_DATA=$LAB_DEV

mkdir "$LAB/bin"
cp "$LAB_ROOT"/tools/cli/lib/service/steps/{common,device} "$LAB/bin/"
cat >"$LAB/bin/ringfence" <<END
#!/bin/sh
[ "\$1 \$2" = "--sys map" ] || exec "$LAB_BIN/ringfence" "\$@"
[ "\$3" != create ] || cp -a /run/data "/dev/mapper/\$4"
echo "\$*" >>"$LAB/calls"
END
cat >"$LAB/bin/systemctl" <<END
#!/bin/sh
echo "systemctl \$*" >>"$LAB/calls"
END
chmod +x "$LAB"/bin/*

# Start the step on the leader, with a /dev and a /run of its own.
start_device() {
	: >"$LAB/calls"
	# shellcheck disable=SC2016 # for the inner shell
	expect_exit 0 env "PATH=$LAB/bin:$LAB_BIN:$PATH" "RINGFENCE_SOCKET=$(lab_socket "$LAB_LEADER")" \
		unshare --mount sh -ec 'mount -t tmpfs run /run
		cp -a "$0" /run/data
		cp -a /dev/null "$0" /run/
		mount -t tmpfs dev /dev
		cp -a /run/null "/run/${0##*/}" /dev/
		mkdir /dev/mapper
		exec device start vol0 ""' "$LAB_DATA"
	expect "the map was cut off too early" [ "$(grep -c 'map close' "$LAB/calls")" = 0 ]
}

# check_cut_before_next_leader COMMAND...: the command ends the leadership.
check_cut_before_next_leader() {
	local next
	must 20 "a leader" lab_find_leader
	start_device
	tool $((3 - LAB_LEADER)) run --timeout 20s vol0 -- grep -q 'map close' "$LAB/calls" &
	next=$!
	"$@"
	wait $next || lab_fail "$1: the next leader started before the map was cut off"
	must 10 "the units are stopped" grep -q 'systemctl .*stop ringfence-vol0-cutoff' "$LAB/calls"
}

hand_over() {
	must 20 "a handover" tool "$LAB_LEADER" handover vol0
}

hang_daemon() {
	kill -STOP "${LAB_DAEMON[$LAB_LEADER]}"
}

lab_nodes 1 2
check_cut_before_next_leader hand_over
check_cut_before_next_leader hang_daemon
