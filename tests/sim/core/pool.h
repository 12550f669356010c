/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the simulation of a pool: its programs, its fence, its oracle and its schedules. */
#ifndef RF_TESTS_SIM_CORE_POOL_H
#define RF_TESTS_SIM_CORE_POOL_H

#include "sim.h"

/* Describes how the programs of one host use one lock. */
struct lock_use {
	uint32_t held, wanted; /* The mode in use, and the mode of the last request. */
	bool is_pending;       /* The last request has no reply yet. */
	bool waits;            /* The last request waits in the lock's queue. */
	/* Times of the last request and of its reply. */
	uint64_t requested_at, answered_at;
	struct rf_core_lock_reply reply;
	uint64_t idle_at; /* Time at which the last write under the lock arrives. */
	/* For each mode, the number of the last grant while the host was not fenced. */
	uint64_t grant[RF_MODE_EXCLUSIVE + 1];
};

#define OLD_WRITES 8u

/* A write of a lock record that has reached a disk. */
struct old_write {
	uint32_t disk, bucket;
	uint64_t submitted_at, landed_at;
	uint8_t data[CELL_BYTES];
};

struct pool_host {
	struct old_write old_write[OLD_WRITES]; /* A ring of the host's last writes. */
	uint32_t writes;
	/* For each bucket, the disks on which a repeated write was the last write. */
	uint8_t repeated[RF_LOCK_BUCKETS_MAX];
	struct lock_use *lock;
	void *table;    /* The memory of rf_core_config.lock_table. */
	uint64_t epoch; /* The epoch under which programs run; 0 = none is running. */
	uint64_t
		deadline_ns; /* The lease deadline that the programs know, on the host clock. */
	uint64_t idle_at;    /* Time at which the host's last write arrives. */
	uint64_t incarnation; /* The incarnation under which the programs started. */
	uint32_t run_id;      /* The daemon to which the programs are connected. */
	uint64_t key;         /* Epoch of the registration at the array; 0 = not registered. */
	uint64_t key_boot;    /* The boot in which the host registered. */
	uint32_t added_luns;  /* The host declares this many LUNs besides the first. */
	bool fails_evictions;
	bool is_unsettled; /* The key can be preempted only if the host is known to be quiet. */
	int evict_error;   /* The errno value of a failed EVICT; 0 = unspecified. */
	uint64_t evict_delay_ns; /* Extra time that the fencer needs for an EVICT. */
};

enum schedule_stage { STAGE_REJOIN, STAGE_FAULTS, STAGE_PROBE };

struct pool {
	enum schedule_stage stage;
	/* After the faults, the host with index `prober` must acquire this lock. */
	uint32_t prober, probed_lock;
	bool has_probed; /* The prober has requested the lock since the faults ended. */
	struct pool_host host[];
};

static inline struct pool_host *pool_host(const struct host *h)
{
	return &h->sim->pool->host[h->index];
}

/* pool_client.c */
void pool_reset(struct sim *w);
void pool_free(struct sim *w);
/* Returns the name of a lock in a static buffer. */
const char *pool_lock_name(uint32_t lock);
const char *pool_result_name(enum rf_core_lock_result result);
/* Returns the lock table for a starting daemon, which is empty unless the daemon resumes. */
void *pool_prepare_table(struct sim *w, struct host *h);
/* Submits a request. Returns false if the daemon or the lock's program is not ready for it. */
bool pool_request(struct sim *w, struct host *h, uint32_t lock, uint32_t mode);
/* Does the same with the mode and the options of `request`. */
bool pool_submit(struct sim *w, struct host *h, uint32_t lock,
		 struct rf_core_lock_request request);
/* Cancels a request if it has reported that it waits. */
void pool_cancel(struct sim *w, struct host *h, uint32_t lock);
void pool_on_reply(struct sim *w, struct host *h, const struct rf_core_lock_reply *reply);
/* Passes the state of the host's lease to its programs, as libringfence does. */
void pool_follow_lease(struct sim *w, struct host *h);
void pool_drop_requests(struct sim *w, struct host *h);
/* Stops the programs of a host. Returns the time by which all their writes have arrived. */
uint64_t pool_stop_programs(struct sim *w, struct host *h);
/* Stops the programs of an earlier incarnation if the daemon has joined as a new one. */
void pool_stop_orphans(struct sim *w, struct host *h);
/* Issues a write that arrives after `delay`. Returns false if no program would write. */
bool pool_write(struct sim *w, struct host *h, uint32_t lock, uint64_t delay);
/* Lets the programs write, and lets one of them make a random request. */
void pool_run_programs(struct sim *w);

/* pool_fence.c */
void pool_describe_fence(struct sim *w, struct host *h);
/* Executes a request to the fencer of a host lease. Returns an RF_FENCE_* result. */
uint32_t pool_serve_fence(struct sim *w, struct host *h, uint32_t volume,
			  const struct fence_request *r);
/* Returns true if no new write of the host can reach the medium. */
bool pool_is_fenced(const struct sim *w, const struct host *h);
void pool_write_arrives(struct sim *w, const struct sim_event *e);

/* pool_repeat.c */
/* Remembers the content of a disk cell that a host has just written, if it is a lock record. */
void pool_note_write(struct sim *w, struct host *h, uint32_t disk, const uint8_t *cell,
		     uint64_t submitted_at);
/*
 * Applies the write that preceded the host's last `age` lock writes again, together with the
 * writes that were in flight on that disk when it landed. Returns false and does nothing if
 * there is no such write, or if an earlier fault has left one of the records without a witness.
 */
bool pool_repeat_write(struct sim *w, struct host *h, uint32_t age);

/* oracle_lock.c */
void oracle_lock_granted(struct sim *w, struct host *h, uint32_t lock);
void oracle_lock_unfenced(struct sim *w, struct host *h);
void oracle_lock_answered(struct sim *w, struct host *h, uint32_t lock);
/* Checks a write that was issued in `mode` when the run had made `grants` grants. */
void oracle_lock_landed(struct sim *w, struct host *h, uint32_t lock, uint32_t mode,
			uint64_t grants);
/* Returns the time within which a running daemon must answer a request. */
uint64_t oracle_lock_reply_bound(const struct sim *w);

/* pool_schedule.c */
void pool_schedules_begin(struct sim *w);
void pool_schedules_advance(struct sim *w);
void pool_corrupt_record(struct sim *w, struct host *h, uint32_t disk);
/* Replaces all lock records of a host as `ringfence repair` does before its first join. */
void pool_write_placeholders(struct sim *w, const struct host *h);

#endif
