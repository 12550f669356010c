/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Lists the daemon's metrics with their IDs on the control socket and their Prometheus names
 * and labels. Times are in nanoseconds on the socket and in seconds in the Prometheus output.
 */
#ifndef RINGFENCE_METRICS_H
#define RINGFENCE_METRICS_H

#include <linux/types.h>

/*
 * Upper bounds of the buckets of all histograms, in microseconds. One more bucket counts larger
 * values.
 */
#define RF_METRIC_BOUNDS_US                                                               \
	50, 100, 250, 500, 1000, 2500, 5000, 10000, 25000, 50000, 100000, 250000, 500000, \
		1000000, 2500000, 5000000, 10000000, 30000000, 60000000
#define RF_METRIC_BOUNDS 19u

/*
 * Each metric is X(ID, name, kind, of, label, label2, help).
 *
 * `kind` is c (counter), g (gauge), t (gauge that holds a time) or h (histogram of times).
 *
 * `of` is the object that the metric describes: d (the daemon), a (a quorum area, with the
 * label area), p (a peer, with area and node), v (a volume, with volume), n (a volume on this
 * node, with area, node and volume), k (a quorum disk, with area and device) or s (a service,
 * with volume and service).
 *
 * `label` and `label2` name additional labels, or are empty.
 */
