// SPDX-License-Identifier: GPL-2.0-only
/*
 * Report the state of a gate (the device-mapper target that blocks writes without a valid
 * lease) to user space. This file sends uevents and sums the per-CPU I/O counters.
 */
#include "gate.h"

#include <linux/kobject.h>
#include <linux/sched/mm.h>

const char *const rf_gate_state_names[] = {RF_GATE_STATE_WORDS};
const char *const rf_gate_reason_names[] = {RF_GATE_WHY_WORDS};

void rf_gate_send_event(struct work_struct *work)
{
	struct rf_gate *g = container_of(work, struct rf_gate, event_work);
	char state[32], why[32], epoch[48];
	char *env[4] = {state, why, epoch, NULL};
	unsigned int noio;
	bool skip;

	spin_lock_irq(&g->lock);
	skip = g->dying || g->reported_state == g->state;
	g->reported_state = g->state;
	snprintf(state, sizeof(state), RF_GATE_UEVENT_STATE "=%s",
		 rf_gate_state_names[g->state]);
	snprintf(why, sizeof(why), RF_GATE_UEVENT_WHY "=%s", rf_gate_reason_names[g->why]);
	snprintf(epoch, sizeof(epoch), RF_GATE_UEVENT_EPOCH "=%llu", g->epoch);
	spin_unlock_irq(&g->lock);
	if (skip)
		return;
	/* Allocate memory without I/O, because writeback may be waiting for this gate. */
	noio = memalloc_noio_save();
	kobject_uevent_env(&disk_to_dev(rf_gate_get_disk(g))->kobj, KOBJ_CHANGE, env);
	dm_table_event(g->ti->table);
	memalloc_noio_restore(noio);
}

/* Disable source code formatting, which does not treat for_each_possible_cpu() as a loop. */
/* clang-format off */
void rf_gate_sum_counters(struct rf_gate *g, struct rf_counters *sum)
{
	const struct rf_counters *c;
	int cpu, i;

	memset(sum, 0, sizeof(*sum));
	for_each_possible_cpu(cpu) {
		c = per_cpu_ptr(g->counters, cpu);
		sum->finished += READ_ONCE(c->finished);
	}
	/*
	 * Read `finished` before `admitted`, so that their difference never understates the
	 * number of bios in flight.
	 */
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
