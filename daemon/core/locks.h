/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the processing of this node's lock requests in a pool. */
#ifndef RF_DAEMON_CORE_LOCKS_H
#define RF_DAEMON_CORE_LOCKS_H

#include "core.h"

struct disk_op;
struct volume;

/* Declares the order in which the hosts of a pool receive a lock that they wait for. */
struct lock_queue {
	uint64_t clock_offset_ms; /* Difference between the ticket clock and the boot clock. */
	/* The places of the programs that wait for other programs of this host. */
	struct local_place {
		struct rf_lock_place place;
		uint32_t bucket;
	} local[RF_CORE_LOCK_REQUESTS];
	uint32_t end; /* All local places from this index on are unused. */
};

/* The position of one request in the queue of its lock. */
struct lock_turn {
	struct rf_lock_place place;
	bool is_published;  /* This node's record shows the place, so its ticket is final. */
	uint64_t waited_ms; /* Time for which the program had waited before the request. */
	/* The sum of the earlier tickets, and the last time at which the queue made progress.
	 */
	uint64_t earlier_tickets, progress_ns;
};

/* The newest record of another node that a request has read, reduced to the requested lock. */
struct lock_view {
	struct rf_lock_head head;
	struct rf_lock_place place;
	bool has_trailer; /* The node's release sends the notices of rule LOCK_NOTICE. */
	bool has_changed; /* A notice of the node has arrived since this record was read. */
	bool is_corrupt;  /* A read has found an invalid record or ballot of the node. */
	uint8_t held, wanted;
	uint8_t readable; /* Bitmap of the disks on which the record was valid. */
	/*
	 * Bitmap of the disks that had a placeholder instead, and the lowest of their limits.
	 */
	uint8_t placeholders;
	uint64_t placeholder_limit;
	/* Bitmap of the disks from which the node's ballot was read after `durable_ns`. */
	uint8_t ballots;
	uint64_t claimed; /* The highest epoch of its lease that the node claims in those
			     ballots. */
};

struct lock_request {
	uint64_t attempt; /* Tag of the reads that count; 0 = this structure is unused. */
	uint64_t id;
	uint32_t mode, bucket;
	bool waits, joins, spares_readers; /* See struct rf_core_lock_request. */
	struct lock_turn turn;
	struct rf_core_lock_reply reported; /* The last interim reply, or zeros. */
	bool awaits_notice; /* The host that blocks the request announces its changes. */
	/* The entry in this node's record. It does not want `mode` during a yield. */
	struct rf_lock_entry entry;
	/* The first versions of the record and of its partner that describe `entry`. */
	uint64_t version, partner_version;
	uint64_t began_ns, until_ns;
	uint64_t deferred_ns;   /* Time at which a notice is followed by reads; 0 = none. */
	uint64_t durable_ns;    /* Time at which a majority had stored `entry`; 0 = not yet. */
	uint64_t polled_ns;     /* Time of the last repetition of the reads and queries. */
	uint8_t submitted;      /* Bitmap of the disks with a read since the last repetition. */
	uint8_t read_done;      /* Bitmap of the disks with a completed read. */
	bool has_queried;       /* The blocking hosts were queried since the last repetition. */
	struct lock_view *view; /* Indexed by node ID. */
};

struct locks {
	struct lock_request *request; /* RF_CORE_LOCK_REQUESTS structures. */
	uint32_t pending;             /* Number of unanswered requests. */
	uint32_t end;                 /* All requests from this index on are unused. */
	/* Bitmap of the buckets for which other hosts have probably been waiting. */
	uint8_t contended[RF_LOCK_BUCKETS_MAX / 8];
	uint64_t attempts;
	uint64_t timeout_ns; /* Time at which a request needs the next step. */
};

#define rf_each_lock_request(c, r)                                \
	for (typeof(*(c)->locks.request) *r = (c)->locks.request; \
	     r < (c)->locks.request + (c)->locks.end; r++)        \
		if (r->attempt)

void rf_locks_init(struct rf_core *c, struct lock_request *requests, struct lock_view *views);
void rf_locks_on_request(struct rf_core *c, const struct rf_core_lock_request *request);
void rf_locks_on_read(struct rf_core *c, struct volume *v, const struct disk_op *op,
		      const uint8_t *records);
/* Note which epoch a host claims. `region` is the claim region of volume `v`, or NULL. */
void rf_locks_on_region(struct rf_core *c, const struct volume *v, const struct disk_op *op,
			const uint8_t *region);
void rf_locks_on_query(struct rf_core *c, uint32_t from, const struct rf_msg *m);
/* Make `node` rewrite its record of `bucket`. Invalid arguments are ignored. */
void rf_locks_request_rewrite(struct rf_core *c, uint32_t node, uint32_t bucket);
/* Return true if the lock records of a host do not count yet (rule MIGRATE_LOCKS). */
bool rf_locks_await_switch(const struct rf_core *c, const struct volume *lease);
/* Make all requests read the records again. */
void rf_locks_discard_reads(struct rf_core *c);
void rf_locks_advance(struct rf_core *c);

void rf_lock_queue_set_place(struct rf_core *c, const struct rf_core_lock_request *request);
/* Store in `view` the first conflicting place that a node's newest record has for the requested
 * lock. */
void rf_lock_queue_on_record(struct rf_core *c, const struct lock_request *r,
			     struct lock_view *view, const void *record);
/* Return true if any host holds or requests the lock. */
bool rf_lock_queue_is_lock_used(const struct rf_core *c, const struct lock_request *r);
/* Return true if no earlier waiter is known whose record is unchanged. */
bool rf_lock_queue_may_be_next(const struct rf_core *c, const struct lock_request *r);
/* Update the turn of a request. Returns a node that must be served first, or 0. */
uint32_t rf_lock_queue_advance(struct rf_core *c, struct lock_request *r, bool has_obstacle);
void rf_lock_queue_fill_trailer(const struct rf_core *c, uint32_t bucket,
				struct rf_lock_trailer *trailer);

#endif
