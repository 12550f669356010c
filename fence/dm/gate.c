// SPDX-License-Identifier: GPL-2.0-only
/*
 * Implements the state machine that opens and closes the gate.
 *
 * A bio checks only deadline_ns, which is the earlier of two times:
 * - the deadline that the daemon granted
 * - one lease after the gate last confirmed its epoch by reading the quorum disks
 *
 * All other state changes happen under gate->lock, either in dm messages or in one work item.
 * The timer, the disk reads and the drain wake up that work item. The gate therefore closes
 * even if the daemon has failed.
 */
#define CREATE_TRACE_POINTS
#include "gate.h"
#include "trace.h"

#include <linux/rcupdate.h>
#include <linux/sched/signal.h>

static int get_ended_errno(const struct rf_gate *g)
{
	return g->why == RF_GATE_WHY_SUPERSEDED ? -ESTALE : -ESHUTDOWN;
}

/* Update the deadline that bios check. Like all state transitions, this requires g->lock. */
static void set_deadline(struct rf_gate *g)
{
	u64 limit = min(g->granted_ns, g->verified_ns + g->lease_ns);
	u64 coarse_limit = limit - min(limit, g->lease_ns / 4);

	WRITE_ONCE(g->deadline_ns, g->state == RF_GATE_OPEN ? limit : 0);
	WRITE_ONCE(g->coarse_limit_ns, g->state == RF_GATE_OPEN ? coarse_limit : 0);
}

static void close_gate(struct rf_gate *g, enum rf_gate_why why)
{
	g->can_pass_epoch = false;
	if (rf_gate_has_ended(g))
		return;
	g->state = RF_GATE_SHUTTING;
	g->why = why;
	g->drain_start_ns = ktime_get_boottime_ns();
	set_deadline(g);
	queue_work(g->wq, &g->quiesce);
	queue_work(g->wq, &g->work);
	if (!g->dying)
		trace_rf_shut(disk_devt(rf_gate_get_disk(g)), g->epoch, g->drain_start_ns, why);
}

/*
 * If the lease has expired, stop passing writes to the device and queue them instead. The
 * queued writes are submitted if the lease is renewed in the same epoch within the hold time,
 * and fail otherwise (rule HOLD).
 */
void rf_gate_expire(struct rf_gate *g, u64 now)
{
	if (g->state != RF_GATE_OPEN || now < g->deadline_ns)
		return;
	g->hold_end_ns = g->deadline_ns + g->hold_ns;
	g->state = RF_GATE_HOLDING;
	g->min_verified_ns = now;
	set_deadline(g);
	queue_work(g->wq, &g->work);
}

/*
 * Start or resume passing writes through this device-mapper target (the gate). This requires a
 * recent read of the quorum disks to confirm that the leadership term (epoch) that the daemon
 * granted is still the current one.
 */
static void try_open_gate(struct rf_gate *g, u64 now, bool owned)
{
	if (g->state != RF_GATE_OPENING && g->state != RF_GATE_HOLDING)
		return;
	if (g->verified_ns < g->min_verified_ns ||
	    min(g->granted_ns, g->verified_ns + g->lease_ns) <= now)
		return;
	/*
	 * Before the first write of an epoch, at least one quorum disk must name this node as
	 * the epoch's owner in its epoch sector (claim.h).
	 */
	if (g->state == RF_GATE_OPENING && !owned)
		return;
	g->state = RF_GATE_OPEN;
	set_deadline(g);
}

static void abort_opening(struct rf_gate *g, u64 now, int error)
{
	if (g->state != RF_GATE_OPENING && g->state != RF_GATE_HOLDING)
		return;
	g->failed_ns = now;
	g->failed_error = error;
	if (g->state == RF_GATE_OPENING) {
		g->state = RF_GATE_CLOSED;
		g->epoch = 0;
		g->incarnation = 0;
		g->granted_ns = 0;
	}
}

/*
 * Wait for an RCU grace period, so that no CPU is still passing a bio through the closed gate.
 * The expedited variant is used because other nodes are waiting to take over. Its cost is
 * acceptable, because this happens only once per dm table.
 */
static void quiesce_work(struct work_struct *work)
{
	struct rf_gate *g = container_of(work, struct rf_gate, quiesce);

	synchronize_rcu_expedited();
	spin_lock_irq(&g->lock);
	g->quiesced = true;
	queue_work(g->wq, &g->work);
	spin_unlock_irq(&g->lock);
}

/*
 * Mark the gate as drained if no bio is in flight. After the gate has stopped admitting bios,
 * that is the case when the counters `admitted` and `finished` are equal.
 */
