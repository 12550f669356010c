/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Computes the memory layout of a core and initializes its state. */
#include <string.h>

#include "daemon/lib/format/signature.h"
#include "state.h"

static uint32_t count_ops(const struct rf_core_config *cfg)
{
	const struct rf_super *s = &cfg->super;

	/*
	 * Reserve enough I/O operations for the worst case. Each quorum disk needs:
	 * - 5 for this node: write its slot, and read its slot, the head of the area, and all
	 *   slots for a join and for a renewal.
	 * - 1 per node, to read that node's slot.
	 * - 12 per volume: four kinds of claim region read (ordinary, whole and partial
	 *   renewal, after an election), slot read after an election, ballot write, two kinds
	 *   of ballot read, epoch sector write, history write, state read and state write.
	 */
	return s->disk_count * (5 + s->id.nodes + 12 * s->volumes +
				(rf_super_is_pool(s) ? 2 * RF_CORE_LOCK_IO_MAX + 1 : 0));
}

static size_t get_arena_bytes(const struct rf_core_config *cfg)
{
	return 5 * RF_MESSAGE_BYTES + 48 * (size_t)cfg->super.volumes + RF_MESSAGE_BYTES;
}

uint32_t rf_core_effects_max(const struct rf_core_config *cfg)
{
	const struct rf_super *s = &cfg->super;
	/* Each lock request can have two replies, and lock queries can fill the arena. */
	const size_t lock_effects = 2 * RF_CORE_LOCK_REQUESTS +
				    get_arena_bytes(cfg) / sizeof(struct rf_wire_lock_query);

	return count_ops(cfg) + 512 + 24 * s->volumes + 4 * s->id.nodes +
	       (rf_super_is_pool(s) ? (uint32_t)lock_effects : 0);
}

/*
 * struct rf_core and its arrays (peers, volumes, disk operations and buffers) share one memory
 * block. This struct holds the byte offset of each array in that block.
 */
struct layout {
	size_t peers, volumes, ops, queue, arena, first_volume;
	size_t lock_buckets, lock_requests, lock_views;
	/*
	 * Each volume has a block of `volume_bytes` bytes. These offsets are relative to that
	 * block.
	 */
	size_t exclusions, declarations, payload, annex, halves, volume_bytes;
	/* Total size in bytes of the memory block for struct rf_core and all its arrays. */
	size_t bytes;
};

/* Return the offset `*end`, and advance `*end` by `bytes`, rounded up to a cache line. */
static size_t reserve_bytes(size_t *end, size_t bytes)
{
	size_t offset = *end;

	*end += (bytes + 63) & ~(size_t)63;
	return offset;
}

static struct layout plan_layout(const struct rf_core_config *cfg)
{
	const struct rf_super *s = &cfg->super;
	size_t nodes = s->id.nodes + 1, half = (size_t)rf_geo_half_bytes(s);
	struct layout l = {0};

	l.exclusions = reserve_bytes(&l.volume_bytes, nodes * sizeof(struct node_exclusion));
	l.declarations = reserve_bytes(&l.volume_bytes, nodes * sizeof(struct declaration));
	l.payload = reserve_bytes(&l.volume_bytes, half);
	l.annex = reserve_bytes(&l.volume_bytes, rf_annex_capacity(s));
	l.halves = reserve_bytes(&l.volume_bytes, 2 * half);

	reserve_bytes(&l.bytes, sizeof(struct rf_core));
	l.peers = reserve_bytes(&l.bytes, nodes * sizeof(struct peer));
	l.volumes = reserve_bytes(&l.bytes, s->volumes * sizeof(struct volume));
	l.ops = reserve_bytes(&l.bytes, count_ops(cfg) * sizeof(struct disk_op));
	l.queue = reserve_bytes(&l.bytes, rf_core_effects_max(cfg) * sizeof(struct rf_effect));
	l.arena = reserve_bytes(&l.bytes, get_arena_bytes(cfg));
	if (rf_super_is_pool(s)) {
		l.lock_buckets =
			reserve_bytes(&l.bytes, s->lock_buckets * sizeof(struct lock_bucket));
		l.lock_requests = reserve_bytes(&l.bytes, RF_CORE_LOCK_REQUESTS *
								  sizeof(struct lock_request));
		l.lock_views = reserve_bytes(&l.bytes, RF_CORE_LOCK_REQUESTS * nodes *
							       sizeof(struct lock_view));
	}
	l.first_volume = reserve_bytes(&l.bytes, s->volumes * l.volume_bytes);
	return l;
}

