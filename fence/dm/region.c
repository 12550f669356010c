// SPDX-License-Identifier: GPL-2.0-only
/*
 * Reads a volume's election records (its claim region) from each quorum disk, so that
 * dm-ringfence can check that this node is still the leader.
 *
 * The bios and buffers are preallocated, because writeback during memory reclaim can depend on
 * these reads. A hung read cannot be cancelled. It keeps its buffers until it completes, and
 * the disk is not read again before then. A read confirms the leadership only as of its
 * submission time, so a hung disk can never extend the time for which writes are allowed.
 */
#include <linux/highmem.h>
#include <linux/mm.h>
#include <linux/slab.h>
#include <linux/vmalloc.h>

#include "gate.h"

static size_t region_bytes(const struct rf_gate *g)
{
	return rf_claim_region_bytes(&g->id);
}

/*
 * Handle the completion of one bio of a quorum disk read. This may run in interrupt context.
 * The target's state (struct rf_gate) cannot be freed during this call, because rf_disk_wait()
 * waits for the read.
 */
static void claim_read_end_io(struct bio *bio)
{
	struct rf_disk *d = bio->bi_private;
	struct rf_gate *g = d->gate;
	unsigned long flags;

	if (bio->bi_status)
		atomic_set(&d->failed, 1);
	if (!atomic_dec_and_test(&d->pending))
		return;
	/*
	 * Keep the wait queue lock until this function has finished with the gate.
	 * rf_disk_wait() takes the same lock, so the gate cannot be freed before then.
	 */
	spin_lock_irqsave(&g->wait.lock, flags);
	/*
	 * Make the sectors read from the quorum disk visible to other CPUs before marking the
	 * read as done. Pairs with smp_load_acquire() of d->read.
	 */
	smp_store_release(&d->read, RF_READ_DONE);
	queue_work(g->wq, &g->work);
	wake_up_locked(&g->wait);
	spin_unlock_irqrestore(&g->wait.lock, flags);
}

static void fill_claim_bio(struct rf_disk *d, struct bio *bio, size_t at)
{
	size_t left = region_bytes(d->gate) - at;
	unsigned int n = bio->bi_max_vecs;

	for (; n && left; n--) {
		size_t len = min_t(size_t, left, PAGE_SIZE);

		__bio_add_page(bio, vmalloc_to_page(d->region + at), len, 0);
		at += len;
		left -= len;
	}
}

/*
 * Submit the bios that read the volume's election records from one quorum disk. This runs in
 * its own work item, because submitting can block on a hung device.
 */
static void submit_work(struct work_struct *work)
{
	struct rf_disk *d = container_of(work, struct rf_disk, submit);
	const blk_opf_t opf = REQ_OP_READ | REQ_META | REQ_PRIO | REQ_SYNC;
	const size_t step = (size_t)BIO_MAX_VECS * PAGE_SIZE;
	unsigned int i;

	flush_kernel_vmap_range(d->region, region_bytes(d->gate));
	for (i = 0; i < d->bio_count; i++) {
		struct bio *bio = &d->bios[i];

		bio_reset(bio, d->dev->bdev, opf);
		bio->bi_iter.bi_sector = d->sector + (i * step >> SECTOR_SHIFT);
		bio->bi_private = d;
		bio->bi_end_io = claim_read_end_io;
		fill_claim_bio(d, bio, i * step);
		submit_bio(bio);
	}
}

void rf_disk_submit(struct rf_disk *d, u64 now_ns)
{
	if (d->read != RF_READ_IDLE)
		return;
	d->read = RF_READ_BUSY;
	d->timeout_counted = false;
	d->submitted_ns = now_ns;
	atomic_set(&d->failed, 0);
	atomic_set(&d->pending, d->bio_count);
	queue_work(d->gate->slow_wq, &d->submit);
}

