#!/bin/bash
# SPDX-License-Identifier: GPL-2.0-or-later
# Checks how status, hooks, metrics and `ringfence fence` present the hosts of a pool that has spare
# node IDs, while hosts join, lose the network, leave, fail and are evicted.
. "$(dirname "$0")/../lib/lab.sh"
lab_use pool

lab_conf_more() {
	printf '%s\n' "device = $devices" '[hooks]' "dir = $LAB/hooks" \
		'[watchdog]' 'mode = required' "device = $LAB/no-watchdog" \
		'[health]' 'command = false' 'interval = 1s'
}

has_metric() {
	tool "$1" metrics | grep -Eq -- "^ringfence_$2"
}

has_event() {
	grep -qsx -- "$*" "$LAB/events"
}

fence_from_node_1() {
	tool 1 fence --config "$LAB/node1.conf" "$@"
}

# The lease is long enough to survive a busy machine.
LAB_TIMING=(--profile fast --lease 2s)
LAB_HOST=('' alpha beta gamma)
lab_begin_pool 3 --nodes 5
lab_disk one 1
one=$LAB_DEV
lab_disk two 1
devices="$one $LAB_DEV"
mkdir "$LAB/hooks"
cat >"$LAB/hooks/record" <<END
#!/bin/sh
case \$1 in
fenced) echo \$RINGFENCE_NODE_ID \$1 \$RINGFENCE_POOL \$RINGFENCE_REASON \$RINGFENCE_PREV_LEADER ;;
*) echo \$RINGFENCE_NODE_ID \$1 \$RINGFENCE_POOL \$RINGFENCE_DEVICES ;;
esac >>"$LAB/events"
END
chmod 755 "$LAB/hooks/record"

say "Hosts join without a watchdog and despite a failing health check."
lab_start_pool 1 2 3
must 20 "all hosts are shown" lab_status_is 1 \
	'[.nodes[].pool_state] == ["active", "active", "active", "unused", "unused"]'
must 20 "the pool is one entry without a fault" lab_status_is 1 \
	'[.volumes[] | [.volume, .pool, .locks, .trouble, .protection_cause]] == [["pool0", true, 0, null, "unenforced"]]'
expect_exit 0 tool 1 status
expect_output '^pool0 +3 +gamma +active'
must 20 "the promote hook names the pool" has_event 2 promote pool0 "$devices"
expect "the metrics count the hosts" has_metric 1 'pool_hosts.*"unused"} 2'
tool 1 metrics >"$LAB/scrape"
for name in $(grep -o '"pool_[a-z_]*"' "$LAB_ROOT/include/ringfence/metrics.h" | tr -d '"'); do
	expect "the metric $name is exported" grep -q "^ringfence_${name}[{]" "$LAB/scrape"
done
expect_exit 0 "$LAB_ROOT/tests/system/alerts/asked" "$LAB/scrape" \
	"$LAB_ROOT"/tools/integration/grafana/ringfence-{alerts.yml,dashboard.json}
expect_exit 1 has_metric 1 '(is_leader\{|peer_.*node="4")'
expect_exit 1 lab_has_logged 1 'volume=pool0\.[45]'

say "A host without a network keeps its lease."
lab_cut 2
must 30 "the lost network is reported" lab_status_is 1 '.nodes[1].problem == "no-network"'
expect_exit 1 lab_has_logged 2 'isolated|impaired|superseded'
must 20 "node 2 is still active" lab_pool_host_is 1 2 active
lab_heal 2

say "A host that cannot rejoin is reported on all hosts."
expect_exit 0 tool 2 pause
expect_exit 0 tool 2 resign pool0
must 20 "node 1 sees the missing lease" lab_status_is 1 '.nodes[1].problem == "no-lease"'
expect "node 2 is down" lab_status_is 2 '.volumes[0] | .protection == "down" and (.waiting | test("paused"))'
expect "the metric shows it" has_metric 2 'pool_active.* 0'
expect_exit 124 tool 2 wait pool0 --leader --timeout 0
expect_output 'active in the pool'
expect_exit 0 tool 2 resume
must 20 "node 2 rejoins" lab_pool_host_is 1 2 active

say "A running host is stopped and evicted."
expect_exit 0 fence_from_node_1 gamma --wait --timeout 60
expect_output 'evicted from the pool'
must 20 "the fenced hook names the host" has_event 1 fenced pool0 evicted 3
must 20 "a third host sees the eviction" lab_pool_host_is 2 3 evicted
expect "the eviction is counted" has_metric 1 'pool_evictions_total.* [1-9]'
expect_exit 124 lab_is_in_pool 3

say "Different device lists are a fault, but a host that has left is none."
lab_stop_node 3
devices=$one lab_conf 3 >"$LAB/node3.conf"
lab_start_pool 3
must 30 "the lists differ" lab_status_is 1 \
	'.volumes[0] | .protection_cause == "unsafe-fence" and (.trouble | test("Node 3 lists different"))'
lab_stop_node 3
must 20 "node 3 has left" lab_pool_host_is 1 3 left
must 30 "the fault clears" lab_status_is 1 '.volumes[0].trouble == null'
expect_exit 1 has_metric 1 'peer_.*node="3"'

say "A dead host is a fault, and its eviction by lease expiry is no proof."
lab_kill_with_holder 2
must 20 "node 2 is silent" lab_status_is 1 \
	'.nodes[1].pool_state == "silent" and .volumes[0].trouble_cause == "node-silent"'
expect_exit 112 fence_from_node_1 2 --wait --timeout 4
must 30 "node 2 is evicted" lab_pool_host_is 1 2 evicted
must 30 "the log names the host" lab_has_logged 1 'host-evicted volume=pool0 .*node=2'
