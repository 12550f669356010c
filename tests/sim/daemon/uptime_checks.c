/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks each daemon during fault-free periods for growing resource usage, stalled heartbeats
 * and late replies. The oracles of tests/sim/core check all other properties.
 */
#include <inttypes.h>
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "daemon_sim.h"

#define SERVICE_NS (20 * SECOND_NS) /* This value equals WatchdogSec in ringfenced.service. */
/* A host may log at most this many lines in a fault-free hour. */
#define FAULT_FREE_LINES 60u
#define ANSWER_NS (15 * SECOND_NS)
#define SETTLED_NS (5 * SECOND_NS)
/* A few extra descriptors are allowed, because a restarted fencer adds one for its process. */
#define SLACK_DESCRIPTORS 4u
#define WARM_HOURS 2u /* The simulator's own memory usage is stable after this many hours. */

static struct {
	struct machine *leader[RF_VOLUMES_MAX];
	/*
	 * These are the start of each volume's time without a leader and the longest such time.
	 */
	uint64_t since[RF_VOLUMES_MAX], worst;
	uint64_t evictions;
	uint64_t hours, heap, heap_first;
	struct resource_usage grown;
	bool peace;
} seen;

static void mark_leaderless(uint32_t volume)
{
	seen.leader[volume] = NULL;
	seen.since[volume] = test_env->now;
}

void watch_decision(struct machine *m, const struct rf_decision *d)
{
	uint32_t v = d->volume;

	if (v >= test_env->super.volumes)
		return;
	seen.evictions += d->code == RF_DECISION_HOST_EVICTED;
	if (d->code == RF_DECISION_LOSING && seen.leader[v] == m)
		mark_leaderless(v);
	if (d->code != RF_DECISION_ACTIVE)
		return;
	if (!seen.leader[v] && seen.since[v] && test_env->now - seen.since[v] > seen.worst)
		seen.worst = test_env->now - seen.since[v];
	seen.leader[v] = m;
}

void watch_ended(struct machine *m)
{
	for (uint32_t v = 0; v < test_env->super.volumes; v++)
		if (seen.leader[v] == m)
			mark_leaderless(v);
}

static uint64_t slot_seq(const struct machine *m)
{
	uint64_t newest = 0;
	struct rf_slot s;

	for (uint32_t d = 0; d < test_env->super.disk_count; d++) {
		const uint8_t *cell =
			disk_cell(test_env, d, rf_geo_slot(&test_env->super, m->host->id));

		if (rf_slot_decode(cell, &test_env->super.id, m->host->id, &s) ==
			    RF_RECORD_OK &&
		    s.seq > newest)
			newest = s.seq;
	}
	return newest;
}

/*
 * Checks that the node keeps updating its slot. Followers must too, because the next election
 * needs them.
 */
static void check_heartbeat(struct machine *m)
{
	uint64_t seq = slot_seq(m);

	if (seen.peace && seq == m->seen_seq && test_env->now - m->host->joined_at > SETTLED_NS)
		report_violation(test_env, "heart",
				 "the slot of n%u has not moved for a second", m->host->id);
	m->seen_seq = seq;
}

static void check_watchdogs(struct machine *m)
{
	struct host *h = m->host;

	if (m->watchdog_timeout_ns &&
	    test_env->now - m->watchdog_petted > m->watchdog_timeout_ns) {
		if (seen.peace)
			report_violation(test_env, "watchdog", "it resets n%u", h->id);
		trace(test_env, "the watchdog resets n%u", h->id);
		m->watchdog_timeout_ns = 0;
		host_reboot(test_env, h);
		if (!h->alive)
			schedule_event(test_env, test_env->now + SETTLED_NS, EV_START, h->index,
				       0, h->run_id, 0);
	} else if (h->alive && test_env->now - m->petted > SERVICE_NS) {
		if (seen.peace)
			report_violation(test_env, "service",
					 "the service manager ends the daemon of n%u", h->id);
		host_kill(test_env, h);
	}
}

