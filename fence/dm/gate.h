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

/* The kernel's crc32c() leaves the initial value and the final inversion to the caller. */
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

/*
 * Holds the per-bio data. Device-mapper does not clear it, so every path of map() must set it.
 */
struct rf_io {
	/* The gate has admitted this bio and has not counted its completion yet. */
	bool counted;
};

enum rf_disk_read { RF_READ_IDLE, RF_READ_BUSY, RF_READ_DONE };

/*
 * Holds the state for reading the volume's election records (its claim region) from one quorum
 * disk. Only the gate's state machine (rf_gate.work) evaluates the reads. The bio completion
 * handler signals a finished read through the field `read`.
 */
struct rf_disk {
	struct rf_gate *gate;
	struct dm_dev *dev; /* `dev` is NULL if the table marks the disk as absent. */
	sector_t sector;
	void *region;
	struct work_struct submit;
	struct bio *bios;
	struct bio_vec *vecs;
	unsigned int bio_count, page_count;
	atomic_t pending; /* `pending` counts the outstanding bios of the current read. */
	atomic_t failed;
	/*
	 * The progress of the current read of this disk, as an enum rf_disk_read. The
	 * completion of the read's last bio sets RF_READ_DONE.
	 */
	int read;
	/* The current read of this disk has already been counted as timed out. */
	bool timeout_counted;
	/* The last read showed this node as the owner in the disk's epoch sector. */
	bool owned;
	/*
	 * True if the last read of this disk showed a different owner for the gate's epoch.
	 * That owner is another node, or another run of this node's daemon.
	 */
	bool foreign;
	/* The current read was submitted at this time (rule TIME_BEFORE). */
	u64 submitted_ns;
	/*
	 * The submission time of the last read of this quorum disk that showed this node's
	 * leadership epoch as still current.
	 */
	u64 confirmed_ns;
	/*
	 * The submission time of the last read of this quorum disk whose result has been
	 * evaluated, even if that read failed.
	 */
	u64 evaluated_ns;
};

/* The deadline must be readable with a single atomic load. */
static_assert(sizeof(long) == sizeof(u64));

struct rf_gate {
	/* The I/O path reads the following fields for every bio, but never writes them. */
	/*
	 * The gate admits writes until this time (CLOCK_BOOTTIME). It is 0 if the gate is not
	 * open.
	 */
	u64 deadline_ns;
	/*
	 * Before this time, a completing bio is certain to be within the lease, so only the
	 * cheap coarse clock is read. The value is deadline_ns minus a quarter of the lease, or
	 * 0 while writes are not allowed.
	 */
	u64 coarse_limit_ns;
	struct block_device *bdev;
	sector_t offset;
	sector_t begin;
	struct rf_counters __percpu *counters;
	blk_status_t refusal_status;
	bool gate_reads;

	/* This IRQ-safe lock protects the fields from `state` to `deferred`. */
	spinlock_t lock ____cacheline_aligned;
	enum rf_gate_state state;
	enum rf_gate_why why;
	u64 epoch, incarnation;
	/* The daemon has allowed this host to write to the volume until this time. */
	u64 granted_ns;
	/*
	 * The most recent time at which the epoch is known to have been current. A majority of
	 * the quorum disks confirmed the epoch in reads that were submitted at this time or
	 * later.
	 */
	u64 verified_ns;
	/*
	 * Writes are allowed only after reads of the quorum disks confirm that this node is the
	 * leader. Reads that were submitted before this time do not count.
	 */
	u64 min_verified_ns;
	/*
	 * The last attempt to enable writes failed at this time, with the error `failed_error`.
	 */
	u64 failed_ns;
	int failed_error;
	u64 hold_end_ns;
	u64 drain_start_ns, drain_ns;
	u64 highest_epoch;
	bool suspended, has_old_openers, resumed, dying, check_now;
	/*
	 * True if the gate was still open when device-mapper suspended it. The gate of the next
	 * dm table may then continue the same epoch.
	 */
	bool can_pass_epoch;
	bool quiesced; /* The gate is closed, and no CPU is still admitting a bio. */
	enum rf_gate_state reported_state;
	unsigned int deferred_count;
	struct bio_list deferred;

	/*
	 * These fields count the reads of the election records on the quorum disks, and the
	 * failed reads. Only the gate's state machine (`work`) updates them.
	 */
	u64 checks, check_errors;
	u64 lease_ns, interval_ns, hold_ns;
	u32 node, volume;
	struct rf_area_id id;
	/*
	 * Links all dm-ringfence targets on this host, so that a new dm table can find the
	 * table that it replaces (table_swap.c).
	 */
	struct list_head list;
	struct dm_target *ti;
	struct dm_dev *dev;
	/* This queue runs the state machine, which must never block on I/O. */
	struct workqueue_struct *wq;
	/* This queue runs disk reads, deferred bios and uevents, which may block. */
	struct workqueue_struct *slow_wq;
	struct work_struct work, quiesce, release_work, event_work;
	struct hrtimer timer;
	wait_queue_head_t wait;
	struct completion drained;
	unsigned int disk_count;
	struct rf_disk disks[RF_DISKS_MAX];
};

/*
 * Initialize the state of a dm-ringfence target. `g` must be zeroed except for the settings and
 * quorum disks from the dm table. May sleep. Returns 0 or -ENOMEM.
 */
int rf_gate_init(struct rf_gate *g);
/*
 * Block all writes and tear down the state of a dm-ringfence target. The calling thread sleeps
 * until all reads of the quorum disks have completed. The fencer therefore replaces dm tables
 * from a worker thread.
 */
