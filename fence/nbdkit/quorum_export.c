/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Serves reads of the quorum export, and validates each write before it reaches the quorum
 * disk.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "quorum_export.h"

/*
 * Describes a write of one record. `old` is NULL if the record on disk is corrupt or
 * unreadable.
 */
struct record_write {
	const struct rf_area *area;
	const struct rf_conn *conn;
	const struct rf_area_place *place;
	const void *new;
	const void *old;
	size_t bytes;
};

typedef enum rf_quorum_verdict write_check_fn(const struct record_write *c);

static bool is_own_incarnation(const struct record_write *c, __le64 incarnation)
{
	return !c->conn->incarnation || rf_get64(incarnation) == c->conn->incarnation;
}

static enum rf_quorum_verdict check_slot_write(const struct record_write *c)
{
	const struct rf_disk_slot *new = c->new, *old = c->old;
	uint32_t state = rf_get32(new->state);

	if (c->place->index != c->conn->node)
		return RF_QUORUM_NOT_OWN;
	if (state != RF_SLOT_FREE && state != RF_SLOT_JOINED)
		return RF_QUORUM_INVALID;
	if (!is_own_incarnation(c, new->incarnation))
		return RF_QUORUM_NOT_OWN;
	if (!old)
		return RF_QUORUM_OK;
	/*
	 * A delayed write from an earlier run of a node's daemon must not overwrite the slot
	 * (heartbeat record) that a later run has written.
	 */
	if (rf_get64(new->generation) < rf_get64(old->generation))
		return RF_QUORUM_ROLLBACK;
	return RF_QUORUM_OK;
}

static enum rf_quorum_verdict check_mailbox_write(const struct record_write *c)
{
	const struct rf_disk_mailbox *new = c->new, *old = c->old;
	uint32_t order = rf_get32(new->order), from = rf_get32(new->from);

	if (order != RF_ORDER_NONE && order != RF_ORDER_STOP)
		return RF_QUORUM_INVALID;
	if (from && from != c->conn->node)
		return RF_QUORUM_NOT_OWN;
	if (old && rf_get32(old->order) == RF_ORDER_STOP && order != RF_ORDER_STOP)
		return RF_QUORUM_ROLLBACK;
	return RF_QUORUM_OK;
}

/*
 * check_owned_write() handles both history entries and epoch sectors, so the two record types
 * must have their common fields at the same offsets.
 */
static_assert(offsetof(struct rf_disk_history, epoch) == offsetof(struct rf_disk_epoch, epoch),
	      "epoch");
static_assert(offsetof(struct rf_disk_history, owner) == offsetof(struct rf_disk_epoch, owner),
	      "owner");

/*
 * Checks a write to an epoch sector or a history entry. The client must be the epoch owner that
 * the record names, and the epoch must not decrease. `is_valid` is false if the caller has
 * found an invalid value in the record's other fields.
 */
static enum rf_quorum_verdict check_owned_write(const struct record_write *c, bool is_valid)
{
	const struct rf_disk_epoch *new = c->new, *old = c->old;
	uint64_t epoch = rf_get64(new->epoch);

	if (rf_get32(new->owner) != c->conn->node || !is_own_incarnation(c, new->incarnation))
		return RF_QUORUM_NOT_OWN;
	if (epoch == 0 || !is_valid)
		return RF_QUORUM_INVALID;
	if (!old || epoch > rf_get64(old->epoch))
		return RF_QUORUM_OK;
	/*
	 * A delayed write from the winner of an earlier epoch could roll back the epoch sector,
	 * so the server refuses that write.
	 */
	if (epoch < rf_get64(old->epoch))
		return RF_QUORUM_ROLLBACK;
	return old->owner == new->owner && old->incarnation == new->incarnation
		       ? RF_QUORUM_OK
		       : RF_QUORUM_NOT_OWN;
}

