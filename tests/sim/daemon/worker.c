/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates `ringfence run` on every host. The work starts when the daemon requests it and
 * needs some time to stop. The daemon must not release the volume before the work has stopped.
 */
#include <stdlib.h>

#include "daemon_sim.h"

#define ENDS_NS (800 * RF_MS_NS)

static void on_run_event(struct client *c, const struct rf_ctl_head *h, size_t bytes)
{
	const struct rf_ctl_event *e = (const void *)h;
	struct machine *m = c->machine;

	(void)bytes;
	if (h->kind != RF_CTL_EVENT)
		return;
	if (e->event == RF_CTL_EV_BEGIN) {
		if (c->a)
			report_violation(test_env, "work",
					 "n%u: epoch %llu begins in epoch %llu", m->host->id,
					 (unsigned long long)e->epoch,
					 (unsigned long long)c->a);
		c->a = e->epoch;
	} else if (e->event == RF_CTL_EV_END) {
		schedule_timer(m, rng_scale(&test_env->rng, RF_MS_NS, ENDS_NS), LATER_QUIET,
			       (uint32_t)(c - m->client), c->serial);
	}
}

void worker_quiet(struct machine *m, uint32_t number, uint32_t serial)
{
	struct client *c = &m->client[number];

	if (!c->busy || c->serial != serial)
		return;
	c->q.verb = RF_CTL_QUIET;
	c->q.epoch = c->a;
	c->a = 0;
	client_send(c, NULL, 0);
}

static struct client *worker_of(struct machine *m)
{
	for (struct client *c = m->client; c < m->client + CLIENTS; c++)
		if (c->busy && c->is_persistent)
			return c;
	return NULL;
}

/* Checks that work runs only on the leader and only in the leader's epoch. */
static void check_work_epoch(const struct machine *m, const struct client *c)
{
	struct rf_core_volume v;

	rf_core_volume(rf_node_core(m->host->node), 0, &v);
	if (c->a != (v.role == RF_ROLE_ACTIVE ? v.epoch : 0))
		report_violation(test_env, "work", "n%u works in epoch %llu, and leads in %llu",
				 m->host->id, (unsigned long long)c->a,
				 (unsigned long long)(v.role == RF_ROLE_ACTIVE ? v.epoch : 0));
}

bool worker_is_running(struct machine *m)
{
	const struct client *c = worker_of(m);

	return c && c->a;
}

void worker_second(struct machine *m, bool fault_free)
{
	struct client *c = m->daemon ? worker_of(m) : NULL;

	if (c && fault_free && test_env->now - c->since > SECOND_NS)
		check_work_epoch(m, c);
	if (c || !m->daemon)
		return;
	c = client_new(m, RF_CTL_RUN, 0);
	if (!c)
		return;
	c->is_persistent = true;
	c->row = on_run_event;
	client_send(c, NULL, 0);
}