void rf_gate_exit(struct rf_gate *g);
/*
 * Open the gate or extend its deadline. May sleep until the deadline. Returns 0 or an error
 * that ringfence/gate.h lists.
 */
int rf_gate_grant(struct rf_gate *g, u64 epoch, u64 deadline_ns, u64 incarnation);
/*
 * Make this dm-ringfence target reject all further writes, and sleep up to `wait_ms` for the
 * writes in flight. Returns true if no write is in flight any more.
 */
bool rf_gate_revoke(struct rf_gate *g, unsigned int wait_ms);
void rf_gate_request_check(struct rf_gate *g);
void rf_gate_presuspend(struct dm_target *ti);
void rf_gate_postsuspend(struct dm_target *ti);
void rf_gate_resume(struct dm_target *ti);
/*
 * Start queueing new writes if the gate is past its lease deadline. The caller holds g->lock.
 */
void rf_gate_expire(struct rf_gate *g, u64 now);

static inline struct gendisk *rf_gate_get_disk(const struct rf_gate *g)
{
	return dm_disk(dm_table_get_md(g->ti->table));
}

static inline bool rf_gate_has_ended(const struct rf_gate *g)
{
	return g->state == RF_GATE_SHUTTING || g->state == RF_GATE_SHUT;
}

/* The following three functions in table_swap.c may sleep. */

void rf_gate_register(struct rf_gate *g);
void rf_gate_unregister(struct rf_gate *g);
/*
 * Let a new dm table take over the permission to write (the epoch) from the table that it
 * replaces. This happens only if the old table allowed writes and was replaced to switch to a
 * new quorum area or to enlarge the device. Call this at the first resume of a table.
 */
void rf_gate_inherit_epoch(struct rf_gate *g);

/*
 * Handle a bio that map() found no valid lease for. There are three outcomes:
 * - If the lease has been renewed in the meantime, the bio is submitted.
 * - If a late renewal is still possible, the bio is queued.
 * - Otherwise the bio fails.
 */
void rf_gate_map_slow(struct rf_gate *g, struct bio *bio);
void rf_gate_release_deferred(struct work_struct *work);

extern const char *const rf_gate_state_names[];
extern const char *const rf_gate_reason_names[];
void rf_gate_send_event(struct work_struct *work);
void rf_gate_sum_counters(struct rf_gate *g, struct rf_counters *sum);

/*
 * Let a bio pass and count it as in flight, unless the lease deadline has passed. Returns true
 * if the bio may pass.
 *
 * The check and the count happen in one RCU read-side section. To close the gate, it is
 * therefore enough to clear the deadline and wait for one RCU grace period. After that, the
 * counters include every bio that has passed.
 *
 * The check uses the precise clock. The coarse clock advances only at a timer tick, and
 * disabled interrupts or a descheduled virtual CPU can delay a tick without limit.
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
 * Count a bio that passed the gate as finished. Returns true if the bio completed after the
 * lease deadline.
 *
 * To save time, the function reads the precise clock only if the coarse clock shows less than a
 * quarter of the lease left. It can therefore miss a late completion if the coarse clock stalls
 * for a quarter of the lease. Even such a write passed the gate before the deadline.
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
	/*
	 * Writes are blocked, so the state machine may be waiting for the last bio in flight.
	 * Wake it up.
	 */
	if (unlikely(!coarse_limit))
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
 * Submit a bio that has passed the gate to the lower device. A write is moved to the root
 * cgroup (a NULL css), which io.max, io.latency and io.cost do not throttle. In any other
 * cgroup, the I/O limits of a lower device could delay the write indefinitely
 * (submit_bio_noacct() in blk-core.c). Limits on the gate device itself still work, because
 * they apply before map().
 *
 * The bio is submitted here instead of returning DM_MAPIO_REMAPPED, because
 * dm_submit_bio_remap() would restore the original cgroup.
 */
static inline void rf_gate_submit(struct bio *bio)
{
	if (rf_root_cgroup && bio_op(bio) != REQ_OP_READ)
		bio_associate_blkg_from_css(bio, NULL);
	submit_bio_noacct(bio);
}

/*
 * Allocate the buffers for reading one claim region. d->dev and d->sector must be set. May
 * sleep.
 */
int rf_disk_init(struct rf_gate *g, struct rf_disk *d);
/* Sleep until the pending read of the disk has completed. */
void rf_disk_wait(struct rf_disk *d);
void rf_disk_exit(struct rf_disk *d);
/* Submit a read of the claim region, unless one is pending. Call this in process context. */
void rf_disk_submit(struct rf_disk *d, u64 now_ns);

/* Holds the combined result of reading a volume's election records from all quorum disks. */
struct rf_claim_summary {
	u64 highest_epoch;
	unsigned int finished, errors;
	bool superseded, foreign, owned, complete;
};

/*
 * Check whether a completed read of one quorum disk shows this node and daemon run
 * (`incarnation`) as the owner of `epoch`. Add the result to `f`, which accumulates the results
 * of all quorum disks.
 */
void rf_disk_evaluate_read(struct rf_disk *d, u64 epoch, u64 incarnation,
			   struct rf_claim_summary *f);
/*
 * Return the latest time at which a majority of the disks confirmed the epoch, or 0 if they
 * never did.
 */
u64 rf_disks_get_verified_ns(const struct rf_disk *disks, unsigned int count);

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
