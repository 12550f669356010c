/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shares an open quorum area between the threads of the plugin, and maps offsets to records. */
#include "served_area.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

/*
 * A read of several records gives up after this many bad sectors, because each bad sector can
 * take a full device timeout.
 */
#define BAD_SECTORS_MAX 4u

void rf_served_reset_locks(struct rf_served_area *served)
{
	pthread_mutex_init(&served->lock, NULL);
	for (unsigned i = 0; i < RF_DISKS_MAX; i++) {
		pthread_mutex_init(&served->path[i].open_lock, NULL);
		atomic_store(&served->path[i].reading, 0);
	}
}

int rf_served_open(struct rf_served_area *served, const struct rf_config_area *paths,
		   uint64_t new_area, char *err, size_t err_bytes)
{
	const struct rf_area_options options = {
		.flags = RF_AREA_ANY_ACCESS | RF_AREA_PREFER_RECORD, .new_area = new_area};

	rf_served_reset_locks(served);
	return rf_area_open(&served->area, paths, &options, err, err_bytes);
}

/*
 * Tries to open a quorum disk that was missing. The attempt can hang, so it uses a copy of the
 * area and does not hold served->lock.
 */
static void open_missing_path(struct rf_served_area *served, uint32_t path)
{
	const struct rf_area_options options = {.flags = RF_AREA_ANY_ACCESS};
	struct rf_area_disk disk;
	struct rf_area copy;
	enum rf_area_match match;
	char err[256];

	pthread_mutex_lock(&served->lock);
	copy = served->area;
	pthread_mutex_unlock(&served->lock);
	if (rf_area_probe_disk(&copy, path, rf_area_newest_seq(&copy), &options, &disk, err,
			       sizeof(err)))
		return;
	pthread_mutex_lock(&served->lock);
	match = rf_area_add_disk(&served->area, &disk, copy.disks.disk[path]);
	pthread_mutex_unlock(&served->lock);
	if (match != RF_AREA_SAME)
		close(disk.fd);
}

static int get_disk_of_path(struct rf_served_area *served, uint32_t path)
{
	int disk;

	pthread_mutex_lock(&served->lock);
	disk = rf_area_disk_of_path(&served->area, path);
	pthread_mutex_unlock(&served->lock);
	return disk;
}

int rf_served_open_path(struct rf_served_area *served, uint32_t path)
{
	pthread_mutex_lock(&served->path[path].open_lock);
	if (get_disk_of_path(served, path) < 0)
		open_missing_path(served, path);
	pthread_mutex_unlock(&served->path[path].open_lock);
	return get_disk_of_path(served, path);
}

bool rf_served_open_disk(struct rf_served_area *served, uint32_t disk)
{
	if (disk >= served->area.super.disk_count)
		return false;
	/* Check the open disks first, because opening a missing one can take long. */
	for (uint32_t path = 0; path < served->area.disks.disks; path++)
		if (get_disk_of_path(served, path) == (int)disk)
			return true;
	for (uint32_t path = 0; path < served->area.disks.disks; path++)
		if (rf_served_open_path(served, path) == (int)disk)
			return true;
	return false;
}

/*
 * Linux reports an unreadable sector as an "I/O", "critical medium" or "protection" error
 * (blk_errors in block/blk-core.c).
 */
bool rf_served_is_bad_sector(int rc)
{
	return rc == -EIO || rc == -ENODATA || rc == -EILSEQ;
}

int rf_served_read_records(const struct rf_area *a, uint32_t disk, void *buf, size_t bytes,
			   uint64_t offset_bytes)
{
	int rc = rf_area_read(a, disk, buf, bytes, offset_bytes), one;
	unsigned bad = 0;
	size_t at;

	if (!rf_served_is_bad_sector(rc))
		return rc;
	for (at = 0; at < bytes; at += a->super.id.stride_bytes) {
		char *record = (char *)buf + at;

		one = rf_area_read(a, disk, record, a->super.sector_bytes, offset_bytes + at);
		if (one && (!rf_served_is_bad_sector(one) || ++bad > BAD_SECTORS_MAX))
			return one;
		if (one)
			memset(record, 0, a->super.sector_bytes);
		else
			rc = 0;
	}
	return rc;
}

static struct rf_area_place state_record_at(const struct rf_super *super,
					    struct rf_area_place p, uint64_t s, uint64_t first)
{
	uint64_t half = s / super->state_strides;

	p.kind = RF_KIND_STATE;
	p.volume = (uint32_t)(half / 2 / super->id.nodes);
	p.index = (uint32_t)(half / 2 % super->id.nodes) + 1;
	p.part = (uint32_t)(half % 2);
	p.base_bytes = (first + half * super->state_strides) * super->id.stride_bytes;
	p.buffer_bytes = (uint64_t)super->state_strides * super->id.stride_bytes;
	return p;
}

/*
 * Returns the record that contains a byte offset of the quorum area. The calculation must match
 * the layout that is described at the top of format.h.
 */
struct rf_area_place rf_served_record_at(const struct rf_super *super, uint64_t offset_bytes)
{
	uint64_t s = offset_bytes / super->id.stride_bytes, first = s, n = super->id.nodes;
	struct rf_area_place p = {.base_bytes = s * super->id.stride_bytes,
				  .buffer_bytes = super->id.stride_bytes};

	if (s >= super->area_strides)
		return p;
	p.kind = RF_KIND_SUPERBLOCK;
	if (s == 0 || s == super->area_strides - 1)
		return p;
	s -= 1;
	if (s < 2 * n) {
		p.kind = s % 2 ? RF_KIND_MAILBOX : RF_KIND_SLOT;
		p.index = (uint32_t)(s / 2) + 1;
		return p;
	}
	s -= 2 * n;
	if (s < super->volumes) {
		p.kind = RF_KIND_VOLUME;
		p.volume = (uint32_t)s;
		return p;
	}
	s -= super->volumes;
	if (s < super->volumes * (n + 1)) {
		p.volume = (uint32_t)(s / (n + 1));
		p.index = (uint32_t)(s % (n + 1));
		p.kind = p.index ? RF_KIND_BALLOT : RF_KIND_EPOCH;
		return p;
	}
	s -= super->volumes * (n + 1);
	if (s < (uint64_t)super->volumes * super->history) {
		p.kind = RF_KIND_HISTORY;
		p.volume = (uint32_t)(s / super->history);
		p.index = (uint32_t)(s % super->history);
		return p;
	}
	s -= (uint64_t)super->volumes * super->history;
	return state_record_at(super, p, s, first - s);
}
