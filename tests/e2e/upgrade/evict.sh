#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# limit: 600
# A host of a pool crashes while another host has the new command, but still runs the daemon of the
# latest release. `ringfence fence` must let that daemon evict the crashed host.
. "$(dirname "$0")/../../lib/lab.sh"
# shellcheck source=tests/e2e/upgrade/holders.sh
. "$LAB_ROOT/tests/e2e/upgrade/holders.sh"

build_old
lab_begin_pool 2 --lease 5s --in-flight 5s --suspect 2s --isolation 4s
LAB_PROGRAM=('' "$old_bin/ringfenced" "$old_bin/ringfenced")
lab_start_pool 1 2
as_old hold_lock 2 job
lab_kill_with_holder 2
# With fence = expiry, the command can never verify the stop, so only the eviction is checked.
"$LAB_BIN/ringfence" --socket "$(lab_socket 1)" fence 2 --wait --timeout 5min "$LAB_AREA" >"$LAB/fence.log" 2>&1 &
LAB_PIDS+=($!)
must 30 "node 1 evicts node 2" lab_has_logged 1 'host-evicted volume=pool0 node=2 '
