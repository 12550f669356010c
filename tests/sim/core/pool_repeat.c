/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Applies old writes of lock records a second time, as a retry on another path can do. */
#include <string.h>

#include "pool.h"

void pool_note_write(struct sim *w, struct host *h, uint32_t disk, const uint8_t *cell,
		     uint64_t submitted_at)
{
	const struct rf_disk_header *header = (const void *)cell;
	struct old_write *old;

	if (!w->pool || header->kind != RF_KIND_LOCKS)
		return;
	old = &pool_host(h)->old_write[pool_host(h)->writes++ % OLD_WRITES];
	old->disk = disk;
	old->bucket = header->volume;
	old->submitted_at = submitted_at;
	old->landed_at = w->now;
	memcpy(old->data, cell, sizeof(old->data));
	pool_host(h)->repeated[old->bucket] &= (uint8_t)~(1u << disk);
}

static const struct old_write *get_old_write(const struct pool_host *p, uint32_t age)
{
	return &p->old_write[(p->writes - 1 - age) % OLD_WRITES];
}

/* Returns true if the path failure that interrupts `first` also interrupts `other`. */
static bool is_interrupted(const struct old_write *first, const struct old_write *other)
{
	return other == first ||
	       (other->disk == first->disk && other->submitted_at < first->landed_at);
}

bool pool_repeat_write(struct sim *w, struct host *h, uint32_t age)
{
	struct pool_host *p = pool_host(h);
	const struct old_write *first = get_old_write(p, age);

	if (age >= p->writes || age >= OLD_WRITES)
		return false;
	for (uint32_t i = 0; i <= age; i++) {
		const struct old_write *old = get_old_write(p, i);
		const uint32_t partner = rf_lock_partner(&w->super, old->bucket);

		if (is_interrupted(first, old) &&
		    (partner == old->bucket || p->repeated[partner] & 1u << old->disk))
			return false;
	}
	for (uint32_t i = 0; i <= age; i++) {
		const struct old_write *old = get_old_write(p, i);

		if (!is_interrupted(first, old))
			continue;
		trace(w, "a write of n%u to bucket %u on disk %u is repeated", h->id,
		      old->bucket, old->disk);
		p->repeated[old->bucket] |= (uint8_t)(1u << old->disk);
		memcpy(disk_cell(w, old->disk, rf_geo_locks(&w->super, old->bucket, h->id)),
		       old->data, sizeof(old->data));
	}
	return true;
}
