/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An old cluster: what counts in it stands shortly before the end of 32 bits, or where
 * milliseconds, signed numbers or doubles end, and passes it within the first day.
 */
#include <string.h>

#include "daemon/storage/scrub.h"
#include "days.h"

#define OLD (UINT32_MAX - 5u)
#define BEATS 5000u

static void put(uint64_t offset, const void *record)
{
	for (uint32_t d = 0; d < world->super.disk_count; d++)
		memcpy(disk_cell(world, d, offset), record, RF_RECORD_BYTES);
}

static void age_node(uint32_t node)
{
	const struct rf_super *s = &world->super;
	const struct rf_slot slot = {
		.state = RF_SLOT_FREE, .seq = OLD - BEATS, .generation = OLD, .order_seq = OLD};
	const struct rf_mailbox mail = {.order = RF_ORDER_NONE, .seq = OLD};
	uint8_t r[RF_RECORD_BYTES];

	rf_slot_encode(r, &s->id, node, &slot);
	put(rf_geo_slot(s, node), r);
	rf_mailbox_encode(r, &s->id, node, &mail);
	put(rf_geo_mailbox(s, node), r);
}

/* Node 1 led it last, and let it go. */
static void age_volume(uint32_t volume)
{
	const struct rf_super *s = &world->super;
	const struct rf_epoch epoch = {.seq = OLD,
				       .epoch = OLD,
				       .incarnation = 1,
				       .owner = 1,
				       .state = RF_EPOCH_RELEASED};
	const struct rf_ballot ballot = {.seq = OLD,
					 .instance = OLD,
					 .mbal = 257,
					 .bal = 257,
					 .value_incarnation = 1,
					 .value_node = 1};
	const struct rf_state state = {.seq = OLD, .epoch = OLD, .version = OLD};
	struct owner *o = oracle_owner(world, volume, OLD);
	uint8_t r[RF_RECORD_BYTES];

	rf_epoch_encode(r, &s->id, volume, &epoch);
	put(rf_geo_region(s, volume), r);
	rf_ballot_encode(r, &s->id, volume, 1, &ballot);
	put(rf_geo_ballot(s, volume, 1), r);
	rf_state_encode(r, &s->id, volume, 1, 0, &state);
	put(rf_geo_state(s, volume, 1, 0), r);
	o->node = 1;
	o->incarnation = 1;
	o->loaded = true;
	o->loaded_version = OLD;
}

void age_records(void)
{
	for (uint32_t n = 1; n <= world->super.id.nodes; n++)
		age_node(n);
	for (uint32_t v = 0; v < world->super.volumes; v++)
		age_volume(v);
}

/* Uptimes: 2^32 and 2^31 milliseconds, and the last nanosecond that a double has. */
void age_clocks(void)
{
	const uint64_t ends[MACHINES] = {RF_MS_NS << 32, RF_MS_NS << 31, 1ull << 53};

	for (uint32_t i = 0; i < MACHINES; i++)
		world->host[i].shown = ends[i] - (5 + i) * HOUR_NS;
	/* the last host's wall clock: 2^31 seconds */
	machines[MACHINES - 1].wall_ns =
		(int64_t)((SECOND_NS << 31) - UNIX_START_NS - 11 * HOUR_NS);
}

/* What every life begins with: those counters of the daemon that can be reached. */
void age_life(struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		d->managed[i].sequence = OLD;
	for (uint32_t i = 0; i < d->members; i++) {
		d->member[i]->look->turn = OLD;
		d->member[i]->scrub->turn = d->member[i]->scrub->recheck = OLD;
	}
}
