/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the state of the driver `target` and its queries to the NBD server (stat.c). A
 * rejected NBD handshake carries no reason, so the driver reads the server's status export
 * afterwards.
 */
#ifndef RF_FENCE_FENCER_TARGET_TARGET_H
#define RF_FENCE_FENCER_TARGET_TARGET_H

#include <stdint.h>

#include "nbd_client.h"
#include "ringfence/fence.h"
#include "ringfence/key.h"

#define RF_TARGET_WRITE_LOSS_TEXT                                                           \
	"The NBD server's device lost writes (%s). The server rejects clients. Follow the " \
	"recovery steps in its log"

#define RF_TARGET_REPLACED_TEXT \
	"%.60s now reaches a different NBD server, so the epoch has ended"

/*
 * Holds a running total of one counter of the NBD server. The total keeps growing when a
 * restart of the server resets the counter.
 */
struct monotonic_counter {
	uint64_t last, base;
};

/* Describes whether the NBD server would accept this node. */
enum target_health {
	TARGET_UNKNOWN = 0,
	TARGET_SERVING,
	TARGET_UNSAFE,
	TARGET_UNREACHABLE,
	TARGET_LOST_WRITES
};

#define TARGET_KEYS_BYTES (2 * sizeof(struct rf_keys))

struct target {
	const char *uri, *key_path;
	/*
	 * `keys` points to two sets of cluster keys in protected memory
	 * (daemon/lib/sys/secret.h). The first set is in use. The second is a buffer for
	 * rereading the key file.
	 */
	struct rf_keys *keys;
	__u8 area[RF_UUID_BYTES];
	uint32_t volume, node, timeout_ms;
	/* `devices` is the number of devices in the volume, or 0 if it was not given. */
	uint32_t devices;
	/*
	 * `granted` identifies the epoch in which the NBD server may currently accept this
	 * node's writes.
	 */
	struct rf_conn granted;
	/*
	 * A spare connection to the NBD server, opened early so that the next fence request
	 * does not have to wait for a connect. It is NULL if there is none.
	 */
	struct nbd_handle *spare;
	/*
	 * The time at which the fencer opened the spare NBD connection, which it keeps ready
	 * for the next fence request.
	 */
	uint64_t spare_ms;
	/*
	 * True if the daemon's last request was an EVICT (fence the previous leader) and it
	 * succeeded. The NBD server has then already switched to this node's epoch.
	 */
	bool evicted;
	/*
	 * `newest_epoch` is the highest epoch that this fencer has requested from the server.
	 */
	uint64_t newest_epoch;
	/*
	 * `is_first_fencer` is 1 for the first fencer process since the daemon started, and 0
	 * for a restarted fencer.
	 */
	uint32_t is_first_fencer;
	/* This timer expires when a probe or a report to the daemon is due. */
	int timer_fd;
	/*
	 * `end_reason` explains why the server ended the granted epoch, or is "" if it has not.
	 */
	char end_reason[RF_FENCE_TEXT_BYTES];
	/* `write_loss` is the server's report of lost writes, or "" if there are none. */
	char write_loss[48];
	/*
	 * `unreachable_reason` explains why the last request to the server failed, or is "" if
	 * it succeeded.
	 */
	char unreachable_reason[RF_FENCE_TEXT_BYTES];
	/* True once the fencer has run its first health check of the NBD server. */
	bool was_probed;
	enum target_health reported_health;
	/* `server` is the server's identity in its last status report, or 0 if unknown. */
	uint64_t server;
	/* `unsafe_reason` explains why the server's setup is unsafe, or is "" if it is safe. */
	char unsafe_reason[RF_FENCE_TEXT_BYTES];
	/*
	 * `reported_server` is the identity of the NBD server as last reported to the daemon.
	 */
	uint64_t reported_server;
	struct monotonic_counter admitted, refused, refused_by[RF_FENCE_REFUSED_COUNT];
};