size_t rf_core_bytes(const struct rf_core_config *cfg)
{
	return plan_layout(cfg).bytes;
}

size_t rf_core_io_max(const struct rf_core_config *cfg)
{
	const struct rf_super *s = &cfg->super;
	uint64_t largest = rf_max_u64(rf_geo_slots_bytes(s), rf_geo_region_bytes(s));

	largest = rf_max_u64(largest, RF_HEAD_STRIDES * s->id.stride_bytes);
	return (size_t)rf_max_u64(largest, 2 * rf_geo_half_bytes(s) * s->id.nodes);
}

static void init_core_volumes(struct rf_core *c, uint8_t *base, const struct layout *l)
{
	uint8_t *block = base + l->first_volume;

	c->volume = (void *)(base + l->volumes);
	rf_each_volume (c, v) {
		v->number = (uint32_t)(v - c->volume);
		v->is_candidate = rf_bit_get(c->cfg.candidate, v->number);
		v->is_own_lease =
			rf_super_is_pool(&c->super) && v->number == rf_host_lease_of(c->me);
		v->is_foreign_lease = rf_super_is_pool(&c->super) && !v->is_own_lease;
		rf_leadership_init(v);
		rf_claim_init(c, v);
		rf_detector_init(v);
		rf_declaration_init(c, v, (void *)(block + l->declarations));
		rf_exclusion_init(v, (void *)(block + l->exclusions));
		rf_commit_init(v, block + l->payload, block + l->annex, block + l->halves);
		block += l->volume_bytes;
	}
	rf_assert(block == base + l->bytes);
}

static void init_timeouts(struct rf_core *c)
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
}

struct rf_core *rf_core_init(void *memory, const struct rf_core_config *cfg)
{
	struct rf_core *c = memory;
	uint8_t *base = memory;
	struct layout l;
	const struct rf_super *s = &cfg->super;

	rf_assert(s->id.nodes >= 1 && s->id.nodes <= RF_NODES_MAX);
	rf_assert(s->volumes >= 1 && s->volumes <= RF_VOLUMES_MAX);
	rf_assert(s->disk_count == 1 || s->disk_count == 3 || s->disk_count == 5);
	rf_assert(cfg->node >= 1 && cfg->node <= s->id.nodes);
	rf_assert(cfg->incarnation != 0);

	l = plan_layout(cfg);
	memset(memory, 0, l.bytes);
	c->cfg = *cfg;
	c->super = *s;
	c->nodes = s->id.nodes;
	c->volumes = s->volumes;
	c->disks = s->disk_count;
	c->me = cfg->node;
	c->incarnation = cfg->incarnation;
	init_timeouts(c);
	rf_step_init(c, (void *)(base + l.queue), base + l.arena, get_arena_bytes(cfg));
	init_core_volumes(c, base, &l);
	rf_op_init(c, (void *)(base + l.ops), count_ops(cfg));
	rf_peers_init(c, (void *)(base + l.peers));
	if (rf_super_is_pool(s)) {
		rf_lock_table_init(c, (void *)(base + l.lock_buckets));
		rf_locks_init(c, (void *)(base + l.lock_requests),
			      (void *)(base + l.lock_views));
	}
	rf_admin_init(c);
	rf_rivals_init(c);
	rf_heartbeat_start(c);
	rf_join_init(c);
	if (cfg->checkpoint)
		rf_resume_begin(c);
	return c;
}