int rf_disk_init(struct rf_gate *g, struct rf_disk *d)
{
	unsigned int i;

	d->gate = g;
	INIT_WORK(&d->submit, submit_work);
	d->page_count = DIV_ROUND_UP(region_bytes(g), PAGE_SIZE);
	d->bio_count = DIV_ROUND_UP(d->page_count, BIO_MAX_VECS);
	d->region = vzalloc((size_t)d->page_count * PAGE_SIZE);
	d->bios = kcalloc(d->bio_count, sizeof(*d->bios), GFP_KERNEL);
	d->vecs = kvcalloc(d->page_count, sizeof(*d->vecs), GFP_KERNEL);
	if (!d->region || !d->bios || !d->vecs)
		return -ENOMEM;
	for (i = 0; i < d->bio_count; i++)
		bio_init(&d->bios[i], NULL, d->vecs + i * BIO_MAX_VECS,
			 min(d->page_count - i * BIO_MAX_VECS, BIO_MAX_VECS), 0);
	return 0;
}

/* The lower device owns the bios and the buffer until the read has completed. */
void rf_disk_wait(struct rf_disk *d)
{
	/* This smp_load_acquire() pairs with the smp_store_release() in claim_read_end_io(). */
	wait_event(d->gate->wait, smp_load_acquire(&d->read) != RF_READ_BUSY);
	/*
	 * claim_read_end_io() may still be using d->gate, which the caller is about to free.
	 * That function holds the wait queue's spinlock until it is done, so taking the lock
	 * once waits for it.
	 */
	spin_lock_irq(&d->gate->wait.lock);
	spin_unlock_irq(&d->gate->wait.lock);
}

void rf_disk_exit(struct rf_disk *d)
{
	unsigned int i;

	for (i = 0; d->bios && i < d->bio_count; i++)
		bio_uninit(&d->bios[i]);
	kvfree(d->vecs);
	kfree(d->bios);
	vfree(d->region);
}

void rf_disk_evaluate_read(struct rf_disk *d, u64 epoch, u64 incarnation,
			   struct rf_claim_summary *out)
{
	struct rf_gate *g = d->gate;
	enum rf_claim_verdict verdict = RF_CLAIM_UNREADABLE;
	struct rf_claim_facts f = {};

	invalidate_kernel_vmap_range(d->region, region_bytes(g));
	if (!atomic_read(&d->failed))
		verdict = rf_claim_check(d->region, &g->id, g->volume, epoch, g->node,
					 incarnation, &f);
	out->finished++;
	out->highest_epoch = max(out->highest_epoch, f.highest_decided);
	out->errors += verdict == RF_CLAIM_UNREADABLE;
	out->superseded |= verdict == RF_CLAIM_SUPERSEDED || verdict == RF_CLAIM_RELEASED;
	d->owned = verdict == RF_CLAIM_OWNED;
	/*
	 * If the epoch sector names another owner, that is a conflict only if the sector has
	 * the same epoch as the gate. A sector with an older epoch names the previous leader,
	 * because this disk has not been updated yet.
	 */
	d->foreign = verdict == RF_CLAIM_OTHER && f.sector_epoch == epoch;
	if (d->owned || (verdict == RF_CLAIM_OTHER && !d->foreign))
		d->confirmed_ns = d->submitted_ns;
	d->evaluated_ns = d->submitted_ns;
	d->read = RF_READ_IDLE;
}

/*
 * Return the most recent time at which the gate's epoch is known to have been current. This is
 * the latest time t for which a majority of the disks confirmed the epoch in reads submitted at
 * t or later. A new leader writes its epoch to a majority of the disks, and any two majorities
 * overlap. One of these reads would therefore have seen an epoch that was elected before t.
 */
u64 rf_disks_get_verified_ns(const struct rf_disk *disks, unsigned int count)
{
	u64 best = 0;
	unsigned int i, k;

	for (i = 0; i < count; i++) {
		unsigned int at_least_as_new = 0;

		for (k = 0; k < count; k++)
			at_least_as_new += disks[k].confirmed_ns >= disks[i].confirmed_ns;
		if (at_least_as_new > count / 2)
			best = max(best, disks[i].confirmed_ns);
	}
	return best;
}