static void check_replies(struct machine *m)
{
	for (const struct client *c = m->client; c < m->client + CLIENTS; c++)
		if (seen.peace && c->busy && !c->is_persistent &&
		    test_env->now - c->since > ANSWER_NS)
			report_violation(test_env, "control", "n%u does not answer request %u",
					 m->host->id, c->q.verb);
}

void watch_second(void)
{
	bool fault_free = test_env->phase == PHASE_STEADY, begins = fault_free && !seen.peace;

	/* The checks apply only after one full second without faults. */
	seen.peace = fault_free && !begins;
	for (struct machine *m = machines; m < machines + MACHINES; m++) {
		if (begins)
			m->fault_free_lines = m->log_lines;
		if (m->host->alive && m->host->joined && !m->host->paused_until)
			check_heartbeat(m);
		check_watchdogs(m);
		check_replies(m);
		if (!test_env->pool)
			worker_second(m, seen.peace);
	}
	seen.peace = fault_free;
}

static struct resource_usage get_resource_usage(const struct machine *m)
{
	return (struct resource_usage){.memory = m->memory,
				       .descriptors = descriptors_count(m),
				       .children = children_count(m)};
}

static void update_max_growth(uint64_t *grown, uint64_t now, uint64_t first)
{
	if (now > first && now - first > *grown)
		*grown = now - first;
}

/* Checks resource usage against the first measurement of the same incarnation. */
static void check_resource_growth(struct machine *m)
{
	struct resource_usage now = get_resource_usage(m), grown = {0};

	if (m->first_run_id != m->host->run_id) {
		m->first_run_id = m->host->run_id;
		m->first = now;
		return;
	}
	update_max_growth(&grown.memory, now.memory, m->first.memory);
	update_max_growth(&grown.descriptors, now.descriptors, m->first.descriptors);
	update_max_growth(&grown.children, now.children, m->first.children);
	if (grown.memory || grown.descriptors > SLACK_DESCRIPTORS || grown.children)
		report_violation(test_env, "growth",
				 "the daemon of n%u has %" PRIu64 " bytes, %" PRIu64
				 " descriptors and %" PRIu64 " children more than at first",
				 m->host->id, grown.memory, grown.descriptors, grown.children);
	update_max_growth(&seen.grown.memory, grown.memory, 0);
	update_max_growth(&seen.grown.descriptors, grown.descriptors, 0);
	update_max_growth(&seen.grown.children, grown.children, 0);
}

/*
 * Returns the heap usage of the whole simulator, which includes the C library's allocations for
 * the daemons. Disk buffers are excluded because they grow during the first days.
 */
static uint64_t heap_bytes(void)
{
	struct mallinfo2 m = mallinfo2();
	uint64_t buffers = 0;

	for (uint32_t i = 0; i < test_env->ops; i++)
		buffers += (uint64_t)test_env->op[i]->cells_max * test_env->cell_bytes;
	return m.uordblks + m.hblkhd - buffers;
}

void watch_fault_free_period(void)
{
	for (struct machine *m = machines; m < machines + MACHINES; m++) {
		uint64_t lines = m->log_lines - m->fault_free_lines;

		if (lines > FAULT_FREE_LINES)
			report_violation(test_env, "log",
					 "n%u says %" PRIu64 " lines in an hour of peace",
					 m->host->id, lines);
		if (m->host->alive)
			check_resource_growth(m);
	}
	if (++seen.hours == WARM_HOURS)
		seen.heap_first = heap_bytes();
	seen.heap = heap_bytes();
}

void watch_result(struct result *r)
{
	r->leaderless_ms = seen.worst / RF_MS_NS;
	r->evictions = seen.evictions;
	r->descriptors = seen.grown.descriptors;
	r->children = seen.grown.children;
	if (seen.heap_first)
		update_max_growth(&seen.grown.memory, seen.heap, seen.heap_first);
	r->memory_kib = (seen.grown.memory + 1023) / 1024;
	for (const struct machine *m = machines; m < machines + MACHINES; m++)
		r->log_lines += m->log_lines;
}