static void finish_drain(struct rf_gate *g, u64 now)
{
	struct rf_counters c;

	if (g->state != RF_GATE_SHUTTING || !g->quiesced)
		return;
	rf_gate_sum_counters(g, &c);
	if (c.admitted != c.finished)
		return;
	g->drain_ns = now - g->drain_start_ns;
	g->state = RF_GATE_SHUT;
	complete(&g->drained);
}

static void evaluate_disk_reads(struct rf_gate *g, u64 epoch, u64 incarnation,
				u64 min_verified_ns, struct rf_claim_summary *f)
{
	unsigned int i;

	f->complete = true;
	for (i = 0; i < g->disk_count; i++) {
		struct rf_disk *d = &g->disks[i];

		/*
		 * This acquire load pairs with the release store in claim_read_end_io(), so the
		 * data of the disk read is visible.
		 */
		if (smp_load_acquire(&d->read) == RF_READ_DONE)
			rf_disk_evaluate_read(d, epoch, incarnation, f);
		f->foreign |= d->foreign && d->evaluated_ns >= min_verified_ns;
		f->owned |= d->owned && d->confirmed_ns >= min_verified_ns;
		f->complete &= !d->dev || d->evaluated_ns >= min_verified_ns;
	}
}

/*
 * Open the gate, extend its deadline or close it, depending on whether the quorum disks still
 * show this node as the owner of the epoch. The caller holds g->lock.
 */
static void apply_claim_summary(struct rf_gate *g, u64 now, const struct rf_claim_summary *f)
{
	g->verified_ns = rf_disks_get_verified_ns(g->disks, g->disk_count);
	if (f->superseded || f->foreign) {
		if (g->state == RF_GATE_OPENING)
			abort_opening(g, now, f->superseded ? -ESTALE : -EPERM);
		else if (g->state != RF_GATE_CLOSED)
			close_gate(g, RF_GATE_WHY_SUPERSEDED);
		return;
	}
	set_deadline(g);
	rf_gate_expire(g, now);
	try_open_gate(g, now, f->owned);
	if (f->complete && g->granted_ns > now)
		abort_opening(g, now, g->verified_ns >= g->min_verified_ns ? -EPERM : -EIO);
	if (g->state == RF_GATE_HOLDING && now >= g->hold_end_ns)
		close_gate(g, RF_GATE_WHY_EXPIRED);
}

/*
 * Start the due reads of the volume's election records (the claim region) on each quorum disk,
 * which show whether another node has taken over. Return the time of the next read, or U64_MAX.
 */
static u64 start_reads(struct rf_gate *g, u64 now, enum rf_gate_state state,
		       u64 min_verified_ns, bool read_now)
{
	bool needs_fresh_read = state == RF_GATE_OPENING || state == RF_GATE_HOLDING;
	bool active = needs_fresh_read || state == RF_GATE_OPEN;
	u64 next = U64_MAX;
	unsigned int i;

	for (i = 0; i < g->disk_count; i++) {
		struct rf_disk *d = &g->disks[i];
		bool due = now >= d->submitted_ns + g->interval_ns;

		if (!d->dev)
			continue;
		if (READ_ONCE(d->read) == RF_READ_BUSY) {
			g->check_errors += due && !d->timeout_counted;
			d->timeout_counted |= due;
		} else if (read_now || (active && due) ||
			   (needs_fresh_read && d->evaluated_ns < min_verified_ns)) {
			rf_disk_submit(d, now);
		}
		if (active && !d->timeout_counted)
			next = min(next, d->submitted_ns + g->interval_ns);
	}
	return next;
}

static void gate_work(struct work_struct *work)
{
	struct rf_gate *g = container_of(work, struct rf_gate, work);
	u64 now, next, epoch, incarnation, min_verified_ns;
	struct rf_claim_summary f = {};
	enum rf_gate_state state;
	bool read_now;

	spin_lock_irq(&g->lock);
	epoch = g->epoch;
	incarnation = g->incarnation;
	min_verified_ns = g->min_verified_ns;
	spin_unlock_irq(&g->lock);
	evaluate_disk_reads(g, epoch, incarnation, min_verified_ns, &f);

	spin_lock_irq(&g->lock);
	now = ktime_get_boottime_ns();
	g->highest_epoch = max(g->highest_epoch, f.highest_epoch);
	g->checks += f.finished;
	g->check_errors += f.errors;
	if (epoch == g->epoch && incarnation == g->incarnation &&
	    min_verified_ns == g->min_verified_ns)
		apply_claim_summary(g, now, &f);
	finish_drain(g, now);
	state = g->state;
	min_verified_ns = g->min_verified_ns;
	/*
	 * Start no quorum disk read while the gate is being destroyed, because rf_gate_exit()
	 * may already have finished waiting for the reads.
	 */
	read_now = g->check_now && !g->dying;
	g->check_now = false;
	next = state == RF_GATE_OPEN      ? g->deadline_ns
	       : state == RF_GATE_HOLDING ? g->hold_end_ns
					  : U64_MAX;
	if (g->deferred_count && state != RF_GATE_HOLDING)
		queue_work(g->slow_wq, &g->release_work);
	if (state != g->reported_state)
		queue_work(g->slow_wq, &g->event_work);
	spin_unlock_irq(&g->lock);

	wake_up_all(&g->wait);
	next = min(next, start_reads(g, now, state, min_verified_ns, read_now));
	if (next != U64_MAX)
		hrtimer_start(&g->timer, ns_to_ktime(next), HRTIMER_MODE_ABS);
}

