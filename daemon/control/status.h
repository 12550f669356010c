/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends the status to a client of the control socket. The caller collects the facts about an
 * object, and the rows of daemon/lib/status/status_keys.def compute its keys from them.
 */
#ifndef RF_DAEMON_CONTROL_STATUS_H
#define RF_DAEMON_CONTROL_STATUS_H

#include "daemon/core/core.h"
#include "daemon/lib/status/findings.h"
#include "daemon/lib/status/protection.h"
#include "daemon/lib/status/service_table.h"
#include "values.h"

struct rf_daemon_facts {
	bool has_started; /* False while the daemon waits for its quorum disks. */
	uint32_t pid;
	int64_t uptime_ms;
	uint64_t paused_unix_ns;  /* Time at which campaigning was paused; 0 = not paused. */
	uint64_t drained_unix_ns; /* Time at which the host was drained; 0 = not drained. */
	bool is_memory_locked, is_realtime;
	const char *disk_access;
	struct rf_watchdog_status watchdog;
	uint32_t loop_delay_max_us;
	uint64_t disk_operations, datagrams_sent, datagrams_received, log_lines_lost;
	uint64_t rejected[RF_REJECT_COUNT]; /* Number of rejected datagrams for each reason. */
};

struct rf_area_facts {
	/* While the daemon waits for its quorum disks, only the cluster name is set. */
	struct rf_super super;
	struct rf_core_self self;
	uint32_t node;   /* ID of this node. */
	uint32_t health; /* RF_HEALTH_* and RF_CTL_HEALTH_* flags of this node. */
	int64_t heartbeat_age_ms;
	char waiting[RF_CTL_TEXT_BYTES];
};

struct rf_volume_facts {
	bool has_started; /* False while the daemon waits for its quorum disks. */
	uint64_t now_ns;
	const char *name, *group, *owner_host;
	uint32_t area,
		number; /* The index of the volume's area, and its number in that area. */
	uint32_t grace_ms;
	struct rf_core_volume core;
	char driver[16];
	/* The row for the holder of a lease does not use the remaining facts. */
	struct rf_verdict verdict;
	uint64_t writes_refused;
	bool is_pool;
	uint32_t locks;
	char weakest[RF_CTL_TEXT_BYTES], waiting[RF_CTL_TEXT_BYTES];
	/* The most severe fault. The texts are empty if there is none. */
	char trouble_cause[RF_METRIC_LABEL_BYTES];
	char trouble_device[RF_CTL_DEVICE_BYTES];
	char trouble[RF_CTL_TROUBLE_BYTES];
};

/* The fence that a node declares for the volume that was sent last. */
struct rf_fence_facts {
	uint32_t node, kind;
};

struct rf_service_facts {
	const char *volume;
	const struct rf_service_report *report; /* The supervisor's report for this host. */
	enum rf_run_state local_state;
	enum rf_run_finding finding;
	struct rf_verdict verdict;
	/* The remaining facts are the leader's. They are 0 or "" if it has not reported them.
	 */
	enum rf_run_state state;
	enum rf_run_problem problem;
	enum rf_wanted wanted;
	uint64_t serial, since_unix_ns;
	const char *host, *user, *text;
	uint64_t failure_epoch; /* These facts describe the last failure on any leader. */
	uint32_t failure_node;
	char failure[RF_SUPERVISE_TEXT_BYTES];
};

struct rf_node_facts {
	const struct rf_super *super;
	struct rf_core_peer peer;
	uint32_t area, node;
	int64_t uptime_ms;               /* Time since the local daemon started. */
	int64_t net_age_ms, disk_age_ms; /* Time since the last heartbeat; -1 = never. */
	const char *pool_state;          /* NULL unless this host has joined a pool. */
	char problem[RF_WIRE_FAULT_BYTES];
};

/* Send the keys of one object by name. */
void rf_status_send_daemon(struct rf_value_writer *writer,
			   const struct rf_daemon_facts *daemon);
