/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Performs the disk writes of `ringfence change`. Writes the new quorum area in chunks. Marks
 * the old area as moved, freezes it to block further claims, and erases it.
 */
#include "daemon/lib/format/signature.h"
#include "change.h"
#include "daemon/lib/sys/clock.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

/* A run of whole records of the new area, which all disks receive before the next run. */
struct area_chunk {
	uint64_t first; /* The number of the first record. */
	uint64_t at;    /* The offset from the start of the area. */
	size_t bytes;
	uint8_t *data, *readback;
};

/* Replaces `chunk` with the records that precede it. The superblocks stay blank. */
static void encode_previous_chunk(struct change *c, struct rf_area_copy *copy,
				  struct area_chunk *chunk)
{
	const struct rf_super *s = &c->plan.super;
	const uint64_t end = chunk->at, end_record = chunk->first;

	while (chunk->first &&
	       end - record_at(s, chunk->first - 1).offset_bytes <= DISK_READ_MAX)
		chunk->first--;
	chunk->at = record_at(s, chunk->first).offset_bytes;
	chunk->bytes = (size_t)(end - chunk->at);
	memset(chunk->data, 0, chunk->bytes);
	for (uint64_t n = end_record; n-- > chunk->first;) {
		const struct record r = record_at(s, n);
		uint8_t *raw = chunk->data + (r.offset_bytes - chunk->at);

		if (r.kind == RF_KIND_VOLUME)
			rf_volume_encode(raw, &s->id, r.volume, &c->new_volumes[r.volume]);
		else
			rf_area_copy_encode(copy, &r, raw);
	}
}

static struct rf_super make_new_superblock(const struct change *c, unsigned i)
{
	struct rf_super s = c->plan.super;

	s.disk_index = (uint8_t)i;
	s.place = c->place[i];
	s.area_offset_bytes = c->plan.offset_bytes[i];
	memcpy(s.device_id, c->plan.disk[i].device_id, sizeof(s.device_id));
	return s;
}

static void encode_chunk_superblocks(struct area_chunk *chunk, const struct rf_super *s)
{
	const uint64_t backup = rf_geo_backup_super(s);

	if (backup < chunk->at + chunk->bytes)
		rf_super_encode(chunk->data + (backup - chunk->at), s, 1);
	if (chunk->at)
		return;
	memset(chunk->data, 0, s->id.stride_bytes);
	rf_super_encode(chunk->data, s, 0);
	if (!s->area_offset_bytes)
		rf_guard_add(chunk->data);
}

/* Writes a chunk to one disk and reads it back. The last chunk adds the disk to the new area.
 */
static int write_chunk_to_disk(struct change *c, unsigned i, struct area_chunk *chunk)
{
	const struct disk *d = &c->plan.disk[i];
	const struct rf_super s = make_new_superblock(c, i);
	const uint64_t at = s.area_offset_bytes + chunk->at;
	int rc = change_record_renew(c);

	if (rc)
		return rc;
	encode_chunk_superblocks(chunk, &s);
	rc = disk_write(d, chunk->data, chunk->bytes, at);
	rc = rc ? rc : disk_read(d, chunk->readback, chunk->bytes, at);
	if (rc)
		return disk_fail_io(d, rc,
				    "Failed to write the new quorum area at byte %" PRIu64, at);
	if (memcmp(chunk->readback, chunk->data, chunk->bytes))
		return fail(RF_EXIT_IO,
			    "%s: The data read back from byte %" PRIu64
			    " differs from the data written. Check whether another host is "
			    "writing to this device.",
			    d->path, at);
	if (!chunk->at &&
	    !rf_area_add_device(&c->redirect.new_area, d->fd, d->path, &s, s.area_offset_bytes))
		return fail(RF_EXIT_AGAIN,
			    "%s: Failed to add the disk to the new quorum area: %m", d->path);
	return 0;
}

/* Writes the new area from back to front, so that the primary superblocks are written last. */
static int write_area_chunks(struct change *c, struct rf_area_copy *copy)
{
	struct area_chunk chunk = {.first = record_count(&c->plan.super),
				   .at = change_area_bytes(&c->plan.super),
				   .data = disk_alloc_buffer(DISK_READ_MAX),
				   .readback = disk_alloc_buffer(DISK_READ_MAX)};
	int rc = 0;

	static_assert(2 * RF_STRIDE_MAX + RF_BLOB_USER_MAX <= DISK_READ_MAX,
		      "a chunk must hold the largest state record");
	for (unsigned i = 0; i < c->plan.disks && !rc; i++)
		rc = disk_reopen_writable(&c->plan.disk[i], false);
	while (chunk.first && !rc) {
		encode_previous_chunk(c, copy, &chunk);
		for (unsigned i = 0; i < c->plan.disks && !rc; i++)
			rc = write_chunk_to_disk(c, i, &chunk);
	}
	free(chunk.data);
	free(chunk.readback);
	return rc;
}

