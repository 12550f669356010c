/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Makes a new cluster look old. Counters and clocks start just below the limits of 32-bit
 * values, millisecond counts, signed numbers or doubles, and pass those limits within the first
 * day.
 */
#include <string.h>

#include "daemon/storage/scrub.h"
#include "daemon_sim.h"

#define OLD (UINT32_MAX - 5u)
#define HEARTBEATS 5000u

static void write_to_all_disks(uint64_t offset, const void *record)
{
	for (uint32_t d = 0; d < test_env->super.disk_count; d++)
		memcpy(disk_cell(test_env, d, offset), record, RF_RECORD_BYTES);
}

static void age_node(uint32_t node)
{
	const struct rf_super *s = &test_env->super;
	const struct rf_slot slot = {.state = RF_SLOT_FREE,
				     .seq = OLD - HEARTBEATS,
				     .generation = OLD,
				     .order_seq = OLD};
	const struct rf_mailbox mail = {.order = RF_ORDER_NONE, .seq = OLD};
	uint8_t r[RF_RECORD_BYTES];

	rf_slot_encode(r, &s->id, node, &slot);
	write_to_all_disks(rf_geo_slot(s, node), r);
	rf_mailbox_encode(r, &s->id, node, &mail);
	write_to_all_disks(rf_geo_mailbox(s, node), r);
}

/* Writes records that show a high epoch, which node 1 owned and released. */
static void age_volume(uint32_t volume)
{
	const struct rf_super *s = &test_env->super;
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
	struct owner *o = oracle_owner(test_env, volume, OLD);
	uint8_t r[RF_RECORD_BYTES];

	rf_epoch_encode(r, &s->id, volume, &epoch);
	write_to_all_disks(rf_geo_region(s, volume), r);
	rf_ballot_encode(r, &s->id, volume, 1, &ballot);
	write_to_all_disks(rf_geo_ballot(s, volume, 1), r);
	rf_state_encode(r, &s->id, volume, 1, 0, &state);
	write_to_all_disks(rf_geo_state(s, volume, 1, 0), r);
	o->node = 1;
	o->incarnation = 1;
	o->loaded = true;
	o->loaded_version = OLD;
}

void age_records(void)
{
	for (uint32_t n = 1; n <= test_env->super.id.nodes; n++)
		age_node(n);
	for (uint32_t v = 0; v < test_env->super.volumes; v++)
		age_volume(v);
}

/*
 * Sets the uptimes to just below 2^32 ms, 2^31 ms and 2^53 ns, the limit of a double's
 * precision.
 */
void age_clocks(void)
{
	const uint64_t ends[MACHINES] = {RF_MS_NS << 32, RF_MS_NS << 31, 1ull << 53};

	for (uint32_t i = 0; i < MACHINES; i++)
		test_env->host[i].base_clock_ns = ends[i] - (5 + i) * HOUR_NS;
	/* The last host's wall clock starts just below 2^31 seconds. */
	machines[MACHINES - 1].wall_ns =
		(int64_t)((SECOND_NS << 31) - UNIX_START_NS - 11 * HOUR_NS);
}

/* Sets the accessible counters of a starting daemon to just below their overflow. */
void age_daemon_counters(struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		d->volume_state[i].sequence = OLD;
	for (uint32_t i = 0; i < d->areas; i++) {
		d->area_state[i]->state_reader->read_id = OLD;
		d->area_state[i]->scrub->read_id = d->area_state[i]->scrub->recheck = OLD;
	}
}
