/* SPDX-License-Identifier: GPL-2.0-only */
/*
 * Internal declarations of the module: the gate, its counters and its claim region reads.
 *
 *   target.c         device-mapper callbacks: table arguments, map, end_io, status, messages
 *   gate.c           the state machine that opens and closes the gate
 *   table_swap.c     passes an open epoch to the new table after the quorum area has changed
 *   deferred_bios.c  defers or rejects the bios that were not admitted
 *   events.c         uevents and the sums of the per-CPU counters
 *   region.c         reads and evaluates the claim regions
 */
#ifndef RF_DM_GATE_H
#define RF_DM_GATE_H

#include <linux/bio.h>
#include <linux/blkdev.h>
#include <linux/completion.h>
#include <linux/crc32c.h>
#include <linux/device-mapper.h>
#include <linux/hrtimer.h>
#include <linux/percpu.h>
#include <linux/preempt.h>
#include <linux/spinlock.h>
#include <linux/timekeeping.h>
#include <linux/wait.h>
#include <linux/workqueue.h>

/* The kernel's crc32c() leaves init and final xor to the caller. */
#define RF_CRC32C(p, len) (~crc32c(~0u, (p), (len)))
#include "ringfence/claim.h"
#include "ringfence/gate.h"

#include "compat.h"

#define DM_MSG_PREFIX "ringfence"

enum rf_refused {
	RF_REFUSED_CLOSED,
	RF_REFUSED_EXPIRED,
	RF_REFUSED_SUPERSEDED,
	RF_REFUSED_REVOKED,
	RF_REFUSED_REASONS,
};

struct rf_counters {
	u64 admitted, finished, late;
	u64 refused[RF_REFUSED_REASONS];
};

/* Of each bio. dm does not clear it: every path of map() sets it. */
struct rf_io {
	bool counted; /* in gate->counters->admitted, not yet in finished */
};

enum rf_disk_read { RF_READ_IDLE, RF_READ_BUSY, RF_READ_DONE };

/* One copy of the claim region. All but `read` belongs to the work item. */
struct rf_disk {
	struct rf_gate *gate;
	struct dm_dev *dev; /* NULL: absent, as the table says; never good */
	sector_t sector;
	void *region;
	struct work_struct submit;
	struct bio *bios;
	struct bio_vec *vecs;
	unsigned int bio_count, page_count;
	atomic_t pending; /* bios of the read that is on its way */
	atomic_t failed;
	int read;             /* enum rf_disk_read; DONE is set by the last bio */
	bool timeout_counted; /* told about it */
	bool owned;           /* the last good read names us in the epoch sector */
	bool foreign;         /* the last read gives our epoch to somebody else */
	u64 submitted_ns;     /* rule TIME_BEFORE */
	u64 confirmed_ns;     /* submission of the last read that was not superseded */
	u64 evaluated_ns;     /* submission of the last read that came back, good or bad */
};

static_assert(sizeof(long) == sizeof(u64)); /* a deadline is read in one go */

struct rf_gate {
	/* Read by every bio; written by grants and at the end, never by a bio. */
	u64 deadline_ns;     /* 0: shut */
	u64 coarse_limit_ns; /* a quarter of the lease earlier; 0: shut */
	struct block_device *bdev;
	sector_t offset;
	sector_t begin;
	struct rf_counters __percpu *counters;
	blk_status_t refusal_status;
	bool gate_reads;

	spinlock_t lock ____cacheline_aligned; /* irq-safe; guards down to `deferred` */
	enum rf_gate_state state;
	enum rf_gate_why why;
	u64 epoch, incarnation;
	u64 granted_ns;      /* what the daemon asked for */
	u64 verified_ns;     /* a majority was good in reads submitted then or later */
	u64 min_verified_ns; /* to open, verified_ns must have reached this */
	u64 failed_ns;       /* when a fresh read last did not suffice to open, */
	int failed_error;
	u64 hold_end_ns;
	u64 drain_start_ns, drain_ns;
	u64 highest_epoch;
	bool suspended, has_old_openers, resumed, dying, check_now;
	bool can_pass_epoch; /* a suspend has shut it while it was open, and nothing since */
	bool quiesced;       /* shut, and nothing is being admitted any more */
	enum rf_gate_state reported_state;
	unsigned int deferred_count;
	struct bio_list deferred;

	u64 checks, check_errors; /* only the work item counts */
	u64 lease_ns, interval_ns, hold_ns;
	u32 node, volume;
	struct rf_area_id id;
	struct list_head list; /* table_swap.c */
	struct dm_target *ti;
	struct dm_dev *dev;
	struct workqueue_struct *wq;      /* what must never block */
	struct workqueue_struct *slow_wq; /* what may: reads, issuing, events */
	struct work_struct work, quiesce, release_work, event_work;
	struct hrtimer timer;
	wait_queue_head_t wait;
	struct completion drained;
	unsigned int disk_count;
	struct rf_disk disks[RF_DISKS_MAX];
};

/* ---- gate.c ---- */

