/* SPDX-License-Identifier: GPL-2.0-or-later */
/* How much memory a core needs, and its state before the first event. */
#include <string.h>

#include "state.h"

/* ---- memory ---- */

static uint32_t ops_max(const struct rf_core_config *cfg)
{
	const struct rf_super *s = &cfg->super;

	/* per disk: slot, own, all slots at join, one read a peer; per volume: region,
	 * renewal, fresh region, fresh slots, ballot, own ballot, sector, history, states,
	 * commit */
	return s->disk_count * (3 + s->id.nodes + 10 * s->volumes);
}

uint32_t rf_core_effects_max(const struct rf_core_config *cfg)
{
	const struct rf_super *s = &cfg->super;

	return ops_max(cfg) + 512 + 20 * s->volumes + 4 * s->id.nodes;
}

static size_t arena_bytes(const struct rf_core_config *cfg)
{
	return 5 * RF_MESSAGE_BYTES + 48 * (size_t)cfg->super.volumes + RF_MESSAGE_BYTES;
}

static size_t up(size_t n)
{
	return (n + 63) & ~(size_t)63;
}

/* Carve the memory: with base NULL only the size is computed. */
static size_t carve(const struct rf_core_config *cfg, uint8_t *base, struct rf_core *c)
{
	const struct rf_super *s = &cfg->super;
	size_t at = up(sizeof(struct rf_core)), half = (size_t)rf_geo_half_bytes(s);

#define TAKE(field, count, type)                               \
	do {                                                   \
		if (base)                                      \
			(field) = (type *)(void *)(base + at); \
		at += up((size_t)(count) * sizeof(type));      \
	} while (0)
	TAKE(c->peer, s->id.nodes + 1, struct peer);
	TAKE(c->volume, s->volumes, struct volume);
	TAKE(c->op, ops_max(cfg), struct op);
	TAKE(c->queue, rf_core_effects_max(cfg), struct rf_effect);
	TAKE(c->arena, arena_bytes(cfg), uint8_t);
	for (uint32_t i = 0; i < s->volumes; i++) {
		TAKE(c->volume[i].exclusion, s->id.nodes + 1, struct exclusion);
		TAKE(c->volume[i].payload, half, uint8_t);
		TAKE(c->volume[i].half, 2 * half, uint8_t);
	}
#undef TAKE
	return at;
}

size_t rf_core_bytes(const struct rf_core_config *cfg)
{
	struct rf_core unused;

	return carve(cfg, NULL, &unused);
}

size_t rf_core_io_max(const struct rf_core_config *cfg)
{
	const struct rf_super *s = &cfg->super;
	uint64_t most = rf_later(rf_geo_slots_bytes(s), rf_geo_region_bytes(s));

	return (size_t)rf_later(most, 2 * rf_geo_half_bytes(s) * s->id.nodes);
}

/* ---- init ---- */

static void init_volumes(struct rf_core *c)
{
	rf_each_volume (c, v) {
		v->number = (uint32_t)(v - c->volume);
		v->candidate = rf_bit_get(c->cfg.candidate, v->number);
		v->can = c->cfg.can[v->number];
		v->floor = c->cfg.seen[v->number];
		v->behind = 1; /* what was seen before the start, the first look must show */
		v->role = RF_ROLE_JOINING;
		v->look_ns = c->now;
		v->leader_said = UINT32_MAX;
		v->ballot.purpose = OP_BALLOT;
		v->sector.purpose = OP_EPOCH;
		v->history_push.purpose = OP_HISTORY;
		v->ballot.volume = v->sector.volume = v->history_push.volume = v->number;
	}
}

static void init_times(struct rf_core *c)
{
	const struct rf_timing *t = &c->super.timing;

	rf_assert(rf_timing_check(t, 0) == RF_TIMING_OK);
	c->hb_ns = t->heartbeat_ms * RF_MS_NS;
	c->suspect_ns = t->suspect_ms * RF_MS_NS;
	c->lease_ns = t->lease_ms * RF_MS_NS;
	c->grace_ns = t->grace_ms * RF_MS_NS;
	c->hold_ns = t->hold_ms * RF_MS_NS;
	c->isolation_ns = t->isolation_ms * RF_MS_NS;
	c->expiry_ns = rf_timing_expiry_ns(t);
	c->beat_ns = c->now;
}

struct rf_core *rf_core_init(void *memory, const struct rf_core_config *cfg)
{
	struct rf_core *c = memory;
	const struct rf_super *s = &cfg->super;

	rf_assert(s->id.nodes >= 1 && s->id.nodes <= RF_NODES_MAX);
	rf_assert(s->volumes >= 1 && s->volumes <= RF_VOLUMES_MAX);
	rf_assert(s->disk_count == 1 || s->disk_count == 3 || s->disk_count == 5);
	rf_assert(cfg->node >= 1 && cfg->node <= s->id.nodes);
	rf_assert(cfg->incarnation != 0);

	memset(memory, 0, rf_core_bytes(cfg));
	c->cfg = *cfg;
	c->super = *s;
	c->nodes = s->id.nodes;
	c->volumes = s->volumes;
	c->disks = s->disk_count;
	c->me = cfg->node;
	c->now = cfg->now_ns;
	c->unix_ns = cfg->unix_ns;
	c->random = (cfg->seed ^ 0x9e3779b97f4a7c15ull) | 1; /* never 0 */
	c->incarnation = cfg->incarnation;
	c->ops = ops_max(cfg);
	c->count_max = rf_core_effects_max(cfg);
	c->say_max = 48 + 6 * c->volumes + 3 * c->nodes;
	c->arena_max = arena_bytes(cfg);
	carve(cfg, memory, c);
	init_times(c);
	init_volumes(c);
	c->slot.purpose = OP_SLOT;
	c->join.began_ns = c->now;
	if (cfg->life)
		rf_resume_begin(c);
	return c;
}
