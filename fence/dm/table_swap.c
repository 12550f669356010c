// SPDX-License-Identifier: GPL-2.0-only
/*
 * Keeps a gate open when its dm table is replaced because the cluster has moved to a new quorum
 * area or the volume has grown. The gate of the new table continues the epoch of the old one.
 *
 * Device-mapper suspends the old table, resumes the new one, and only then destroys the old one
 * (do_resume() in dm-ioctl.c). Bios wait during the swap, so no write is rejected, and
 * processes that have the device open stay in one epoch (rule ONE_EPOCH). The new gate queues
 * writes until it has confirmed the epoch in the new quorum area. The swap never extends the
 * lease.
 */
#include "gate.h"

static LIST_HEAD(gates);
static DEFINE_MUTEX(gates_lock);

void rf_gate_register(struct rf_gate *g)
{
	mutex_lock(&gates_lock);
	list_add(&g->list, &gates);
	mutex_unlock(&gates_lock);
}

void rf_gate_unregister(struct rf_gate *g)
{
	mutex_lock(&gates_lock);
	list_del(&g->list);
	mutex_unlock(&gates_lock);
}

/*
 * Return true if gate `g` replaces gate `old` because the cluster moves to a new quorum area.
 * The two gates then have the same cluster ID but different area IDs, which only `ringfence
 * change` can cause. Also return true if `g` maps the same data with a greater length.
 */
static bool continues_table(const struct rf_gate *g, const struct rf_gate *old)
{
	return rf_gate_get_disk(g) == rf_gate_get_disk(old) && g->bdev == old->bdev &&
	       g->offset == old->offset && g->node == old->node && g->volume == old->volume &&
	       !memcmp(g->id.cluster, old->id.cluster, RF_UUID_BYTES) &&
	       (memcmp(g->id.area, old->id.area, RF_UUID_BYTES) ||
		(g->begin == old->begin && g->ti->len > old->ti->len));
}

static void take_over_epoch(struct rf_gate *g, struct rf_gate *old)
{
	struct rf_counters sum;
	u64 now = ktime_get_boottime_ns();
	bool can_pass;

	spin_lock_irq(&old->lock);
	can_pass = old->can_pass_epoch;
	old->can_pass_epoch = false;
	spin_unlock_irq(&old->lock);
	if (!can_pass)
		return;
	rf_gate_sum_counters(old, &sum);
	spin_lock_irq(&g->lock);
	/*
	 * Take over the old table's epoch only if the new table is still in its initial state
	 * (RF_GATE_CLOSED). If the new table has left that state, a revoke message has disabled
	 * its writes permanently, and they must stay disabled.
	 */
	if (g->state == RF_GATE_CLOSED) {
		*this_cpu_ptr(g->counters) = sum;
		g->state = RF_GATE_HOLDING;
		g->epoch = old->epoch;
		g->incarnation = old->incarnation;
		g->granted_ns = min(old->granted_ns, now + g->lease_ns);
		g->hold_end_ns = g->granted_ns + g->hold_ns;
		g->min_verified_ns = now;
		queue_work(g->wq, &g->work);
	}
	spin_unlock_irq(&g->lock);
}

void rf_gate_inherit_epoch(struct rf_gate *g)
{
	struct rf_gate *old;

	mutex_lock(&gates_lock);
	list_for_each_entry(old, &gates, list)
		if (continues_table(g, old))
			take_over_epoch(g, old);
	mutex_unlock(&gates_lock);
}
