/* SPDX-License-Identifier: GPL-2.0-or-later */
/* All that `change` writes but the notice. */
#include "change.h"
#include "daemon/lib/sys/clock.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* ---- the successor: made in memory, then written to each disk ---- */

struct image {
	struct rf_store store;
	uint8_t *bytes;
};

static bool image_write(struct rf_store *s, uint32_t disk, uint64_t at, const void *buf,
			size_t bytes)
{
	if (!disk)
		memcpy(((struct image *)s)->bytes + at, buf, bytes);
	return true;
}

static int put(struct change *c, const struct disk *d, const void *from, size_t bytes,
	       uint64_t at)
{
	int rc = notice_keep(c);
	void *back;

	if (rc)
		return rc;
	back = disk_buffer(bytes);
	rc = disk_write(d, from, bytes, at);
	rc = rc ? rc : disk_read(d, back, bytes, at);
	if (rc)
		rc = disk_failed(d, rc, "writing the new area at byte %" PRIu64, at);
	else if (memcmp(back, from, bytes))
		rc = fail(RF_EXIT_IO,
			  "%s: byte %" PRIu64
			  " on reads back as something else: is another host writing?",
			  d->path, at);
	free(back);
	return rc;
}

/* From its end, so that the superblock comes last. */
static int write_disk(struct change *c, unsigned i, uint8_t *image)
{
	struct disk *d = &c->plan.disk[i];
	struct rf_super s = c->plan.super;
	int rc = disk_writable(d, false);

	s.disk_index = (uint8_t)i;
	s.place = c->place[i];
	s.area_offset_bytes = c->plan.offset_bytes[i];
	memcpy(s.device_id, d->device_id, sizeof(s.device_id));
	rf_super_encode(image, &s, 0);
	rf_super_encode(image + rf_geo_copy(&s), &s, 1);
	for (uint64_t end = change_bytes(&s); end && !rc;) {
		size_t bytes = end < DISK_READ_MAX ? (size_t)end : DISK_READ_MAX;

		end -= bytes;
		rc = put(c, d, image + end, bytes, s.area_offset_bytes + end);
	}
	if (!rc && !rf_area_add_device(&c->route.to, d->fd, d->path, &s, s.area_offset_bytes))
		return fail(RF_EXIT_AGAIN, "%s: %m", d->path);
	return rc;
}

/* One device under two names would count twice. */
static int distinct(const struct rf_area *to)
{
	struct rf_super s;
	uint64_t base;

	rf_each_disk (&to->store, to->present, d)
		if (!rf_locate_confirm_area(to->fd[d], &to->where, &s, &base) ||
		    s.disk_index != d)
			return fail(RF_EXIT_BAD_VALUE,
				    "%s is the same device as another of the new disks",
				    to->where.path[d]);
	return 0;
}

int successor_write(struct change *c)
{
	struct image image = {{c->plan.super, NULL, image_write},
			      disk_buffer(change_bytes(&c->plan.super))};
	const char *why = rf_legacy_copy(&c->route.from.store, &image.store);
	int rc = why ? fail(RF_EXIT_BAD_DATA, "%s", why) : 0;

	for (uint32_t v = 0; v < c->plan.super.volumes; v++)
		rf_store_put(&image.store, 1, (struct rf_place){RF_KIND_VOLUME, v, 0, 0},
			     &c->is[v]);
	for (unsigned i = 0; i < c->plan.disks && !rc; i++)
		rc = write_disk(c, i, image.bytes);
	free(image.bytes);
	return rc ? rc : distinct(&c->route.to);
}

/* ---- superblocks ---- */

/* What else the stride holds stays: a notice. */
static bool mark_one(struct rf_area *site, uint32_t disk, uint32_t part, bool moved)
{
	uint64_t at = part ? site->where.copy_bytes : 0, base;
	void *buf = disk_buffer(RF_STRIDE_MIN);
	struct rf_super s;
	bool good = rf_locate_confirm_area(site->fd[disk], &site->where, &s, &base) &&
		    site->store.read(&site->store, disk, at, buf, RF_STRIDE_MIN);

	if (good) {
		s.incompat =
			(s.incompat & ~RF_INCOMPAT_MOVED) | (moved ? RF_INCOMPAT_MOVED : 0);
		rf_super_encode(buf, &s, part);
		good = site->store.write(&site->store, disk, at, buf, RF_STRIDE_MIN);
	}
	free(buf);
	return good;
}

int successor_mark(struct change *c, bool moved)
{
	struct rf_area *from = &c->route.from;
	uint32_t good = 0;
	int rc = notice_keep(c);

	if (rc)
		return rc;
	rf_each_disk (&from->store, from->present, d)
		good |= (uint32_t)(mark_one(from, d, 1, moved) && mark_one(from, d, 0, moved))
			<< d;
	return rf_store_most(&from->store, good)
		       ? 0
		       : fail(RF_EXIT_IO,
			      "the superblocks cannot be written on most quorum disks");
}