#define RF_METRICS(X)                                                                         \
	X(HAS_LEADER, "has_leader", g, v, "", "", "1 if the volume has a known leader.")      \
	X(IS_LEADER, "is_leader", g, v, "", "", "1 if this node leads the volume.")           \
	X(EPOCH, "epoch", g, v, "", "", "Highest known epoch of the volume.")                 \
	X(LEADER_CHANGES, "leader_changes_seen_total", c, v, "", "",                          \
	  "Number of leader changes observed since the daemon started.")                      \
	X(ELECTIONS, "elections_total", c, v, "result", "",                                   \
	  "Number of attempts of this node to become the leader, by result.")                 \
	X(ELECTION_DURATION, "election_duration_seconds", h, v, "", "",                       \
	  "Time from the start of a campaign until this node won the epoch.")                 \
	X(LEASE_REMAINING, "lease_remaining_seconds", t, v, "", "",                           \
	  "Remaining time of this node's lease. Negative while writes wait for a renewal.")   \
	X(LEASE_RENEWALS, "lease_renewals_total", c, v, "result", "",                         \
	  "Number of lease renewals, by result: on time, late, or lease expired.")            \
	X(RENEWAL_DURATION, "lease_renewal_duration_seconds", h, v, "", "",                   \
	  "Duration of lease renewals, measured from the start of the quorum disk write.")    \
	X(LEASE_MARGIN_MIN, "lease_margin_min_seconds", t, v, "", "",                         \
	  "Shortest remaining lease time at any renewal in the current epoch.")               \
	X(SEND_FAILURES, "heartbeat_send_failures_total", c, d, "", "",                       \
	  "Number of datagrams that the daemon failed to send.")                              \
	X(PEER_RTT, "peer_rtt_seconds", h, p, "", "", "Network round-trip time to a peer.")   \
	X(PEER_LAST_SEEN, "peer_last_seen_seconds", t, p, "source", "",                       \
	  "Time since the last network or disk heartbeat of a peer.")                         \
	X(MESSAGES_REJECTED, "messages_rejected_total", c, d, "reason", "",                   \
	  "Number of received datagrams that were rejected, by reason.")                      \
	X(QUORUM, "quorum", g, a, "of", "what",                                               \
	  "Total, available and required number of voting nodes and quorum disks.")           \
	X(DISK_ERRORS, "disk_errors_total", c, a, "kind", "disk",                             \
	  "Number of quorum disk operations that failed or timed out.")                       \
	X(GATE_OPEN, "gate_open", g, v, "", "",                                               \
	  "1 if this node has been granted write access and it has not been revoked.")        \
	X(GATE_REQUESTS, "gate_requests_total", c, v, "verdict", "",                          \
	  "Number of writes that the fence admitted or rejected.")                            \
	X(GATE_REFUSED, "gate_refused_total", c, v, "reason", "",                             \
	  "Number of requests that the fence rejected, by reason.")                           \
	X(FENCE_OPERATIONS, "fence_operations_total", c, v, "way", "result",                  \
	  "Number of fence operations, by operation and result.")                             \
	X(FAILOVER_DURATION, "failover_duration_seconds", h, v, "", "",                       \
	  "Time from the previous leader's last heartbeat until this node became leader.")    \
	X(WORK_UNFINISHED, "work_unfinished", g, v, "", "",                                   \
	  "Number of unfinished work items, as recorded with `ringfence work`.")              \
	X(WORK_REPEATED, "work_repeated_total", c, v, "", "",                                 \
	  "Number of work items (`ringfence work`) restarted after a leader change.")         \
	X(WATCHDOG_ARMED, "watchdog_armed", g, d, "", "",                                     \
	  "1 if a watchdog will reset this host when the daemon or in-flight writes hang.")   \
	X(LOOP_DELAY, "loop_delay_seconds", h, d, "", "",                                     \
	  "Delay between the due time of a timer and its handling by the daemon.")            \
	X(HOOK_RUNS, "hook_runs_total", c, v, "event", "result",                              \
	  "Number of hook runs, by event and result.")                                        \
	X(DAMAGED, "damaged_records", g, a, "disk", "",                                       \
	  "Number of corrupt or unreadable records found so far on a quorum disk.")           \
	X(HEARTBEAT_AGE, "heartbeat_age_seconds", t, a, "", "",                               \
	  "Time since this node last wrote its heartbeat to a majority of the quorum disks.") \
	X(WAITING, "waiting", g, v, "reason", "",                                             \
	  "1 while the volume has no leader. The label gives the reason.")                    \
	X(VOLUME_INFO, "volume_info", g, n, "cluster", "",                                    \
	  "Always 1. The labels give the volume's cluster, quorum area and this node's ID.")  \
	X(PEER_GAP, "peer_gap_seconds", h, p, "", "",                                         \
	  "Interval between consecutive datagrams from a peer.")                              \
	X(DISK_OPERATION, "disk_operation_seconds", h, a, "", "",                             \
	  "Duration of operations on the quorum disks.")                                      \
	X(HEALTH, "health", g, a, "reason", "",                                               \
	  "1 for each active health flag of this node. The label names the flag.")            \
	X(FENCE_FAILING, "fence_failing", g, v, "", "",                                       \
	  "1 if this host has failed to use the volume's fence.")                             \
	X(DISK_INFO, "quorum_disk_info", g, k, "disk", "",                                    \
	  "Always 1. The labels give the number and the device of a quorum disk.")            \
	X(DISK_ACCESS, "disk_access_info", g, d, "by", "",                                    \
	  "Always 1. The label shows whether disk I/O uses io_uring or threads.")             \
	X(TROUBLE, "trouble", g, v, "cause", "device",                                        \
	  "1 while this node detects a fault on the volume.")                                 \
	X(HEALTH_HANDOVERS, "health_handovers_total", c, v, "reason", "",                     \
	  "Number of handovers that this node started after a failed health check.")          \
	X(PROTECTED, "protected", g, v, "", "",                                               \
	  "1 if a standby can take over the volume and no host has a fault.")                 \
	X(PROTECTION, "protection_info", g, v, "level", "cause",                              \
	  "Always 1. The labels give the volume's level of protection and the reason.")       \
	X(PATHS, "paths", g, v, "of", "what",                                                 \
	  "Working and expected paths from this host to the data devices and quorum disks.")  \
	X(POOL_ACTIVE, "pool_active", g, v, "", "",                                           \
	  "1 if this host's lease in the pool is active.")                                    \
	X(POOL_HOSTS, "pool_hosts", g, v, "state", "",                                        \
	  "Number of node IDs of the pool in each state.")                                    \
	X(POOL_EVICTIONS, "pool_evictions_total", c, v, "", "",                               \
	  "Number of hosts that this host has evicted from the pool.")                        \
	X(POOL_LOCKS, "pool_locks", g, v, "mode", "", "Number of lock holders on this host.") \
	X(POOL_ORPHANS, "pool_orphan_locks", g, v, "", "",                                    \
	  "Number of persistent locks on this host whose program has exited.")                \
	X(POOL_REQUESTS, "pool_lock_requests_total", c, v, "result", "",                      \
	  "Number of requests to acquire a lock on this host.")                               \
	X(POOL_LOCKS_LOST, "pool_locks_lost_total", c, v, "", "",                             \
	  "Number of locks that were held when this host's lease ended.")                     \
	X(SERVICE_UP, "service_up", g, s, "", "", "1 if the service runs on any host.")       \
	X(SERVICE_DOWN, "service_down", g, s, "", "",                                         \
	  "1 if the service does not run, and no stop, move or restart was requested.")       \
	X(SERVICE_INFO, "service_info", g, s, "state", "problem",                             \
	  "Always 1. The labels give the state of the service on its leader, and its "        \
	  "problem.")                                                                         \
	X(SERVICE_FAILURES, "service_failures_total", c, s, "", "",                           \
	  "Number of times that the service has failed on this host.")

enum rf_metric {
#define RF_METRIC_ID(id, ...) RF_METRIC_##id,
	RF_METRICS(RF_METRIC_ID)
#undef RF_METRIC_ID
		RF_METRIC_COUNT
};

#define RF_METRIC_LABEL_BYTES 24u

#endif
