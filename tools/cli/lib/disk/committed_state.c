/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the newest committed state of a volume among the state records of all nodes on all
 * quorum disks.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "committed_state.h"

static int find_volume_number(const struct disk_set *set, const char *volume, uint32_t *number)
{
	struct rf_volume_desc d;
	const int rc = disk_set_look_up_volume(set, volume, &d, number);

	if (rc == -ENODATA)
		return fail(RF_EXIT_BAD_DATA,
			    "%s: The volume was not found, but the record with the name of "
			    "volume %u is unreadable. Run `ringfence verify` for details.",
			    volume, *number);
	if (rc)
		return fail(RF_EXIT_NO_SUCH,
			    "%s: The quorum area has no volume of this name. Run `ringfence "
			    "dump --record superblock DEVICE` to list the volumes.",
			    volume);
	return 0;
}

/* Reads a state record, and the rest of its half unless it is unused. Returns 0 or an error. */
static int read_state_half(const struct disk *d, const struct rf_super *s,
			   const struct record *r, void *half)
{
	struct rf_state state;
	const int rc = disk_read_record(d, r, half);

	if (rc || (!record_decode(half, s, r, &state, sizeof(state)) && !state.epoch))
		return rc;
	return disk_read(d, half, r->capacity_bytes, d->base_bytes + r->offset_bytes);
}

bool committed_state_scan(struct rf_newest_state *newest, const struct disk_set *set,
			  uint32_t number, const uint8_t *nodes)
{
	const struct rf_super *s = &set->area.super;
	void *half = disk_alloc_buffer(rf_geo_half_bytes(s));
	bool is_complete = true;

	check_alloc(rf_newest_state_alloc(newest, s));
	for (uint32_t i = 0; i < 2 * s->id.nodes; i++) {
		uint32_t node = i / 2 + 1, which = i % 2, readable = 0;
		const struct record r = record_locate(s, RF_KIND_STATE, number, node, which);

		if (nodes && !rf_bit_get(nodes, node - 1))
			continue;
		for (const struct disk *d = set->disk; d < set->disk + set->count; d++) {
			if (d->role != DISK_MEMBER || read_state_half(d, s, &r, half))
				continue;
			readable |= disk_member_bit(d);
			rf_newest_state_scan_half(newest, s, number, node, which, half);
		}
		is_complete &= rf_store_is_majority(&set->area.store, readable);
	}
	free(half);
	return is_complete;
}

/* A commit completes on a majority, so fewer disks may all have missed the newest state. */
static int read_state_records(struct committed_state *k, const struct disk_set *set,
			      uint32_t number)
{
	if (committed_state_scan(&k->newest, set, number, NULL))
		return 0;
	return fail(RF_EXIT_IO,
		    "%s: Failed to read the committed state from a majority of the quorum "
		    "disks, so a newer state may exist. Specify all disks with --device, and "
		    "check them with `ringfence verify`. `ringfence dump --record state` shows "
		    "the copy on one disk.",
		    set->disk[0].path);
}

static int load_committed_state(struct committed_state *k, const struct disk_set *set,
				const char *volume)
{
	uint32_t number;
	int rc = find_volume_number(set, volume, &number);

	if (rc)
		return rc;
	rc = read_state_records(k, set, number);
	if (rc)
		return rc;
	rc = rf_blob_decode(&k->blob, k->newest.payload, k->newest.bytes);
	if (rc == -EPROTONOSUPPORT)
		return fail(RF_EXIT_BAD_DATA,
			    "%s: The committed state was written by a newer version of "
			    "ringfence. Use that version to read it.",
			    volume);
	return rc ? fail(RF_EXIT_BAD_DATA,
			 "%s: The committed state has an invalid format. Run `ringfence dump "
			 "--record state DEVICE` to inspect its records.",
			 volume)
		  : 0;
}

int committed_state_read(struct committed_state *k, const struct opt_list *devices,
			 const char *volume)
{
	struct disk_set set;
	int rc;

	memset(k, 0, sizeof(*k));
	if (devices->count > RF_DISKS_MAX)
		return fail(RF_EXIT_BAD_VALUE,
			    "--device: Too many devices. A quorum area has at most %u disks.",
			    RF_DISKS_MAX);
	rc = disk_set_open_available(&set, (int)devices->count, (char **)devices->item);
	if (!rc)
		rc = load_committed_state(k, &set, volume);
	disk_set_close(&set);
	return rc;
}

void committed_state_free(struct committed_state *k)
{
	free(k->newest.payload);
}

uint64_t committed_state_epoch(const char *volume, uint64_t option)
{
	const char *own_volume = getenv("RINGFENCE_VOLUME"), *epoch = getenv("RINGFENCE_EPOCH");

	if (option || !own_volume || !epoch || strcmp(own_volume, volume))
		return option;
	return strtoull(epoch, NULL, 10);
}
