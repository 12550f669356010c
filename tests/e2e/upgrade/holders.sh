# shellcheck shell=bash
# SPDX-License-Identifier: GPL-2.0-or-later
#
# This fixture lets programs of the latest release hold locks on nodes 1 and 2 of a pool, while the
# daemons are replaced. Source it after lab.sh.
. "$LAB_ROOT/tests/lib/lock-clients.sh"
# shellcheck source=tests/e2e/upgrade/mixed.sh
. "$LAB_ROOT/tests/e2e/upgrade/mixed.sh"
lab_use restart

ISOLATION_S=9

# On node N, `ringfence lock` holds lockN, and the library holds libraryN.
start_holders() {
	local i
	for i in 1 2; do
		as_old hold_lock "$i" "lock$i" --isolation-timeout ${ISOLATION_S}s
		holder[i]=$HOLDER
		as_old client_start "old$i" "$i"
		client_expect "old$i" "isolation ${ISOLATION_S}000"
		client_expect "old$i" "set library$i $EXCLUSIVE"
	done
}

# lock_on NODE ARGUMENT...: run `ringfence lock` of the release that is installed on the node.
lock_on() {
	"${LAB_PROGRAM[$1]%d}" --socket "$(lab_socket "$1")" lock "${@:2}"
}

expect_locks_work() {
	local i job jobs=() exclusive="mkdir $LAB/job && sleep 0.3 && rmdir $LAB/job"
	# A holder gives up after its isolation timeout, unless it understands the daemon's replies.
	never $((ISOLATION_S + 1)) "a holder exits" eval "lab_has_exited ${holder[1]} || lab_has_exited ${holder[2]}"
	for i in 1 2; do
		expect_exit 1 lock_on $((3 - i)) -n "$LAB_POOL" "lock$i" true
		expect_exit 1 lock_on $((3 - i)) -n "$LAB_POOL" "library$i" true
		client_expect "old$i" "holders library$i" "$i:$EXCLUSIVE ok"
		client_expect "old$i" pools "$LAB_POOL .*ok"
		client_expect "old$i" "set library$i $SHARED"
		client_expect "old$i" "set library$i $EXCLUSIVE"
	done
	for i in 1 2; do
		lock_on "$i" -w 60 "$LAB_POOL" job -c "$exclusive" &
		jobs+=($!)
		"$old_bin/ringfence" --socket "$(lab_socket "$i")" lock -w 60 "$LAB_POOL" job -c "$exclusive" &
		jobs+=($!)
	done
	for job in "${jobs[@]}"; do
		expect_exit 0 wait "$job"
	done
}

# replace_daemon NODE DIRECTORY
replace_daemon() {
	LAB_PROGRAM[$1]=$2/ringfenced
	restart_daemon USR2 "$1"
	expect_locks_work
}