static enum hrtimer_restart gate_timer(struct hrtimer *timer)
{
	struct rf_gate *g = container_of(timer, struct rf_gate, timer);

	queue_work(g->wq, &g->work);
	return HRTIMER_NORESTART;
}

static int check_grant(struct rf_gate *g, u64 now, u64 epoch, u64 deadline_ns, u64 incarnation)
{
	if (rf_gate_has_ended(g))
		return get_ended_errno(g);
	if (g->suspended)
		return -EAGAIN;
	if (deadline_ns <= now)
		return -ETIME;
	if (deadline_ns - now > g->lease_ns)
		return -ERANGE;
	if (g->state == RF_GATE_OPENING)
		return -EBUSY;
	if (g->state != RF_GATE_CLOSED)
		return epoch == g->epoch && incarnation == g->incarnation ? 0 : -EBUSY;
	/*
	 * Refuse to open the gate while a process that opened the device under the previous dm
	 * table still has it open. That process's writes belong to an older epoch (rule
	 * ONE_EPOCH).
	 */
	if (g->has_old_openers && disk_openers(rf_gate_get_disk(g)))
		return -EBUSY;
	g->has_old_openers = false;
	return 0;
}

/*
 * Record the leadership term (epoch) and the lease deadline for which the daemon has allowed
 * writes. Return true if this device-mapper target must confirm the epoch on the quorum disks
 * before it passes writes.
 */
static bool accept_grant(struct rf_gate *g, u64 now, u64 epoch, u64 deadline_ns,
			 u64 incarnation)
{
	g->granted_ns = max(g->granted_ns, deadline_ns);
	queue_work(g->wq, &g->work);
	if (g->state == RF_GATE_OPEN) {
		set_deadline(g);
		return false;
	}
	g->min_verified_ns = now;
	if (g->state == RF_GATE_CLOSED) {
		g->state = RF_GATE_OPENING;
		g->epoch = epoch;
		g->incarnation = incarnation;
	}
	return true;
}

/*
 * Return the result of the daemon's request to open the gate (a grant), which arrived at time
 * `since`. The result is 0 if the gate is open, -errno if opening failed, or 1 if the request
 * is still pending.
 */
static int get_grant_result(struct rf_gate *g, u64 since)
{
	int r = 1;

	spin_lock_irq(&g->lock);
	if (g->state == RF_GATE_OPEN)
		r = 0;
	/*
	 * The request for write access can also fail because its epoch has already ended, for
	 * example if the lease expired before the waiting caller woke up.
	 */
	else if (rf_gate_has_ended(g))
		r = g->why == RF_GATE_WHY_EXPIRED ? -ETIME : get_ended_errno(g);
	else if (g->failed_ns >= since)
		r = g->failed_error;
	spin_unlock_irq(&g->lock);
	return r;
}

static int wait_for_grant(struct rf_gate *g, u64 since, u64 deadline_ns)
{
	unsigned long limit = nsecs_to_jiffies(deadline_ns - since) + 1;
	int r = 1;

	wait_event_killable_timeout(g->wait, (r = get_grant_result(g, since)) <= 0, limit);
	if (r <= 0)
		return r;
	spin_lock_irq(&g->lock);
	abort_opening(g, ktime_get_boottime_ns(), -ETIME);
	spin_unlock_irq(&g->lock);
	r = get_grant_result(g, since);
	return r <= 0 ? r : -ETIME;
}

int rf_gate_grant(struct rf_gate *g, u64 epoch, u64 deadline_ns, u64 incarnation)
{
	bool wait = false;
	u64 now;
	int r;

	spin_lock_irq(&g->lock);
	now = ktime_get_boottime_ns();
	rf_gate_expire(g, now);
	r = check_grant(g, now, epoch, deadline_ns, incarnation);
	if (!r)
		wait = accept_grant(g, now, epoch, deadline_ns, incarnation);
	spin_unlock_irq(&g->lock);
	if (wait)
		r = wait_for_grant(g, now, deadline_ns);
	trace_rf_grant(disk_devt(rf_gate_get_disk(g)), epoch, deadline_ns, r);
	return r;
}