/*
 * Fails if one device was given under two names, because that device would count twice towards
 * a majority.
 */
static int check_new_disks_distinct(const struct rf_area *to)
{
	struct rf_super s;
	uint64_t base;

	rf_for_each_disk (&to->store, to->present, d)
		if (!rf_locate_confirm_area(to->fd[d], &to->location, &s, &base) ||
		    s.disk_index != d)
			return fail(RF_EXIT_BAD_VALUE,
				    "%s is the same device as another new quorum disk. List "
				    "each device only once.",
				    to->location.path[d]);
	return 0;
}

int new_area_write(struct change *c)
{
	struct rf_area_copy *copy = check_alloc(malloc(sizeof(*copy)));
	const char *why = rf_area_copy_read(copy, &c->redirect.old_area.store, &c->plan.super);
	int rc = why ? fail(RF_EXIT_BAD_DATA, "Failed to copy the quorum area: %s.", why)
		     : retired_nodes_free_slots(c, copy);

	rc = rc ? rc : write_area_chunks(c, copy);
	rf_area_copy_free(copy);
	free(copy);
	return rc ? rc : check_new_disks_distinct(&c->redirect.new_area);
}

/*
 * Sets or clears the "area has moved" flag (RF_INCOMPAT_MOVED) in one superblock. The rest of
 * the superblock's disk block is preserved, because it may contain the change record. Returns
 * false on failure.
 */
static bool set_superblock_moved(struct rf_area *disk_set, uint32_t disk, uint32_t part,
				 bool moved)
{
	uint64_t at = part ? disk_set->location.copy_bytes : 0, base;
	void *buf = disk_alloc_buffer(RF_STRIDE_MIN);
	struct rf_super s;
	bool good =
		rf_locate_confirm_area(disk_set->fd[disk], &disk_set->location, &s, &base) &&
		disk_set->store.read(&disk_set->store, disk, at, buf, RF_STRIDE_MIN);

	if (good) {
		s.incompat =
			(s.incompat & ~RF_INCOMPAT_MOVED) | (moved ? RF_INCOMPAT_MOVED : 0);
		rf_super_encode(buf, &s, part);
		good = disk_set->store.write(&disk_set->store, disk, at, buf, RF_STRIDE_MIN);
	}
	free(buf);
	return good;
}

int old_area_set_moved(struct change *c, bool moved)
{
	struct rf_area *from = &c->redirect.old_area;
	uint32_t good = 0;
	int rc = change_record_renew(c);

	if (rc)
		return rc;
	rf_for_each_disk (&from->store, from->present, d)
		good |= (uint32_t)(set_superblock_moved(from, d, 1, moved) &&
				   set_superblock_moved(from, d, 0, moved))
			<< d;
	return rf_store_is_majority(&from->store, good)
		       ? 0
		       : fail(RF_EXIT_IO, "Failed to update the superblocks on a majority of "
					  "the quorum disks. Check the disks and their paths.");
}

void erase_area_superblocks(struct rf_area *disk_set, bool keep_header)
{
	const uint64_t at[] = {disk_set->location.copy_bytes, 0};
	void *zeros = disk_alloc_buffer(RF_STRIDE_MIN);

	rf_for_each_disk (&disk_set->store, disk_set->present, d)
		for (unsigned i = 0; i < 2; i++)
			if (!keep_header || disk_set->location.offset_bytes[d] + at[i] !=
						    change_record_offset(disk_set, d))
				disk_set->store.write(&disk_set->store, d, at[i], zeros,
						      RF_STRIDE_MIN);
	free(zeros);
}

/*
 * Sets the "frozen" mark in one node's Paxos ballot record on every disk, so that no new leader
 * of the volume can be elected in the old area. Other fields and unreadable copies are left
 * unchanged. Only an offline change needs this, because running nodes set the mark themselves.
 */
static void freeze_ballot(struct rf_area *from, const struct record *r, const uint8_t *new_area,
			  void *buf)
{
	struct rf_store *s = &from->store;

	rf_for_each_disk (s, from->present, d) {
		if (!s->read(s, d, r->offset_bytes, buf, r->capacity_bytes) ||
		    record_check(buf, &s->super, r) != RF_RECORD_OK)
			continue;
		rf_ballot_freeze(buf, new_area);
		s->write(s, d, r->offset_bytes, buf, r->capacity_bytes);
	}
}

