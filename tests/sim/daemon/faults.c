/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Injects one fault per hour, and uses every kind of fault before it repeats one. Most faults
 * come from tests/sim/core, but in this simulator they hit a complete daemon with its files,
 * sockets and child processes.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "daemon_sim.h"

#define HEAL_NS (20 * SECOND_NS) /* Each fault is cleared after this time. */

/* These faults exist only in the daemon simulator and not in tests/sim/core. */
enum daemon_fault {
	OWN_FENCER = F_COUNT,
	OWN_HELPER,
	OWN_HEALTH,
	OWN_RELOAD,
	OWN_WALL,
	OWN_DISK_GONE,
	OWN_ISOLATE,
};

static const uint32_t fault_list[] = {
	F_KILL,       OWN_FENCER,  F_HANDOVER,   OWN_DISK_GONE, F_PAUSE,     F_PATH_SLOW,
	OWN_WALL,     F_RESIGN,    F_PARTITION,  F_KILL_STEP,   F_PATH_LOST, OWN_HEALTH,
	F_REBOOT,     F_DISK_SLOW, F_OP_PAUSE,   OWN_RELOAD,    F_CUT,       F_DISK_STUCK,
	F_GATE_CLOSE, F_SHUTDOWN,  F_PATH_STUCK, F_DISK_LOST,   OWN_HELPER,  F_STOP_REQUEST,
};
#define FAULT_COUNT (sizeof(fault_list) / sizeof(fault_list[0]))

/* Alone, none of these faults may cost a host of a pool its locks. */
static const uint32_t harmless_pool_faults[] = {F_CUT,      F_PARTITION, F_DISK_STUCK,
						OWN_FENCER, OWN_HEALTH,  OWN_WALL};
/* These faults can silence or stop a host. Each of them overlaps with a harmless fault. */
static const uint32_t severe_pool_faults[] = {
	F_KILL,  F_KILL_STEP,  F_REBOOT,    F_PAUSE,       F_VM_PAUSE, F_SHUTDOWN,
	F_EVICT, F_PATH_STUCK, F_PATH_LOST, OWN_DISK_GONE, OWN_ISOLATE};
#define DRAW_FROM(list) (list)[rng_below(&test_env->rng, sizeof(list) / sizeof(*(list)))]

static const char *const daemon_fault_names[] = {
	"fencer dies",      "helper dies",       "health check fails", "bad configuration",
	"wall clock steps", "device taken away", "host is isolated"};

static bool ends_incarnation(uint32_t what)
{
	return what == F_KILL || what == F_KILL_STEP || what == F_REBOOT ||
	       what == F_SHUTDOWN || what == F_STOP_REQUEST || what == F_PAUSE ||
	       what == OWN_HELPER;
}

/* Returns fault number `number` from a list that is reshuffled for each round. */
static uint32_t pick_next_fault(const struct options *o, uint64_t number)
{
	uint64_t seed = test_env->seed * 1000 + number / FAULT_COUNT;
	uint32_t shuffled[FAULT_COUNT];
	struct rng r;

	memcpy(shuffled, fault_list, sizeof(fault_list));
	rng_seed(&r, seed);
	for (size_t i = FAULT_COUNT - 1; i > 0; i--) {
		size_t other = rng_below(&r, i + 1);
		uint32_t x = shuffled[i];

		shuffled[i] = shuffled[other];
		shuffled[other] = x;
	}
	while (o->keeps_daemons_alive && ends_incarnation(shuffled[number % FAULT_COUNT]))
		number++;
	return shuffled[number % FAULT_COUNT];
}

/*
 * Removes a disk device. Its open descriptors fail permanently, but the disk can be reopened
 * after it returns.
 */
static void remove_disk(struct machine *m)
{
	uint32_t disk = (uint32_t)rng_below(&test_env->rng, test_env->super.disk_count);

	m->host->path[disk].lost_until =
		test_env->now + rng_range(&test_env->rng, 1, 12 * SECOND_NS);
	m->lost[disk]++;
}

/* Cuts a host off from its peers and its quorum disks until the fault period ends. */
static void isolate_host(struct host *h)
{
	for (uint32_t i = 0; i < MACHINES; i++) {
		net_cut(test_env, h->index, i, i != h->index);
		net_cut(test_env, i, h->index, i != h->index);
	}
	for (uint32_t d = 0; d < test_env->super.disk_count; d++)
		h->path[d].stuck_until = test_env->now + HEAL_NS;
}

