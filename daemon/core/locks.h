/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the processing of this node's lock requests in a pool. */
#ifndef RF_DAEMON_CORE_LOCKS_H
#define RF_DAEMON_CORE_LOCKS_H

#include "core.h"

struct disk_op;
struct volume;

/* The index of the OP_LOCK_READ that draws the tickets of local places. */
#define RF_LOCK_QUEUE_READ RF_CORE_LOCK_REQUESTS
#define RF_LOCK_CANCELLED_PLACES 64u

/* Declares the order in which the hosts of a pool receive a lock that they wait for. */
struct lock_queue {
	/* The places of the programs that wait for other programs of this host. */
	struct local_place {
		struct rf_lock_place place; /* Its ticket is 0 until it is drawn. */
		uint32_t bucket;
		uint64_t first_read; /* Tag of the first read that begins after the arrival. */
	} local[RF_CORE_LOCK_REQUESTS];
	uint32_t end; /* All local places from this index on are unused. */
	/* The latest read of a bucket for those places. */
	struct queue_read {
		uint64_t tag;
		uint64_t last_ticket; /* The highest ticket that it has found. */
		uint64_t repeat_ns;   /* Time at which to repeat it; 0 = it is complete. */
		uint32_t bucket;
		uint8_t submitted, done; /* Bitmaps of the disks. */
	} read;
	/* The place of the last cancelled request, indexed by the hash of its lock's name. */
	struct cancelled_place {
		struct rf_lock_place place;
		uint64_t arrived_ns;
	} cancelled[RF_LOCK_CANCELLED_PLACES];
};

/* The position of one request in the queue of its lock. */
struct lock_turn {
	struct rf_lock_place place;
	bool is_published; /* This node's record shows the place, so its ticket cannot rise. */
	uint64_t arrived_ns;  /* Time at which the program began to wait. */
	uint64_t kept_ticket; /* The program's ticket from a cancelled request; 0 = none. */
	uint64_t last_ticket; /* The highest ticket that the request has read. */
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
/* Return the turn of a new request. */
struct lock_turn rf_lock_queue_begin_turn(const struct rf_core *c,
					  const struct rf_core_lock_request *request);
/* Keep the ticket of a request for the case that its program continues to wait. */
void rf_lock_queue_on_cancel(struct rf_core *c, const struct lock_request *r);
/* Store in `view` the first conflicting place that a node's newest record has for the requested
 * lock. */
void rf_lock_queue_on_record(struct lock_request *r, struct lock_view *view,
			     const void *record);
/* Read the buckets of the local places that have no ticket yet. */
void rf_lock_queue_submit_reads(struct rf_core *c);
/* Handle such a read. `record` holds the record of each node, or NULL if it is invalid. */
void rf_lock_queue_on_read(struct rf_core *c, const struct disk_op *op,
			   const void *const record[]);
/* Return true if any host holds or requests the lock. */
bool rf_lock_queue_is_lock_used(const struct rf_core *c, const struct lock_request *r);
/* Return true if no earlier waiter is known whose record is unchanged. */
bool rf_lock_queue_may_be_next(const struct rf_core *c, const struct lock_request *r);
/* Update the turn of a request. Returns a node that must be served first, or 0. */
uint32_t rf_lock_queue_advance(struct rf_core *c, struct lock_request *r, bool has_obstacle);
void rf_lock_queue_fill_trailer(const struct rf_core *c, uint32_t bucket,
				struct rf_lock_trailer *trailer);

#endif
