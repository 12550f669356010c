/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * One fault an hour. All of them come before one comes again; most are those of
 * tests/sim/core, which a daemon meets here with its files, sockets and children around it.
 */
#include <signal.h>
#include <stdlib.h>
#include <string.h>

#include "days.h"

#define HELPERS 3u /* of a daemon: they open disks, start fencers, read configurations */
#define HEAL_NS (20 * SECOND_NS) /* then nothing is wrong any more */

/* What tests/sim/core does not know. */
enum own {
	OWN_FENCER = F_COUNT,
	OWN_HELPER,
	OWN_HEALTH,
	OWN_RELOAD,
	OWN_WALL,
	OWN_DISK_GONE,
};

static const uint32_t deck[] = {
	F_KILL,      OWN_FENCER,  F_HANDOVER,   OWN_DISK_GONE, F_PAUSE,     F_PATH_SLOW,
	OWN_WALL,    F_RESIGN,    F_PARTITION,  F_KILL_STEP,   F_PATH_LOST, OWN_HEALTH,
	F_REBOOT,    F_DISK_SLOW, F_OP_PAUSE,   OWN_RELOAD,    F_CUT,       F_DISK_STUCK,
	F_GATE_SHUT, F_SHUTDOWN,  F_PATH_STUCK, F_DISK_LOST,   OWN_HELPER,  F_STOP_ORDER,
};
#define DECK (sizeof(deck) / sizeof(deck[0]))

static const char *const own_names[] = {"fencer dies",        "helper dies",
					"health check fails", "bad configuration",
					"wall clock steps",   "device taken away"};

static bool ends_a_life(uint32_t what)
{
	return what == F_KILL || what == F_KILL_STEP || what == F_REBOOT ||
	       what == F_SHUTDOWN || what == F_STOP_ORDER || what == F_PAUSE ||
	       what == OWN_HELPER;
}

/* The n-th of a deck that is shuffled anew for each round. */
static uint32_t card(const struct options *o, uint64_t number)
{
	uint64_t seed = world->seed * 1000 + number / DECK;
	uint32_t shuffled[DECK];
	struct rng r;

	memcpy(shuffled, deck, sizeof(deck));
	rng_seed(&r, seed);
	for (size_t i = DECK - 1; i > 0; i--) {
		size_t other = rng_below(&r, i + 1);
		uint32_t x = shuffled[i];

		shuffled[i] = shuffled[other];
		shuffled[other] = x;
	}
	while (o->lasting && ends_a_life(shuffled[number % DECK]))
		number++;
	return shuffled[number % DECK];
}

/* The kernel has lost the device: what was open is dead for ever, a new one can be opened
 * when it is back. */
static void disk_gone(struct machine *m)
{
	uint32_t disk = (uint32_t)rng_below(&world->rng, world->super.disk_count);

	m->host->path[disk].lost_until = world->now + rng_range(&world->rng, 1, 12 * SECOND_NS);
	m->lost[disk]++;
}

static void helper_dies(struct machine *m)
{
	for (struct child *c = m->child; c < m->child + CHILDREN; c++)
		if (c->kind == CHILD_HELPER && rng_below(&world->rng, 2)) {
			child_ends(c);
			break;
		}
	m->looks = true;
	process_run(m);
}

/* It must not take over any of it. */
static void reload_bad(struct machine *m)
{
	enum variant good = m->variant;

	machine_configure(m, CONFIG_BROKEN);
	m->variant = good;
	machine_signal(m, SIGHUP);
}

static void strike_own(struct machine *m, uint32_t volume, enum own what)
{
	struct child *c = child_fencer(m, volume);

	switch (what) {
	case OWN_FENCER:
		if (!c)
			return;
		child_ends(c);
		m->host->gate[volume].count = 0; /* what it had been asked */
		m->looks = true;
		process_run(m);
		break;
	case OWN_HELPER:
		helper_dies(m);
		break;
	case OWN_HEALTH:
		child_health(m, false);
		break;
	case OWN_RELOAD:
		reload_bad(m);
		break;
	case OWN_WALL:
		m->wall_ns += (int64_t)rng_range(&world->rng, 0, 4 * HOUR_NS) -
			      (int64_t)(2 * HOUR_NS);
		break;
	case OWN_DISK_GONE:
		disk_gone(m);
		break;
	}
}

static uint32_t helpers(const struct machine *m)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < CHILDREN; i++)
		n += m->child[i].kind == CHILD_HELPER && m->child[i].fd >= 0;
	return n;
}

/* What tests/sim/core does not heal. Without a helper the log asks for a restart. */
void trouble_ends(void)
{
	for (struct machine *m = machines; m < machines + MACHINES; m++) {
		if (m->daemon && helpers(m) < HELPERS)
			host_kill(world, m->host);
		machine_configure(m, m->variant);
		child_health(m, true);
	}
}

void trouble_begins(const struct options *o, uint64_t number)
{
	uint32_t volume = (uint32_t)rng_below(&world->rng, world->super.volumes);
	struct host *h = host_leader(world, volume);
	uint32_t what = card(o, number);

	if (!h || !rng_ppm(&world->rng, world->mix.leader_ppm))
		h = &world->host[rng_below(&world->rng, world->hosts)];
	world->phase = PHASE_FAULTS;
	trace(world, "fault: %s n%u vol=%u",
	      what < F_COUNT ? fault_name((enum fault)what) : own_names[what - F_COUNT], h->id,
	      volume);
	if (what < F_COUNT)
		fault_strike(world, h, volume, (enum fault)what);
	else
		strike_own(machine_of(h), volume, (enum own)what);
	later(&machines[0], HEAL_NS - 1, LATER_HEAL, 0, 0);
	after(world, world->now + HEAL_NS, EV_PHASE, 0, 0, 0, 0);
}