static void kill_helper(struct machine *m)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind == CHILD_HELPER && rng_below(&test_env->rng, 2)) {
			child_exit(c);
			break;
		}
	m->needs_poll = true;
	process_run(m);
}

/* Makes the daemon reload an invalid configuration, which it must reject completely. */
static void reload_bad(struct machine *m)
{
	enum config_variant good = m->variant;

	machine_configure(m, CONFIG_BROKEN);
	m->variant = good;
	machine_signal(m, SIGHUP);
}

static void inject_daemon_fault(struct machine *m, uint32_t volume, enum daemon_fault what)
{
	struct child *c = child_fencer(m, volume);

	switch (what) {
	case OWN_FENCER:
		if (!c)
			return;
		child_exit(c);
		m->host->gate[volume].count = 0; /* The fencer's queued requests are lost. */
		m->needs_poll = true;
		process_run(m);
		break;
	case OWN_HELPER:
		kill_helper(m);
		break;
	case OWN_HEALTH:
		child_health(m, false);
		break;
	case OWN_RELOAD:
		reload_bad(m);
		break;
	case OWN_WALL:
		m->wall_ns += (int64_t)rng_range(&test_env->rng, 0, 4 * HOUR_NS) -
			      (int64_t)(2 * HOUR_NS);
		break;
	case OWN_DISK_GONE:
		remove_disk(m);
		break;
	case OWN_ISOLATE:
		isolate_host(m->host);
		break;
	}
}

/* The daemon restarts its other helper processes by itself. */
static bool has_reload_helper(const struct machine *m)
{
	for (const struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind == CHILD_HELPER && c->fd >= 0 && !strcmp(c->name, "ringfence-conf"))
			return true;
	return false;
}

/*
 * Clears the faults that tests/sim/core does not know. A daemon that has lost a helper process
 * is restarted, as its log message advises.
 */
void fault_period_end(void)
{
	for (struct machine *m = machines; m < machines + MACHINES; m++) {
		if (m->daemon && !has_reload_helper(m))
			host_kill(test_env, m->host);
		machine_configure(m, m->variant);
		child_health(m, true);
	}
}

static void inject_fault(struct host *h, uint32_t volume, uint32_t what)
{
	trace(test_env, "fault: %s n%u vol=%u",
	      what < F_COUNT ? fault_name((enum fault)what)
			     : daemon_fault_names[what - F_COUNT],
	      h->id, volume);
	if (what < F_COUNT)
		fault_inject(test_env, h, volume, (enum fault)what);
	else
		inject_daemon_fault(machine_of(h), volume, (enum daemon_fault)what);
}

static void inject_volume_fault(const struct options *o, uint64_t number)
{
	uint32_t volume = (uint32_t)rng_below(&test_env->rng, test_env->super.volumes);
	struct host *h = host_leader(test_env, volume);
	uint32_t what = pick_next_fault(o, number);

	if (!h || !rng_ppm(&test_env->rng, test_env->mix.leader_ppm))
		h = &test_env->host[rng_below(&test_env->rng, test_env->hosts)];
	inject_fault(h, volume, what);
}

static void inject_into_random_host(uint32_t what)
{
	struct host *h = &test_env->host[rng_below(&test_env->rng, test_env->hosts)];

	inject_fault(h, rf_host_lease_of(h->id), what);
}

static void inject_pool_faults(const struct options *o, uint64_t number)
{
	may_lose_locks = !o->keeps_daemons_alive && number % 3;
	inject_into_random_host(DRAW_FROM(harmless_pool_faults));
	if (may_lose_locks)
		inject_into_random_host(DRAW_FROM(severe_pool_faults));
}

void fault_period_begin(const struct options *o, uint64_t number)
{
	test_env->phase = PHASE_FAULTS;
	if (o->is_pool)
		inject_pool_faults(o, number);
	else
		inject_volume_fault(o, number);
	schedule_timer(&machines[0], HEAL_NS - 1, LATER_HEAL, 0, 0);
	schedule_event(test_env, test_env->now + HEAL_NS, EV_PHASE, 0, 0, 0, 0);
}