/* May sleep. The gate is zeroed, its settings and disks are filled in. */
int rf_gate_init(struct rf_gate *g);
/* Sleeps until all claim reads have completed. The driver does not wait for that. */
void rf_gate_exit(struct rf_gate *g);
/* May sleep until the deadline. 0 or an error of ringfence/gate.h. */
int rf_gate_grant(struct rf_gate *g, u64 epoch, u64 deadline_ns, u64 incarnation);
/* May sleep for wait_ms. True when drained. */
bool rf_gate_revoke(struct rf_gate *g, unsigned int wait_ms);
void rf_gate_request_check(struct rf_gate *g);
void rf_gate_presuspend(struct dm_target *ti);
void rf_gate_postsuspend(struct dm_target *ti);
void rf_gate_resume(struct dm_target *ti);
/* Past its deadline it holds. With the lock held. */
void rf_gate_expire(struct rf_gate *g, u64 now);

static inline struct gendisk *rf_gate_get_disk(const struct rf_gate *g)
{
	return dm_disk(dm_table_get_md(g->ti->table));
}

static inline bool rf_gate_has_ended(const struct rf_gate *g)
{
	return g->state == RF_GATE_SHUTTING || g->state == RF_GATE_SHUT;
}

/* ---- table_swap.c; all may sleep ---- */

void rf_gate_register(struct rf_gate *g);
void rf_gate_unregister(struct rf_gate *g);
/* At its first resume: goes on with the epoch of the table before it, if it may. */
void rf_gate_inherit_epoch(struct rf_gate *g);

/* ---- deferred_bios.c ---- */

/* Hold, refuse or submit a bio that was not admitted at the first attempt. */
void rf_gate_map_slow(struct rf_gate *g, struct bio *bio);
void rf_gate_release_deferred(struct work_struct *work);

/* ---- events.c ---- */

extern const char *const rf_gate_state_names[];
extern const char *const rf_gate_reason_names[];
void rf_gate_send_event(struct work_struct *work);
void rf_gate_sum_counters(struct rf_gate *g, struct rf_counters *sum);

/* ---- the way of a bio ---- */

/*
 * Check and count in one section that RCU waits for: once a grace period has
 * passed since the deadline was taken away, every bio whose check passed has been
 * counted, and none will be. The precise clock, not the coarse one: the coarse
 * clock is as old as the last tick, and nothing bounds the delay of a tick
 * (interrupts off, a virtual CPU that was taken away).
 */
static inline bool rf_gate_enter(struct rf_gate *g)
{
	bool open;

	preempt_disable();
	open = ktime_get_boottime_ns() < READ_ONCE(g->deadline_ns);
	if (likely(open))
		this_cpu_inc(g->counters->admitted);
	preempt_enable();
	return open;
}

/*
 * Of a bio that was admitted. True when it came too late to be believed. Here the
 * coarse clock will do, as long as it says that a quarter of the lease is left: it
 * would take a timekeeper that stood still for that long to believe a late write,
 * and that one was let through in time. Any nearer, the precise clock decides.
 */
static inline bool rf_gate_leave(struct rf_gate *g)
{
	bool late = false;
	u64 coarse_limit;

	preempt_disable();
	coarse_limit = READ_ONCE(g->coarse_limit_ns);
	if (unlikely(ktime_get_coarse_boottime_ns() >= coarse_limit))
		late = ktime_get_boottime_ns() >= READ_ONCE(g->deadline_ns);
	this_cpu_inc(g->counters->finished);
	preempt_enable();
	if (unlikely(!coarse_limit)) /* a drain may be waiting for this one */
		queue_work(g->wq, &g->work);
	return late;
}

static inline void rf_gate_remap(struct rf_gate *g, struct bio *bio)
{
	bio_set_dev(bio, g->bdev);
	if (bio_sectors(bio))
		bio->bi_iter.bi_sector += g->offset - g->begin;
}

extern bool rf_root_cgroup;

/*
 * Submit an admitted and remapped bio.
 *
 * The cgroup limits of a lower device would delay a write without a time limit
 * (submit_bio_noacct() in blk-core.c). io.max, io.latency and io.cost do not throttle the root
 * cgroup, which a NULL css selects. The limits of the gate device itself apply before map().
 * DM_MAPIO_REMAPPED cannot be used, because dm_submit_bio_remap() restores the original cgroup.
 */
static inline void rf_gate_submit(struct bio *bio)
{
	if (rf_root_cgroup && bio_op(bio) != REQ_OP_READ)
		bio_associate_blkg_from_css(bio, NULL);
	submit_bio_noacct(bio);
}

/* ---- region.c ---- */

/* May sleep. disk->dev and ->sector are filled in. */
int rf_disk_init(struct rf_gate *g, struct rf_disk *d);
/* May sleep until the read that is on its way has come back. */
void rf_disk_wait(struct rf_disk *d);
void rf_disk_exit(struct rf_disk *d);
/* Submits a read, unless the last one is still on its way. Process context. */
void rf_disk_submit(struct rf_disk *d, u64 now_ns);

/* What the disks say, together. */
struct rf_claim_summary {
	u64 highest_epoch;
	unsigned int finished, errors;
	bool superseded, foreign, owned, complete;
};

/* Judges a read that came back for `epoch` of `incarnation`, and adds it to f. */
void rf_disk_evaluate_read(struct rf_disk *d, u64 epoch, u64 incarnation,
			   struct rf_claim_summary *f);
/* Since when has a majority of the disks been good? 0: never. */
u64 rf_disks_get_verified_ns(const struct rf_disk *disks, unsigned int count);

/* ---- selftest.c, in debug builds ---- */

#ifdef RF_SELFTEST
bool rf_selftest(void);
#else
static inline bool rf_selftest(void)
{
	return true;
}
#endif

extern struct target_type rf_target;

#endif
