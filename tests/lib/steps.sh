# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture runs the steps of a service with rf-step, on a node of the namespace lab. Source it after lab.sh.
#
#   steps_begin NODE               Give the node its own /dev, /run, /srv, /var/lib and processes, and select it.
#   in_host COMMAND...             Run COMMAND there. Programs in $LAB/bin come first in its PATH.
#   step STATUS ACTION [KEY=VALUE...]   Run rf-step for the service app, and expect that exit status.
#   step_gives STATUS ACTION [KEY=VALUE...]   Succeed if it has that exit status.
#
# The array STEP_KEYS holds keys for all calls. STEP_ENV[NODE] holds further variables for that node.

# shellcheck disable=SC2034 # for the scripts
OK=0 FAILED=1 EVERYWHERE=2 BUSY=3 ABSENT=0 WORKING=1 BROKEN=2
STEP_KEYS=() STEP_NODE=''
STEP_INIT=() STEP_ENV=()

# The daemon stays outside, so that the steps can neither see nor kill the processes of other tests.
steps_begin() {
	STEP_NODE=$1
	[ -z "${STEP_INIT[$1]-}" ] || return 0
	lab_needs python3
	# shellcheck disable=SC2016 # for the inner shell
	ip netns exec "$LAB_TAG-n$1" unshare --mount --pid --fork --kill-child --mount-proc bash -ec '
		mount -t tmpfs run /run
		mount -t tmpfs lib /var/lib
		mount -t tmpfs srv /srv
		mount -t tmpfs dev /srv
		for node in null zero urandom fuse loop-control; do [ ! -e /dev/$node ] || cp -a /dev/$node /srv/; done
		python3 -c "import os; [os.mknod(f\"/srv/loop{n}\", 0o60600, os.makedev(7, n)) for n in range(1024)]"
		mkdir /srv/mapper /srv/shm
		mount --rbind /dev/shm /srv/shm
		mount --move /srv /dev
		touch "$0"
		while :; do sleep infinity & wait; done' "$LAB/steps$1.ready" >>"$LAB/steps.log" 2>&1 &
	LAB_PIDS+=($!)
	must 30 "node $1 has its namespaces" test -e "$LAB/steps$1.ready"
	STEP_INIT[$1]=$(pgrep --parent $!)
	lab_on_exit steps_end
}

# The first process of a PID namespace ignores SIGTERM.
steps_end() {
	kill -KILL "${STEP_INIT[@]}" 2>/dev/null
}

in_host() {
	# shellcheck disable=SC2086 # STEP_ENV holds several words
	nsenter --target "${STEP_INIT[$STEP_NODE]}" --mount --pid --net env ${STEP_ENV[$STEP_NODE]-} "PATH=$LAB/bin:$LAB_BIN:$PATH" \
		"RINGFENCE_SOCKET=$(lab_socket "$STEP_NODE")" "RF_STEP_CONFIG=$LAB/node$STEP_NODE.conf" "$@"
}

# The keepers inherit the standard error, so it must not be a pipe or $LAB/out.
step_run() {
	in_host rf-step "$1" app "volume=$LAB_VOLUME" "${STEP_KEYS[@]}" "${@:2}" 2>>"$LAB/steps.log"
}

step() {
	expect_exit "$1" step_run "${@:2}"
}

step_gives() {
	step_run "${@:2}" >"$LAB/out"
	[ $? = "$1" ]
}
