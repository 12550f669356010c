// SPDX-License-Identifier: GPL-2.0-only
/*
 * What the world is told of a gate: events, and its counters.
 */
#include "gate.h"

#include <linux/kobject.h>
#include <linux/sched/mm.h>

const char *const rf_gate_states[] = {RF_GATE_STATE_WORDS};
const char *const rf_gate_whys[] = {RF_GATE_WHY_WORDS};

void rf_gate_announce(struct work_struct *work)
{
	struct rf_gate *g = container_of(work, struct rf_gate, announce);
	char state[32], why[32], epoch[48];
	char *env[] = {state, why, epoch, NULL};
	unsigned int noio;
	bool quiet;

	spin_lock_irq(&g->lock);
	quiet = g->dying || g->announced == g->state;
	g->announced = g->state;
	snprintf(state, sizeof(state), RF_GATE_UEVENT_STATE "=%s", rf_gate_states[g->state]);
	snprintf(why, sizeof(why), RF_GATE_UEVENT_WHY "=%s", rf_gate_whys[g->why]);
	snprintf(epoch, sizeof(epoch), RF_GATE_UEVENT_EPOCH "=%llu", g->epoch);
	spin_unlock_irq(&g->lock);
	if (quiet)
		return;
	/* writeback may be waiting for this gate: no I/O to get memory */
	noio = memalloc_noio_save();
	kobject_uevent_env(&disk_to_dev(rf_gate_disk(g))->kobj, KOBJ_CHANGE, env);
	dm_table_event(g->ti->table);
	memalloc_noio_restore(noio);
}

/* clang-format off */ /* it does not know this loop */
void rf_gate_sum(struct rf_gate *g, struct rf_counters *sum)
{
	const struct rf_counters *c;
	int cpu, i;

	memset(sum, 0, sizeof(*sum));
	for_each_possible_cpu(cpu) {
		c = per_cpu_ptr(g->counters, cpu);
		sum->finished += READ_ONCE(c->finished);
	}
	/* finished before admitted: their difference is never below what is in flight */
	smp_rmb();
	for_each_possible_cpu(cpu) {
		c = per_cpu_ptr(g->counters, cpu);
		sum->admitted += READ_ONCE(c->admitted);
		sum->late += READ_ONCE(c->late);
		for (i = 0; i < RF_REFUSED_REASONS; i++)
			sum->refused[i] += READ_ONCE(c->refused[i]);
	}
}

/* clang-format on */