void successor_erase(struct rf_area *site, bool keep_anchor)
{
	const uint64_t at[] = {site->where.copy_bytes, 0};
	void *zeros = disk_buffer(RF_STRIDE_MIN);

	rf_each_disk (&site->store, site->present, d)
		for (unsigned i = 0; i < 2; i++)
			if (!keep_anchor ||
			    site->where.offset_bytes[d] + at[i] != notice_anchor(site, d))
				site->store.write(&site->store, d, at[i], zeros, RF_STRIDE_MIN);
	free(zeros);
}

/* ---- in the place of the nodes, when none runs ---- */

/* Each copy keeps what it says. One that is unreadable stays so. */
static void seal_ballot(struct rf_area *from, const struct record *r, const uint8_t *successor,
			void *buf)
{
	struct rf_store *s = &from->store;

	rf_each_disk (s, from->present, d) {
		if (!s->read(s, d, r->offset_bytes, buf, r->room_bytes) ||
		    record_verdict(buf, &s->super, r) != RF_RECORD_OK)
			continue;
		rf_ballot_seal(buf, successor);
		s->write(s, d, r->offset_bytes, buf, r->room_bytes);
	}
}

static bool copy_is_current(struct rf_route *r, uint32_t sealed, uint32_t volume)
{
	struct rf_legacy was, is;
	bool read = rf_legacy_volume(&r->from.store, sealed, r->notice.to.area, volume, &was);

	read &= rf_legacy_volume(&r->to.store, RF_ALL_DISKS, r->notice.to.area, volume, &is);
	free(was.state.payload);
	free(is.state.payload);
	return read && was.epoch == is.epoch && was.state.epoch == is.state.epoch &&
	       was.state.version == is.state.version;
}

int successor_found(struct change *c)
{
	const struct rf_place first = {RF_KIND_SLOT, 0, 1, 0};
	const struct rf_super *s = change_old(c);
	struct rf_route *r = &c->route;
	void *buf = disk_buffer(s->id.stride_bytes);
	bool current = r->to.present;
	uint32_t sealed;
	union rf_twin t;

	if (r->progress == RF_PROGRESS_COPY) {
		for (uint64_t i = 0; i < record_count(s); i++) {
			struct record record = record_at(s, i);

			if (record.kind == RF_KIND_BALLOT)
				seal_ballot(&r->from, &record, r->notice.to.area, buf);
		}
		sealed = rf_legacy_sealed(&r->from.store, r->notice.to.area);
		for (uint32_t v = 0; v < s->volumes && current; v++)
			current = copy_is_current(r, sealed, v);
	}
	free(buf);
	if (!current || !rf_store_most(&r->to.store, rf_store_get(&r->to.store, first, &t)))
		return fail(RF_EXIT_AGAIN,
			    "the new area lacks something of the old one, or cannot be read: "
			    "the first daemon that starts finishes the change");
	t.slot.change |= RF_CHANGE_SETTLED;
	t.slot.seq++;
	if (!rf_store_most(&r->to.store, rf_store_put(&r->to.store, RF_ALL_DISKS, first, &t)))
		return fail(RF_EXIT_IO, "the new quorum disks cannot be written: when they "
					"work again, `ringfence change --finish --offline`");
	r->progress = RF_PROGRESS_SETTLED;
	return 0;
}

static void note_ballots(struct rf_store *s, uint32_t volume, struct rf_ballot *most,
			 uint64_t *seq)
{
	void *buf = disk_buffer(s->super.id.stride_bytes);
	struct rf_ballot b;

	for (uint32_t n = 1; n <= s->super.id.nodes; n++)
		for (uint32_t d = 0; d < s->super.disk_count; d++) {
			if (!s->read(s, d, rf_geo_ballot(&s->super, volume, n), buf,
				     s->super.id.stride_bytes) ||
			    (!rf_ballot_sealed(buf, &s->super.id, volume, n, &b) &&
			     rf_ballot_decode(buf, &s->super.id, volume, n, &b) !=
				     RF_RECORD_OK))
				continue;
			seq[n] = b.seq > seq[n] ? b.seq : seq[n];
			if (b.instance > most->instance)
				*most = b;
		}
	free(buf);
}

/* Epochs may have been handed out on the disks that are lost: as with rule PROMISE_LOST. */
int successor_unseal(struct change *c)
{
	struct rf_store *s = &c->route.from.store;

	for (uint32_t v = 0; v < s->super.volumes; v++) {
		uint64_t seq[RF_NODES_MAX + 1] = {0}, epoch;
		struct rf_ballot b = {0};

		note_ballots(s, v, &b, seq);
		epoch = rf_epoch_beyond(b.instance, rf_unix_ns());
		for (uint32_t n = 1; n <= s->super.id.nodes; n++) {
			b = rf_legacy_ballot(epoch, n, seq[n] + 1);
			if (rf_store_put(s, RF_ALL_DISKS,
					 (struct rf_place){RF_KIND_BALLOT, v, n, 0},
					 &b) != (1u << s->super.disk_count) - 1)
				return fail(RF_EXIT_IO,
					    "a seal on any old quorum disk would spread again: "
					    "all of them must take writes");
		}
	}
	return 0;
}
