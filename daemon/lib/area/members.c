/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides which of several devices are the current quorum disks of one area. */
#include "members.h"

#include <unistd.h>

/* Return the superblock that most quorum disks match. Each disk index counts once. */
static const struct rf_super *pick_reference(const struct rf_area_candidate *list,
					     unsigned count)
{
	const struct rf_super *best = NULL;
	int most = 0;

	for (const struct rf_area_candidate *c = list; c < list + count; c++) {
		uint32_t disks = 0;

		for (const struct rf_area_candidate *k = list; k < list + count; k++)
			if (rf_area_compare(&c->disk.super, &k->disk.super) == RF_AREA_SAME)
				disks |= 1u << k->disk.super.disk_index;
		if (__builtin_popcount(disks) > most) {
			most = __builtin_popcount(disks);
			best = &c->disk.super;
		}
	}
	return best;
}

/*
 * Detect a quorum disk that `ringfence repair --replace` has replaced. The command raises the
 * superblock sequence number on every disk except the replaced one, first in the backup
 * superblocks and then in the primaries. A disk was therefore replaced if both of its
 * superblocks still have an old number. Such a disk must not count toward a majority, because
 * other nodes count its replacement.
 */
bool rf_area_disk_is_replaced(const struct rf_area_disk *disk, uint64_t newest_seq)
{
	const uint64_t at = disk->offset + rf_geo_backup_super(&disk->super);
	uint8_t record[RF_RECORD_BYTES];
	struct rf_blockdev dev;
	struct rf_super backup;

	if (disk->super.seq >= newest_seq)
		return false;
	return rf_blockdev_init(&dev, disk->fd) != 0 ||
	       rf_blockdev_read(&dev, record, sizeof(record), at) != RF_RECORD_BYTES ||
	       rf_super_decode(record, &backup) != RF_RECORD_OK ||
	       !rf_uuid_equal(backup.id.area, disk->super.id.area) || backup.seq < newest_seq;
}

static enum disk_role offer_candidate(struct rf_area *area, const struct rf_super *reference,
				      const struct rf_area_candidate *c)
{
	static const enum disk_role roles[] = {[RF_AREA_SAME] = DISK_MEMBER,
					       [RF_AREA_OTHER] = DISK_FOREIGN,
					       [RF_AREA_DIFFERENT] = DISK_DIFFERENT,
					       [RF_AREA_DUPLICATE] = DISK_DUPLICATE};
	const enum rf_area_match match = rf_area_compare(reference, &c->disk.super);

	if (c->disk.fd < 0)
		return DISK_UNUSED;
	return roles[match == RF_AREA_SAME ? rf_area_add_disk(area, &c->disk, c->name) : match];
}

static void drop_replaced_disks(struct rf_area *area, struct rf_area_candidate *list,
				unsigned count)
{
	const uint64_t newest = rf_area_newest_seq(area);

	for (struct rf_area_candidate *c = list; c < list + count; c++) {
		if (c->role != DISK_MEMBER || !rf_area_disk_is_replaced(&c->disk, newest))
			continue;
		c->role = DISK_REPLACED;
		rf_area_close_disk(area, c->disk.super.disk_index);
		area->path[c->disk.super.disk_index] = RF_AREA_NO_PATH;
	}
}

void rf_area_assemble(struct rf_area *area, struct rf_area_candidate *list, unsigned count)
{
	const struct rf_super *reference = pick_reference(list, count);
	const char *member[RF_DISKS_MAX] = {NULL};

	for (struct rf_area_candidate *c = list; c < list + count; c++) {
		c->role = offer_candidate(area, reference, c);
		if (c->role == DISK_MEMBER)
			member[c->disk.super.disk_index] = c->name;
		else if (c->disk.fd >= 0)
			close(c->disk.fd);
	}
	/* A second device with a member's index is a duplicate, even if its settings differ. */
	for (struct rf_area_candidate *c = list; c < list + count; c++) {
		const bool is_rival = c->role == DISK_DUPLICATE || c->role == DISK_DIFFERENT;

		c->duplicate_of = is_rival ? member[c->disk.super.disk_index] : NULL;
		if (c->duplicate_of)
			c->role = DISK_DUPLICATE;
	}
	drop_replaced_disks(area, list, count);
}
