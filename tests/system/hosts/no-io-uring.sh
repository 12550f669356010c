#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Disables io_uring, as some hosts and containers do. The unit tests for I/O and a failover must
# pass with thread-based I/O.
# limit: 180
under=${RF_BUILD:-$PWD/build}/bin/rf-no-uring
for test in loop disk net fencer-client; do
	"$under" "$(dirname "$under")/../tests/$test" || exit 1
done
LAB_UNDER=$under
. "$(dirname "$0")/../../e2e/leader-kill.sh"
expect "the log says why" lab_has_logged "$LAB_LEADER" "Using threads for disk I/O: "
expect "status says it" eval '[ "$(tool "$LAB_LEADER" --json status | jq -r .daemon.disk_access)" = threads ]'
expect "to people, too" eval 'tool "$LAB_LEADER" status | grep -q "uses threads for disk I/O"'
expect "a metric says it" eval 'tool "$LAB_LEADER" metrics | grep -q "^ringfence_disk_access_info.*by=\"threads\""'
config=(--config "$LAB/node$LAB_LEADER.conf")
tool "$LAB_LEADER" doctor "${config[@]}" >"$LAB/doctor" 2>&1
expect "doctor, which may use io_uring itself, says it" grep -q "uses threads instead of io_uring" "$LAB/doctor"

# What has no second way is refused by its name.
for call in close_range pidfd_open pidfd_send_signal; do
	expect_exit 78 "$under" --without $call "$LAB_BIN/ringfenced" "${config[@]}" --socket "$LAB/old.sock"
	expect "the daemon names $call" grep -q "$call(2) is unavailable.*Linux 5.9" "$LAB/out"
done
"$under" --without close_range "$LAB_BIN/ringfence" --socket "$(lab_socket "$LAB_LEADER")" doctor "${config[@]}" >"$LAB/doctor" 2>&1
expect "doctor names it" grep -q "close_range(2) is unavailable" "$LAB/doctor"
