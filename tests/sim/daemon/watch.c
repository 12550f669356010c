/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What must not grow with uptime, stand still, or be late: measured of each daemon while
 * all is well. The oracles of tests/sim/core judge everything else.
 */
#include <inttypes.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "days.h"

#define SERVICE_NS (20 * SECOND_NS) /* WatchdogSec of ringfenced.service */
#define PEACE_LINES 60u             /* of the log of one host, in an hour */
#define ANSWER_NS (15 * SECOND_NS)
#define SETTLED_NS (5 * SECOND_NS)
/* What a restarted fencer leaves once: the descriptor that stands for its process. */
#define SLACK_DESCRIPTORS 4u
#define WARM_HOURS 2u /* the simulator's own memory has grown to its size by then */

static struct {
	struct machine *leader[RF_VOLUMES_MAX];
	uint64_t since[RF_VOLUMES_MAX], worst; /* without one */
	uint64_t hours, heap, heap_first;
	struct amounts grown;
	bool peace;
} seen;

/* ---- without a leader ---- */

static void leaderless(uint32_t volume)
{
	seen.leader[volume] = NULL;
	seen.since[volume] = world->now;
}

void watch_said(struct machine *m, const struct rf_decision *d)
{
	uint32_t v = d->volume;

	if (v >= world->super.volumes)
		return;
	if (d->code == RF_SAY_LOSING && seen.leader[v] == m)
		leaderless(v);
	if (d->code != RF_SAY_ACTIVE)
		return;
	if (!seen.leader[v] && seen.since[v] && world->now - seen.since[v] > seen.worst)
		seen.worst = world->now - seen.since[v];
	seen.leader[v] = m;
}

void watch_ended(struct machine *m)
{
	for (uint32_t v = 0; v < world->super.volumes; v++)
		if (seen.leader[v] == m)
			leaderless(v);
}

/* ---- standing still ---- */

static uint64_t slot_seq(const struct machine *m)
{
	uint64_t newest = 0;
	struct rf_slot s;

	for (uint32_t d = 0; d < world->super.disk_count; d++) {
		const uint8_t *cell =
			disk_cell(world, d, rf_geo_slot(&world->super, m->host->id));

		if (rf_slot_decode(cell, &world->super.id, m->host->id, &s) == RF_RECORD_OK &&
		    s.seq > newest)
			newest = s.seq;
	}
	return newest;
}

/* Somebody who does nothing but follow is needed, too: for the next leader. */
static void check_heart(struct machine *m)
{
	uint64_t seq = slot_seq(m);

	if (seen.peace && seq == m->seen_seq && world->now - m->host->joined_at > SETTLED_NS)
		violate(world, "heart", "the slot of n%u has not moved for a second",
			m->host->id);
	m->seen_seq = seq;
}

static void check_watchdogs(struct machine *m)
{
	struct host *h = m->host;

	if (m->dog_every && world->now - m->dog_petted > m->dog_every) {
		if (seen.peace)
			violate(world, "watchdog", "it resets n%u", h->id);
		trace(world, "the watchdog resets n%u", h->id);
		m->dog_every = 0;
		host_reboot(world, h);
		if (!h->alive)
			after(world, world->now + SETTLED_NS, EV_START, h->index, 0, h->life,
			      0);
	} else if (h->alive && world->now - m->petted > SERVICE_NS) {
		if (seen.peace)
			violate(world, "service", "the service manager ends the daemon of n%u",
				h->id);
		host_kill(world, h);
	}
}

static void check_answers(struct machine *m)
{
	for (const struct client *c = m->client; c < m->client + CLIENTS; c++)
		if (seen.peace && c->busy && !c->stays && world->now - c->since > ANSWER_NS)
			violate(world, "control", "n%u does not answer request %u", m->host->id,
				c->q.verb);
}

void watch_second(void)
{
	bool peace = world->phase == PHASE_STEADY, begins = peace && !seen.peace;

	seen.peace = peace && !begins; /* for a second at least */
	for (struct machine *m = machines; m < machines + MACHINES; m++) {
		if (begins)
			m->peace_lines = m->log_lines;
		if (m->host->alive && m->host->joined && !m->host->paused_until)
			check_heart(m);
		check_watchdogs(m);
		check_answers(m);
		worker_second(m, seen.peace);
	}
	seen.peace = peace;
}

/* ---- growth ---- */

static struct amounts amounts_of(const struct machine *m)
{
	return (struct amounts){.memory = m->memory,
				.descriptors = descriptors_count(m),
				.children = children_count(m)};
}

static void most(uint64_t *grown, uint64_t now, uint64_t first)
{
	if (now > first && now - first > *grown)
		*grown = now - first;
}

/* Against the first time that this incarnation was looked at. */
static void check_amounts(struct machine *m)
{
	struct amounts now = amounts_of(m), grown = {0};

	if (m->first_life != m->host->life) {
		m->first_life = m->host->life;
		m->first = now;
		return;
	}
	most(&grown.memory, now.memory, m->first.memory);
	most(&grown.descriptors, now.descriptors, m->first.descriptors);
	most(&grown.children, now.children, m->first.children);
	if (grown.memory || grown.descriptors > SLACK_DESCRIPTORS || grown.children)
		violate(world, "growth",
			"the daemon of n%u has %" PRIu64 " bytes, %" PRIu64
			" descriptors and %" PRIu64 " children more than at first",
			m->host->id, grown.memory, grown.descriptors, grown.children);
	most(&seen.grown.memory, grown.memory, 0);
	most(&seen.grown.descriptors, grown.descriptors, 0);
	most(&seen.grown.children, grown.children, 0);
}

/* Of the whole simulator, for what the C library took for a daemon; without the buffers of
 * its disks, which find their size in the first days. */
static uint64_t heap_bytes(void)
{
	struct mallinfo2 m = mallinfo2();
	uint64_t buffers = 0;

	for (uint32_t i = 0; i < world->ops; i++)
		buffers += (uint64_t)world->op[i]->cells_max * world->cell_bytes;
	return m.uordblks + m.hblkhd - buffers;
}

void watch_peace(void)
{
	for (struct machine *m = machines; m < machines + MACHINES; m++) {
		uint64_t lines = m->log_lines - m->peace_lines;

		if (lines > PEACE_LINES)
			violate(world, "log", "n%u says %" PRIu64 " lines in an hour of peace",
				m->host->id, lines);
		if (m->host->alive)
			check_amounts(m);
	}
	if (++seen.hours == WARM_HOURS)
		seen.heap_first = heap_bytes();
	seen.heap = heap_bytes();
}

void watch_result(struct result *r)
{
	r->leaderless_ms = seen.worst / RF_MS_NS;
	r->descriptors = seen.grown.descriptors;
	r->children = seen.grown.children;
	if (seen.heap_first)
		most(&seen.grown.memory, seen.heap, seen.heap_first);
	r->memory_kib = (seen.grown.memory + 1023) / 1024;
	for (const struct machine *m = machines; m < machines + MACHINES; m++)
		r->log_lines += m->log_lines;
}
