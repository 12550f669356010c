#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks that an evicted host loses the key that it had just registered on an added LUN (rule EVICT_AGAIN).
. "$(dirname "$0")/../lib/lab.sh"
lab_use array pool

# has_evictions COUNT: succeed if node 1 has completed exactly COUNT evictions.
has_evictions() {
	[ "$(grep -c ' host-evicted ' "$LAB/node1.log")" = "$1" ]
}

LAB_TIMING=(--profile fast --lease 2s)
lab_begin_pool 2
lab_use_array 1 2
lab_add_lun added
lab_start_pool 1 2

say "Node 2 registers on the added LUN, fails before it declares that LUN, and is evicted."
lab_array copy-key 2 data added
lab_kill_with_holder 2
expect_exit 0 tool 1 fence --config "$LAB/node1.conf" 2 --wait
expect "the eviction removes the key of the first LUN" lab_has_no_key 2
expect "the eviction misses the added LUN" lab_has_key 2 added

say "Node 1 adds the LUN, and repeats the eviction once."
sed -i "s|^device = .*|&, $LAB/host1/added|" "$LAB/node1.conf"
expect_exit 0 tool 1 reload
must 20 "the remaining key is removed" lab_has_no_key 2 added
must 20 "the second eviction is complete" has_evictions 2
lab_await_key_reads 1 10
expect "node 2 is evicted" lab_pool_host_is 1 2 evicted

say "Node 2 returns with the shorter list. Its key is on only one LUN, but the host is not evicted for that."
lab_node 2
must 20 "node 2 reads the stop request" lab_has_logged 2 stop-ordered
lab_stop_node 2
lab_start_pool 2
lab_await_key_reads 1 12
expect "node 2 is active" lab_pool_host_is 1 2 active
expect "no further eviction follows" has_evictions 2