static enum rf_quorum_verdict check_epoch_write(const struct record_write *c)
{
	const struct rf_disk_epoch *new = c->new, *old = c->old;
	uint32_t state = rf_get32(new->state);
	enum rf_quorum_verdict v =
		check_owned_write(c, state == RF_EPOCH_CLAIMED || state == RF_EPOCH_RELEASED);

	if (v == RF_QUORUM_OK && old && old->epoch == new->epoch &&
	    rf_get32(old->state) == RF_EPOCH_RELEASED && state != RF_EPOCH_RELEASED)
		return RF_QUORUM_ROLLBACK;
	return v;
}

static bool is_ballot_valid(const struct rf_area *a, const struct rf_disk_ballot *b,
			    uint32_t node)
{
	uint64_t mbal = rf_get64(b->mbal), bal = rf_get64(b->bal);
	uint32_t mask = (1u << RF_BALLOT_NODE_BITS) - 1, value = rf_get32(b->value_node);

	if (bal > mbal || (mbal && (mbal & mask) != node))
		return false;
	return !bal || ((bal & mask) == node && value >= 1 && value <= a->super.id.nodes);
}

static enum rf_quorum_verdict check_ballot_write(const struct record_write *c)
{
	const struct rf_disk_ballot *new = c->new, *old = c->old;

	if (c->place->index != c->conn->node)
		return RF_QUORUM_NOT_OWN;
	if (!is_ballot_valid(c->area, new, c->conn->node))
		return RF_QUORUM_INVALID;
	if (!old || rf_get64(new->instance) > rf_get64(old->instance))
		return RF_QUORUM_OK;
	/*
	 * A write must never roll back a node's Paxos ballot record. The epoch under election
	 * (instance) must not decrease. Within one epoch, the highest ballot number that the
	 * node has promised (mbal) or voted for (bal) must not decrease either.
	 */
	if (rf_get64(new->instance) < rf_get64(old->instance) ||
	    rf_get64(new->mbal) < rf_get64(old->mbal) ||
	    rf_get64(new->bal) < rf_get64(old->bal))
		return RF_QUORUM_ROLLBACK;
	if (rf_get64(new->bal) == rf_get64(old->bal) && rf_get64(new->bal) &&
	    (rf_get32(new->value_node) != rf_get32(old->value_node) ||
	     rf_get64(new->value_incarnation) != rf_get64(old->value_incarnation)))
		return RF_QUORUM_ROLLBACK;
	return RF_QUORUM_OK;
}

static bool is_payload_valid(const struct record_write *c, const struct rf_disk_state *s)
{
	uint32_t length = rf_get32(s->length_bytes);

	return length <= c->bytes - RF_RECORD_BYTES &&
	       rf_get32(s->payload_crc) ==
		       RF_CRC32C((const char *)c->new + RF_RECORD_BYTES, length);
}

static enum rf_quorum_verdict check_state_write(const struct record_write *c)
{
	const struct rf_disk_state *new = c->new, *old = c->old;
	uint64_t epoch = rf_get64(new->epoch);

	if (c->place->index != c->conn->node)
		return RF_QUORUM_NOT_OWN;
	if (!is_payload_valid(c, new))
		return RF_QUORUM_INVALID;
	if (!old || epoch > rf_get64(old->epoch))
		return RF_QUORUM_OK;
	if (epoch < rf_get64(old->epoch) || rf_get64(new->version) < rf_get64(old->version))
		return RF_QUORUM_ROLLBACK;
	return RF_QUORUM_OK;
}

static enum rf_quorum_verdict check_history_write(const struct record_write *c)
{
	const struct rf_disk_history *new = c->new;

	return check_owned_write(c, rf_get64(new->epoch) % c->area->super.history ==
					    c->place->index);
}