void rf_status_send_area(struct rf_value_writer *writer, const struct rf_area_facts *area);
void rf_status_send_volume(struct rf_value_writer *writer,
			   const struct rf_volume_facts *volume);
void rf_status_send_fence(struct rf_value_writer *writer, const struct rf_fence_facts *fence);
void rf_status_send_service(struct rf_value_writer *writer,
			    const struct rf_service_facts *service);
void rf_status_send_node(struct rf_value_writer *writer, const struct rf_node_facts *node);
void rf_status_send_damage(struct rf_value_writer *writer, const struct rf_damage *damage);
void rf_status_send_key(struct rf_value_writer *writer, const struct rf_key_status *key);
void rf_status_send_refused(struct rf_value_writer *writer,
			    const struct rf_refused_node *refused);

/* Send one row of the reply to RF_CTL_CLUSTER or RF_CTL_VOLUME. */
void rf_status_send_member_row(const struct rf_area_facts *area, rf_control_row_fn row,
			       void *client);
void rf_status_send_lease_row(const struct rf_volume_facts *volume, rf_control_row_fn row,
			      void *client);
void rf_status_send_peer_row(const struct rf_node_facts *node, rf_control_row_fn row,
			     void *client);

void rf_status_send_verdict_metrics(const struct rf_verdict *verdict, const char *volume,
				    rf_control_row_fn row, void *client);
/* Return the milliseconds since `at_ns`, or -1 if that is 0. */
int64_t rf_status_age_ms(uint64_t now_ns, uint64_t at_ns);
/*
 * Write why this node has not joined the cluster yet, and the remaining wait if it is known
 * (tests/CASES, case 28). The text is empty if the node has joined.
 */
void rf_status_describe_join_wait(char text[RF_CTL_TEXT_BYTES], const struct rf_core_self *self,
				  uint64_t now_ns);
/*
 * Store the name of a volume's fence. Until the fencer has reported the fence in effect,
 * `fences` is the configured list, and its first entry is used.
 */
void rf_status_set_driver(struct rf_volume_facts *volume, const char *fences);

/* ---- fence_text.c ---- */

/*
 * Write volume->weakest. `node` is the ID of this node, and `peers_wait` is true if other nodes
 * wait for its delayed writes (rule HELD).
 */
void rf_status_describe_weakest(struct rf_volume_facts *volume, const struct rf_core *core,
				const struct rf_super *super, uint32_t node, bool peers_wait);
/*
 * Return true if the fence driver in effect rejects writes at the storage. `can` holds the
 * combined capabilities of all fences of the volume.
 */
bool rf_status_fences_at_storage(const char *driver, uint32_t can);
/*
 * Return a message that describes the protection that a fence gives, and its main limitation.
 */
const char *rf_status_describe_fence(const char *driver, uint32_t can);
/*
 * Write a warning to `text` and return true if another node and this host use different fence
 * types (RF_FENCED_*), so that one of them cannot block the other's writes. Otherwise return
 * false. There is no warning if this host's fence is only advisory.
 */
bool rf_status_describe_mismatch(char *text, size_t bytes, uint32_t node, const char *host,
				 uint32_t peer_fence, uint32_t local_fence);
/*
 * Return how many seconds other nodes must wait before they take over from this host. The wait
 * covers writes that have passed this host's gate device but are still delayed in the kernel
 * (rule HELD).
 *
 * The result is 0 if the storage itself rejects late writes. It is RF_FENCE_HOLDS_EVER if the
 * delay has no limit, and this host then cannot become leader.
 */
uint16_t rf_status_max_inflight_s(uint32_t fenced, uint32_t can);
/*
 * Write a warning to `text` if the kernel may delay a write that has passed the gate device for
 * longer than the grace period. `peers_wait` is true if other nodes wait for that delay before
 * they take over (rule HELD). Returns false if there is no such delay.
 */
bool rf_status_describe_inflight(char *text, size_t bytes, const char *driver, uint32_t can,
				 bool peers_wait, uint32_t grace_ms);

#endif
