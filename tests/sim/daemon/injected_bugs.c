/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Injects a bug into the daemon of node 2 after a few minutes. The checks must report each of
 * these bugs, or a run without findings would prove nothing (see
 * tests/sim/daemon/check-injected-bugs).
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

#include "daemon/locks/service.h"
#include "tests/sim/core/pool.h"

#include "daemon_sim.h"

#define BEGINS_NS ((test_env->pool ? 10 : 630) * SECOND_NS)

void *__wrap_malloc(size_t bytes);
int __wrap_eventfd(unsigned count, int flags);
int __wrap_socketpair(int domain, int type, int protocol, int pair[2]);
pid_t __wrap_fork(void);
int __wrap_close(int fd);

/* Does nothing, because plant_drops_completions() implements the loss of disk completions. */
static void drop_completions(struct machine *m)
{
	(void)m;
}

static void leak_memory(struct machine *m)
{
	(void)m;
	memset(__wrap_malloc(64), 0, 64);
}

static void leak_descriptor(struct machine *m)
{
	(void)m;
	__wrap_eventfd(0, 0);
}

static void leak_child(struct machine *m)
{
	int pair[2];

	if (children_count(m) < CHILDREN - 2 &&
	    !__wrap_socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair)) {
		__wrap_fork();
		__wrap_close(pair[0]);
		__wrap_close(pair[1]);
	}
}

/* Makes the arbiter of a pool forget the owners of its locks, so that it releases them. */
static void forget_owners(struct machine *m)
{
	struct rf_arbiter *a = &m->daemon->area_state[0]->locks->arbiter;
	struct rf_lock_owners *t = a->owners;

	for (struct rf_lock_owner *o = t->owner; o < t->owner + t->end; o++)
		o->mode = RF_MODE_NONE;
	memset(a->may_have_surplus, true, sizeof(a->may_have_surplus));
}

/* Makes the daemon end its host lease, because a fencer reports a lost key that still exists.
 */
static void report_lost_key(struct machine *m)
{
	const struct host *h = m->host;

	fence_reply(test_env, m->host, h->run_id, rf_host_lease_of(h->id), 0, pool_host(h)->key,
		    RF_FENCE_FAILED);
}

static const struct plant {
	const char *name;
	uint32_t every_s;
	/*
	 * This function runs in the daemon's context. If it is NULL, a signal is sent instead.
	 */
	void (*act)(struct machine *m);
} plants[] = {
	{"swallow", 1, drop_completions},
	{"memory", 600, leak_memory},
	{"descriptors", 300, leak_descriptor},
	{"children", 1800, leak_child},
	{"log", 10, NULL},
	{"forget", 1, forget_owners},
	{"lost-key", 35, report_lost_key},
};

static const struct plant *plant;

void plant_reset(const char *name)
{
	plant = NULL;
	for (size_t i = 0; name && i < sizeof(plants) / sizeof(plants[0]); i++)
		if (!strcmp(name, plants[i].name))
			plant = &plants[i];
	if (!name || plant)
		return;
	fprintf(stderr, "rf-sim-daemon: no such plant: %s\n", name);
	exit(2);
}

bool plant_drops_completions(const struct machine *m)
{
	return plant && plant->act == drop_completions && m == &machines[1] &&
	       test_env->now > BEGINS_NS;
}

void plant_second(void)
{
	struct machine *m = &machines[1];

	if (!plant || !m->daemon || test_env->now < BEGINS_NS ||
	    test_env->now / SECOND_NS % plant->every_s)
		return;
	if (!plant->act) {
		machine_signal(m, SIGHUP);
		return;
	}
	running = m;
	plant->act(m);
	running = NULL;
}