static write_check_fn *const write_checks[RF_KIND_LAST + 1] = {
	[RF_KIND_SLOT] = check_slot_write,   [RF_KIND_MAILBOX] = check_mailbox_write,
	[RF_KIND_EPOCH] = check_epoch_write, [RF_KIND_BALLOT] = check_ballot_write,
	[RF_KIND_STATE] = check_state_write, [RF_KIND_HISTORY] = check_history_write,
};

/*
 * Checks only the position and the length of a write. Returns RF_QUORUM_OK or the reason to
 * refuse the write.
 */
static enum rf_quorum_verdict rf_quorum_check_shape(const struct rf_area *a,
						    const struct rf_area_place *p,
						    uint64_t offset_bytes, size_t bytes)
{
	if (!write_checks[p->kind])
		return RF_QUORUM_READONLY;
	if (offset_bytes != p->base_bytes || bytes < a->super.sector_bytes ||
	    bytes % a->super.sector_bytes || bytes > p->buffer_bytes)
		return RF_QUORUM_SHAPE;
	return RF_QUORUM_OK;
}

static bool is_record_valid(const struct rf_area *a, const struct rf_area_place *p,
			    const void *record)
{
	const struct rf_disk_header *h = record;

	return rf_record_check(record, &a->super.id, p->kind, p->volume, p->index) ==
		       RF_RECORD_OK &&
	       rf_get32(h->part) == p->part && rf_get32(h->zero) == 0;
}

static uint64_t get_record_seq(const void *record)
{
	return rf_get64(((const struct rf_disk_header *)record)->seq);
}

/*
 * Returns true if the record `new` has a lower sequence number than the on-disk record `old`
 * that it would overwrite.
 *
 * Records that a leader writes (the current-epoch record and history entries) are compared only
 * if `new` and `old` have the same epoch. Each leader uses its own counter, so numbers from
 * different epochs are not comparable.
 */
static bool is_seq_lower(const struct rf_area_place *p, const void *new, const void *old)
{
	const struct rf_disk_epoch *e = new, *previous = old;

	if ((p->kind == RF_KIND_EPOCH || p->kind == RF_KIND_HISTORY) &&
	    e->epoch != previous->epoch)
		return false;
	return get_record_seq(new) < get_record_seq(old);
}

enum rf_quorum_verdict rf_quorum_check_write(const struct rf_area *a,
					     const struct rf_conn *conn,
					     const struct rf_area_place *p, const void *buf,
					     size_t bytes, const void *old)
{
	struct record_write c = {a, conn, p, buf, old, bytes};
	enum rf_quorum_verdict v;

	if (!write_checks[p->kind])
		return RF_QUORUM_READONLY;
	if (!is_record_valid(a, p, buf))
		return RF_QUORUM_INVALID;
	/*
	 * If the record on disk is corrupt, do not compare the write with it. The checks that
	 * the client may write a record at this position still apply.
	 */
	if (old && !is_record_valid(a, p, old))
		c.old = NULL;
	v = write_checks[p->kind](&c);
	if (v == RF_QUORUM_OK && c.old && is_seq_lower(p, buf, c.old))
		return RF_QUORUM_ROLLBACK;
	return v;
}

/*
 * Checks a write that replaces a corrupt epoch sector, the record of a volume's current epoch
 * and leader. The nodes' Paxos ballot records are used to find the current epoch instead.
 *
 * The write is refused if it comes from a former leader (rule RELEASE). An unfinished election
 * for the next epoch does not make the writer a former leader. Otherwise the sector could never
 * be repaired.
 */
static enum rf_quorum_verdict check_corrupt_epoch_write(const struct rf_area *a, uint32_t d,
							const struct rf_area_place *p,
							const void *buf, const void *old)
{
	const struct rf_disk_epoch *new = buf;
	enum rf_claim_verdict verdict = RF_CLAIM_SUPERSEDED;
	size_t bytes = rf_claim_region_bytes(&a->super.id);
	void *region;

	if (p->kind != RF_KIND_EPOCH || is_record_valid(a, p, old))
		return RF_QUORUM_OK;
	region = rf_blockdev_alloc(bytes);
	if (region &&
	    !rf_served_read_records(a, d, region, bytes, rf_geo_region(&a->super, p->volume)))
		verdict =
			rf_claim_check(region, &a->super.id, p->volume, rf_get64(new->epoch),
				       rf_get32(new->owner), rf_get64(new->incarnation), NULL);
	free(region);
	return verdict == RF_CLAIM_SUPERSEDED ? RF_QUORUM_ROLLBACK : RF_QUORUM_OK;
}