bool rf_gate_revoke(struct rf_gate *g, unsigned int wait_ms)
{
	spin_lock_irq(&g->lock);
	close_gate(g, RF_GATE_WHY_REVOKED);
	spin_unlock_irq(&g->lock);
	wait_event_killable_timeout(g->wait, READ_ONCE(g->state) == RF_GATE_SHUT,
				    msecs_to_jiffies(wait_ms) + 1);
	return READ_ONCE(g->state) == RF_GATE_SHUT;
}

void rf_gate_request_check(struct rf_gate *g)
{
	spin_lock_irq(&g->lock);
	g->check_now = true;
	queue_work(g->wq, &g->work);
	spin_unlock_irq(&g->lock);
}

/*
 * Fail the bios that are queued for a lease renewal, because the dm suspend would wait for
 * them.
 */
void rf_gate_presuspend(struct dm_target *ti)
{
	struct rf_gate *g = ti->private;

	spin_lock_irq(&g->lock);
	g->suspended = true;
	if (g->state == RF_GATE_OPENING)
		abort_opening(g, ktime_get_boottime_ns(), -EAGAIN);
	if (g->state == RF_GATE_HOLDING)
		close_gate(g, RF_GATE_WHY_SUSPENDED);
	queue_work(g->wq, &g->work);
	spin_unlock_irq(&g->lock);
}

/*
 * Close the gate when device-mapper has suspended the device. At this point, all writes have
 * completed and the filesystems on the device are frozen.
 */
void rf_gate_postsuspend(struct dm_target *ti)
{
	struct rf_gate *g = ti->private;
	bool open;

	spin_lock_irq(&g->lock);
	open = ktime_get_boottime_ns() < g->deadline_ns;
	if (g->state != RF_GATE_CLOSED)
		close_gate(g, RF_GATE_WHY_SUSPENDED);
	g->can_pass_epoch = open;
	spin_unlock_irq(&g->lock);
}

/*
 * Resume the target. Device-mapper calls this function on a normal resume and also when it
 * cancels a suspend.
 */
void rf_gate_resume(struct dm_target *ti)
{
	struct rf_gate *g = ti->private;

	if (!g->resumed)
		rf_gate_inherit_epoch(g);
	spin_lock_irq(&g->lock);
	g->suspended = false;
	g->can_pass_epoch = false;
	if (!g->resumed && !g->epoch)
		g->has_old_openers = disk_openers(rf_gate_get_disk(g)) > 0;
	g->resumed = true;
	spin_unlock_irq(&g->lock);
}

static void free_gate_resources(struct rf_gate *g)
{
	if (g->wq)
		destroy_workqueue(g->wq);
	if (g->slow_wq)
		destroy_workqueue(g->slow_wq);
	free_percpu(g->counters);
}

int rf_gate_init(struct rf_gate *g)
{
	spin_lock_init(&g->lock);
	bio_list_init(&g->deferred);
	INIT_WORK(&g->work, gate_work);
	INIT_WORK(&g->quiesce, quiesce_work);
	INIT_WORK(&g->release_work, rf_gate_release_deferred);
	INIT_WORK(&g->event_work, rf_gate_send_event);
	init_waitqueue_head(&g->wait);
	init_completion(&g->drained);
	rf_hrtimer_setup(&g->timer, gate_timer, CLOCK_BOOTTIME);
	g->counters = alloc_percpu(struct rf_counters);
	/*
	 * Both workqueues are on the memory reclaim path. They are separate so that blocking
	 * work never delays the state machine.
	 */
	g->wq = alloc_workqueue("rf_gate", WQ_MEM_RECLAIM | WQ_UNBOUND | WQ_HIGHPRI, 0);
	g->slow_wq = alloc_workqueue("rf_gate_io", WQ_MEM_RECLAIM | WQ_UNBOUND, 0);
	if (g->counters && g->wq && g->slow_wq)
		return 0;
	free_gate_resources(g);
	return -ENOMEM;
}

void rf_gate_exit(struct rf_gate *g)
{
	unsigned int i;

	spin_lock_irq(&g->lock);
	g->dying = true;
	close_gate(g, RF_GATE_WHY_REMOVED);
	spin_unlock_irq(&g->lock);
	wait_for_completion(&g->drained);
	for (i = 0; i < g->disk_count; i++)
		if (g->disks[i].dev)
			rf_disk_wait(&g->disks[i]);
	/*
	 * Cancelling the target's timer is final here. All I/O has completed, so the workqueue
	 * will not restart the timer.
	 */
	hrtimer_cancel(&g->timer);
	free_gate_resources(g);
}