/* Returns false if the old area has changed since the volume was copied. */
static bool confirm_volume_copy(struct rf_redirect *r, uint32_t frozen, uint32_t volume)
{
	struct rf_migrated_state in_old, in_new;
	bool read = rf_migrate_read_volume(&r->old_area.store, frozen, r->record.to.area,
					   volume, &in_old);

	read &= rf_migrate_read_volume(&r->new_area.store, RF_ALL_DISKS, r->record.to.area,
				       volume, &in_new);
	free(in_old.state.payload);
	free(in_new.state.payload);
	/* No daemon switches, so the command declares the idle leases (rule MIGRATE_IDLE). */
	if (read && in_old.idle_epoch && in_old.epoch == in_new.epoch) {
		struct rf_ballot ballot =
			rf_migrate_make_ballot(in_old.epoch, 1, (struct rf_ballot){.seq = 1});

		ballot.opened_epoch = in_old.idle_epoch;
		rf_store_put(&r->new_area.store, RF_ALL_DISKS,
			     (struct rf_record_id){RF_KIND_BALLOT, volume, 1, 0}, &ballot);
	}
	return read && in_old.epoch == in_new.epoch &&
	       in_old.state.epoch == in_new.state.epoch &&
	       in_old.state.version == in_new.state.version;
}

int new_area_activate_offline(struct change *c)
{
	const struct rf_record_id first = {RF_KIND_SLOT, 0, 1, 0};
	const struct rf_super *s = change_old_super(c);
	struct rf_redirect *r = &c->redirect;
	void *buf = disk_alloc_buffer(s->id.stride_bytes);
	bool current = r->new_area.present;
	uint32_t frozen;
	union rf_decoded_record t;

	if (r->progress == RF_PROGRESS_COPIED) {
		for (uint64_t i = 0; i < record_count(s); i++) {
			struct record record = record_at(s, i);

			if (record.kind == RF_KIND_BALLOT)
				freeze_ballot(&r->old_area, &record, r->record.to.area, buf);
		}
		frozen = rf_migrate_frozen_disks(&r->old_area.store, r->record.to.area);
		for (uint32_t v = 0; v < s->volumes && current; v++)
			current = confirm_volume_copy(r, frozen, v);
	}
	free(buf);
	if (!current || !rf_store_is_majority(&r->new_area.store,
					      rf_store_get(&r->new_area.store, first, &t)))
		return fail(RF_EXIT_AGAIN,
			    "Failed to activate the new quorum area, because it is unreadable "
			    "or does not yet contain the latest records of the old area. Start "
			    "ringfenced on any node. The daemon then completes the change.");
	t.slot.change |= RF_CHANGE_SETTLED;
	t.slot.seq++;
	if (!rf_store_is_majority(&r->new_area.store,
				  rf_store_put(&r->new_area.store, RF_ALL_DISKS, first, &t)))
		return fail(RF_EXIT_IO,
			    "Failed to write to a majority of the new quorum disks. Fix the "
			    "disks, then run `ringfence change --finish --offline`.");
	r->progress = RF_PROGRESS_COMPLETE;
	return 0;
}

/* Stores the newest ballot of each node in `newest`, and returns the highest instance. */
static uint64_t read_newest_ballots(struct rf_store *s, uint32_t volume,
				    struct rf_ballot *newest)
{
	void *buf = disk_alloc_buffer(s->super.id.stride_bytes);
	uint64_t highest = 0;
	struct rf_ballot b;

	for (uint32_t n = 1; n <= s->super.id.nodes; n++)
		for (uint32_t d = 0; d < s->super.disk_count; d++) {
			if (!s->read(s, d, rf_geo_ballot(&s->super, volume, n), buf,
				     s->super.id.stride_bytes) ||
			    (!rf_ballot_decode_frozen(buf, &s->super.id, volume, n, &b) &&
			     rf_ballot_decode(buf, &s->super.id, volume, n, &b) !=
				     RF_RECORD_OK))
				continue;
			newest[n] = b.seq > newest[n].seq ? b : newest[n];
			highest = b.instance > highest ? b.instance : highest;
		}
	free(buf);
	return highest;
}

/*
 * Nodes may have elected leaders in the new area before its disks were lost, and their epochs
 * must not be reused. The old area therefore continues with an epoch far above any that the
 * nodes can have reached (as in rule PROMISE_LOST).
 */
int old_area_unfreeze(struct change *c)
{
	struct rf_store *s = &c->redirect.old_area.store;

	for (uint32_t v = 0; v < s->super.volumes; v++) {
		struct rf_ballot old[RF_NODES_MAX + 1] = {0}, b;
		uint64_t epoch =
			rf_epoch_after_loss(read_newest_ballots(s, v, old), rf_unix_ns());

		for (uint32_t n = 1; n <= s->super.id.nodes; n++) {
			b = rf_migrate_make_ballot(epoch, n, old[n]);
			if (rf_store_put(s, RF_ALL_DISKS,
					 (struct rf_record_id){RF_KIND_BALLOT, v, n, 0},
					 &b) != (1u << s->super.disk_count) - 1)
				return fail(
					RF_EXIT_IO,
					"Cannot abandon the change of the quorum area, because "
					"a write to one of the old quorum disks failed. Make "
					"all old quorum disks writable, then repeat `ringfence "
					"change --abandon --offline --force`.");
		}
	}
	return 0;
}