static pthread_mutex_t record_locks[64] = {
	[0 ... 63] = PTHREAD_MUTEX_INITIALIZER,
};

static pthread_mutex_t *get_record_lock(const struct rf_area *a, uint32_t d,
					const struct rf_area_place *p)
{
	/*
	 * If the disk uses buffered I/O, serialize all writes to it with one lock. The kernel
	 * could otherwise report the failure of one write to a concurrent write (sync.h).
	 */
	uint64_t record = a->is_buffered[d] ? 0 : p->base_bytes / a->super.id.stride_bytes;

	return &record_locks[(record * RF_DISKS_MAX + d) % 64];
}

static int write_quorum_locked(const struct rf_area *a, uint32_t d, const struct rf_conn *conn,
			       const struct rf_area_place *p, const void *buf, size_t bytes,
			       enum rf_quorum_verdict *verdict)
{
	void *old = rf_blockdev_alloc(a->super.sector_bytes);
	int rc = old ? rf_area_read(a, d, old, a->super.sector_bytes, p->base_bytes) : -ENOMEM;

	/*
	 * Treat a bad sector like a corrupt record, so that the node that owns the record can
	 * rewrite it.
	 */
	if (rf_served_is_bad_sector(rc)) {
		memset(old, 0, a->super.sector_bytes);
		rc = 0;
	}
	if (!rc) {
		*verdict = rf_quorum_check_write(a, conn, p, buf, bytes, old);
		if (*verdict == RF_QUORUM_OK)
			*verdict = check_corrupt_epoch_write(a, d, p, buf, old);
		rc = *verdict ? -EPERM : rf_area_write(a, d, buf, bytes, p->base_bytes);
	}
	free(old);
	return rc;
}

int rf_quorum_write(const struct rf_area *a, uint32_t d, const struct rf_conn *conn,
		    const void *buf, size_t bytes, uint64_t offset_bytes,
		    enum rf_quorum_verdict *verdict)
{
	struct rf_area_place p = rf_served_record_at(&a->super, offset_bytes);
	void *bounce;
	int rc;

	*verdict = rf_quorum_check_shape(a, &p, offset_bytes, bytes);
	if (*verdict)
		return -EPERM;
	bounce = rf_blockdev_alloc(bytes);
	if (!bounce)
		return -ENOMEM;
	memcpy(bounce, buf, bytes);
	pthread_mutex_lock(get_record_lock(a, d, &p));
	rc = write_quorum_locked(a, d, conn, &p, bounce, bytes, verdict);
	pthread_mutex_unlock(get_record_lock(a, d, &p));
	free(bounce);
	return rc;
}

int rf_quorum_read(const struct rf_area *a, uint32_t d, void *buf, size_t bytes,
		   uint64_t offset_bytes)
{
	uint64_t first = offset_bytes / a->super.sector_bytes * a->super.sector_bytes;
	uint64_t end =
		(offset_bytes + bytes + a->super.sector_bytes - 1) / a->super.sector_bytes;
	size_t whole = (size_t)(end * a->super.sector_bytes - first);
	void *bounce = rf_blockdev_alloc(whole);
	int rc;

	if (!bounce)
		return -ENOMEM;
	rc = rf_area_read(a, d, bounce, whole, first);
	if (!rc)
		memcpy(buf, (char *)bounce + (offset_bytes - first), bytes);
	free(bounce);
	return rc;
}
