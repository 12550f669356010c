/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What the driver knows of its target, and asking it (stat.c): a refused handshake carries no
 * reason, so the stat export is read after it.
 */
#ifndef RF_FENCE_FENCER_TARGET_TARGET_H
#define RF_FENCE_FENCER_TARGET_TARGET_H

#include <stdbool.h>
#include <stdint.h>

#include "nbd_client.h"
#include "ringfence/fence.h"
#include "ringfence/key.h"

#define RF_TARGET_WRITE_LOSS_TEXT \
	"the target's device lost writes (%s): refused until somebody looks, see its log"

#define RF_TARGET_REPLACED_TEXT \
	"%.60s now leads to a different NBD server, so the epoch has ended"

/* Counters of the target begin anew with it; what is told of them never goes back. */
struct monotonic_counter {
	uint64_t last, base;
};

/* Would it let this node in? As the daemon has heard it. */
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
	struct rf_keys
		*keys; /* TARGET_KEYS_BYTES: in force, and read anew; daemon/lib/sys/secret.h */
	__u8 area[RF_UUID_BYTES];
	uint32_t volume, node, timeout_ms;
	uint32_t devices;         /* that the volume has on this host; 0 = not said */
	struct rf_conn granted;   /* our epoch, while it may rule there */
	struct nbd_handle *spare; /* a connection made ahead, in negotiation; or NULL */
	uint64_t spare_ms;        /* when */
	bool evicted;             /* it has just been switched in */
	uint64_t newest_epoch;    /* epoch that it was asked to let in */
	uint32_t is_first_fencer; /* no fencer of this incarnation was before this one */
	int timer_fd;             /* timerfd: something is to be said or looked at */
	char end_reason[RF_FENCE_TEXT_BYTES]; /* it ended that by itself, and why */
	char write_loss[48];                  /* what it says of lost writes; "" = none */
	char unreachable_reason[RF_FENCE_TEXT_BYTES]; /* why it did not answer last; "" = it did
						       */
	bool was_probed;                              /* one of the two is known */
	enum target_health reported_health;
	uint64_t server; /* identity in the last stat report; 0 = unknown */
	char unsafe_reason[RF_FENCE_TEXT_BYTES]; /* why the server's setup is unsafe; "" = it is
						    not */
	uint64_t reported_server;                /* identity in the last HELLO */
	struct monotonic_counter admitted, refused, refused_by[RF_FENCE_REFUSED_COUNT];
};

/* What the stat export says. */
struct stat_report {
	char state[16], write_loss[48];
	char unsafe_reason[RF_FENCE_TEXT_BYTES];
	uint64_t epoch, incarnation;
	uint64_t server; /* identity; 0 = the server is too old to have one */
	uint32_t node, devices;
	uint32_t can_reach_area; /* the area that it was asked about */
	/* of the quorum disk; says: about the epoch in whose name it was asked */
	char disk_verdict[16];
	bool disk_known;
	uint64_t disk_epoch, disk_incarnation, disk_decided;
	uint32_t disk_node;
	uint64_t admitted, refused, refused_by[RF_FENCE_REFUSED_COUNT];
};

struct rf_conn rf_target_make_conn(const struct target *t, enum rf_conn_kind kind,
				   uint64_t incarnation, uint64_t epoch);
/* The name of its export. Keys may have been rotated since; a file in trouble leaves the old
 * ones. */
void rf_target_make_export_name(struct target *t, const struct rf_conn *c,
				char name[RF_CONN_NAME_BYTES]);
/* A connection that is bounded from now on; yield: by a revoke behind it, too. */
void rf_target_init_link(const struct target *t, struct rf_link *l, bool can_yield);
/* rf_driver.expect: the next connection is made now. */
void rf_target_preconnect(void *state);
/* Connects, and notes whether anybody answers. */
enum rf_link_result rf_target_connect(struct target *t, struct rf_link *l);
/* Reads the stat export by this connection, begun and not yet made. */
enum rf_link_result rf_target_read_stat(struct target *t, struct stat_report *r,
					struct rf_link *l);
/* The same by one of its own. */
enum rf_link_result rf_target_fetch_stat(struct target *t, bool can_yield,
					 struct stat_report *r, struct rf_link *l);
/* Has the target found the area with this rf_uuid_short()? It follows there when it may. */
void rf_target_check_area(struct target *t, uint64_t area, struct rf_fence_reply *reply);
/* Nothing was refused, but it did not work either. */
void rf_target_report_link_error(struct rf_fence_reply *reply, const struct rf_link *l,
				 enum rf_link_result rc);
/* The handshake was refused: what rules there instead? l is used up by this. */
void rf_target_explain_refusal(struct target *t, struct rf_link *l, const struct rf_conn *c,
			       struct rf_fence_reply *reply);
/* Record the identity of the server that answered. Returns false if another server has
 * replaced the one that the daemon knows, which ends the current epoch. */
bool rf_target_record_server(struct target *t, uint64_t server);
/* ---- monitor.c: rf_driver.begin, .event_fd, .event, .identity ---- */
void rf_target_schedule_probe(void *state);
int rf_target_event_fd(void *state);
bool rf_target_read_event(void *state, struct rf_fence_reply *reply);
uint64_t rf_target_get_identity(void *state);
/* After each request: has the daemon something to hear? */
void rf_target_arm_monitor(const struct target *t);
/* Of a report: it ended what we hold open. */
void rf_target_check_epoch_end(struct target *t, const struct stat_report *r);

#endif
