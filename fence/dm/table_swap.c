// SPDX-License-Identifier: GPL-2.0-only
/*
 * An epoch passes from one table of a device to the next, when its area has moved.
 *
 * Device-mapper suspends the old table, resumes the new one, and only then destroys the old one
 * (do_resume() in dm-ioctl.c); bios wait meanwhile. So no write was refused in between, and the
 * openers have known one epoch only (rule ONE_EPOCH). The heir holds writes until it has read
 * its own claim regions, and has no later deadline than was granted.
 */
#include "gate.h"

static LIST_HEAD(gates);
static DEFINE_MUTEX(gates_lock);

void rf_gate_list(struct rf_gate *g)
{
	mutex_lock(&gates_lock);
	list_add(&g->all, &gates);
	mutex_unlock(&gates_lock);
}

void rf_gate_unlist(struct rf_gate *g)
{
	mutex_lock(&gates_lock);
	list_del(&g->all);
	mutex_unlock(&gates_lock);
}

/* Two areas have one cluster id only by way of a change. */
static bool succeeds(const struct rf_gate *g, const struct rf_gate *old)
{
	return rf_gate_disk(g) == rf_gate_disk(old) && g->bdev == old->bdev &&
	       g->offset == old->offset && g->node == old->node && g->volume == old->volume &&
	       !memcmp(g->id.cluster, old->id.cluster, RF_UUID_BYTES) &&
	       memcmp(g->id.area, old->id.area, RF_UUID_BYTES);
}

static void take_over(struct rf_gate *g, struct rf_gate *old)
{
	struct rf_counters sum;
	u64 now = ktime_get_boottime_ns();
	bool may;

	spin_lock_irq(&old->lock);
	may = old->bequeaths;
	old->bequeaths = false;
	spin_unlock_irq(&old->lock);
	if (!may)
		return;
	rf_gate_sum(old, &sum);
	spin_lock_irq(&g->lock);
	if (g->state == RF_GATE_CLOSED) { /* else it was revoked */
		*this_cpu_ptr(g->counters) = sum;
		g->state = RF_GATE_HOLDING;
		g->epoch = old->epoch;
		g->incarnation = old->incarnation;
		g->granted_ns = min(old->granted_ns, now + g->lease_ns);
		g->hold_end_ns = g->granted_ns + g->hold_ns;
		g->fresh_ns = now;
		queue_work(g->wq, &g->work);
	}
	spin_unlock_irq(&g->lock);
}

void rf_gate_inherit(struct rf_gate *g)
{
	struct rf_gate *old;

	mutex_lock(&gates_lock);
	list_for_each_entry (old, &gates, all)
		if (succeeds(g, old))
			take_over(g, old);
	mutex_unlock(&gates_lock);
}