/* Holds the parsed content of the NBD server's status export. */
struct stat_report {
	char state[16], write_loss[48];
	char unsafe_reason[RF_FENCE_TEXT_BYTES];
	uint64_t epoch, incarnation;
	/* `server` is the server's identity, or 0 if the server is too old to have one. */
	uint64_t server;
	uint32_t node, devices;
	/*
	 * `can_reach_area` is nonzero if the server can open the quorum area named in the
	 * query.
	 */
	uint32_t can_reach_area;
	/*
	 * The disk_* fields hold what the NBD server read from the quorum disks. `disk_verdict`
	 * is the server's result for the queried epoch, for example "owned" if the querying
	 * node won it, or "superseded".
	 */
	char disk_verdict[16];
	bool disk_known;
	uint64_t disk_epoch, disk_incarnation, disk_decided;
	uint32_t disk_node;
	uint64_t admitted, refused, refused_by[RF_FENCE_REFUSED_COUNT];
};

struct rf_conn rf_target_make_conn(const struct target *t, enum rf_conn_kind kind,
				   uint64_t incarnation, uint64_t epoch);
/*
 * Build the signed NBD export name that requests the connection `c`. Each call rereads the key
 * file to pick up rotated keys, and keeps the previous keys if the file is unreadable.
 */
void rf_target_make_export_name(struct target *t, const struct rf_conn *c,
				char name[RF_CONN_NAME_BYTES]);
/*
 * Initialize the NBD connection state `l` and start its timeout. If `can_yield` is true,
 * operations on the connection are cancelled as soon as the daemon sends a REVOKE request.
 */
void rf_target_init_link(const struct target *t, struct rf_link *l, bool can_yield);
/* Open the next connection to the NBD server in advance (rf_driver.expect). */
void rf_target_preconnect(void *state, const struct rf_fence_request *request);
/* Connect to the NBD server and record whether it is reachable. */
enum rf_link_result rf_target_connect(struct target *t, struct rf_link *l);
/* Connect through the initialized link `l` and read the status export. */
enum rf_link_result rf_target_read_stat(struct target *t, struct stat_report *r,
					struct rf_link *l);
/*
 * Initialize the NBD connection `l`, connect to the NBD server, and read the server's status
 * report into `r`.
 */
enum rf_link_result rf_target_fetch_stat(struct target *t, bool can_yield,
					 struct stat_report *r, struct rf_link *l);
/*
 * Check that the NBD server can open the new quorum area before the cluster moves to it. `area`
 * is the short ID of that area (rf_uuid_short()). The server later switches over by itself.
 */
void rf_target_check_area(struct target *t, uint64_t area, struct rf_fence_reply *reply);
/*
 * Store a connection error in `reply`. The result is UNCERTAIN if the server may have executed
 * the request.
 */
void rf_target_report_link_error(struct rf_fence_reply *reply, const struct rf_link *l,
				 enum rf_link_result rc);
/*
 * Find out why the NBD server rejected a handshake on the connection `l`, by reading the
 * server's status report. Store the reason in `reply` and close `l`.
 */
void rf_target_explain_refusal(struct target *t, struct rf_link *l, const struct rf_conn *c,
			       struct rf_fence_reply *reply);
/*
 * Record the ID of the NBD server that answered. If the fencer has earlier reported a different
 * server ID to the daemon, the server was replaced. In that case, end this node's leadership
 * and return false.
 */
bool rf_target_record_server(struct target *t, uint64_t server);
/*
 * The following four functions in monitor.c implement rf_driver.begin, .event_fd, .read_event
 * and .get_identity.
 */
void rf_target_schedule_probe(void *state);
int rf_target_event_fd(void *state);
bool rf_target_read_event(void *state, struct rf_fence_reply *reply);
uint64_t rf_target_get_identity(void *state);
/*
 * Set the timer for the next health check of the NBD server. If the server's health or ID has
 * changed, make the timer expire at once, so that the fencer reports the change to the daemon.
 * Call this after each request from the daemon.
 */
void rf_target_arm_monitor(const struct target *t);
/* Set t->end_reason if the status report shows that the server has ended the granted epoch. */
void rf_target_check_epoch_end(struct target *t, const struct stat_report *r);

#endif
