/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds, validates and searches the lock records of a pool (struct rf_disk_locks). A record
 * has a variable length, so these functions work on its encoded form. Every `record` argument
 * is a buffer of RF_LOCK_RECORD_BYTES. Functions that only search entries treat NULL as empty.
 */
#ifndef RF_DAEMON_LIB_FORMAT_LOCK_RECORD_H
#define RF_DAEMON_LIB_FORMAT_LOCK_RECORD_H

#include "codec.h"

static inline bool rf_super_is_pool(const struct rf_super *s)
{
	return s->incompat & RF_INCOMPAT_POOL;
}

/* Return the number of the volume that is the host lease of `node` in a pool. */
static inline uint32_t rf_host_lease_of(uint32_t node)
{
	return node - 1;
}

/* Return the node whose host lease is `volume`. */
static inline uint32_t rf_host_of_lease(uint32_t volume)
{
	return volume + 1;
}

struct rf_lock_entry {
	char name[RF_LOCK_NAME_BYTES];
	uint8_t held;   /* The mode that the node holds (RF_MODE_*). */
	uint8_t wanted; /* The mode that the node holds or requests. It is at least `held`. */
};

struct rf_lock_head {
	uint64_t epoch; /* Epoch of the node's host lease; 0 = the record was never used. */
	uint64_t seq;
	uint32_t bytes; /* Length of the record, including its checksum. */
};

#define RF_LOCK_PLACES_MAX 32u

struct rf_lock_place {
	uint64_t ticket;
	uint32_t name_hash;
	uint8_t mode; /* The mode that the node waits for; RF_MODE_NONE = it does not wait. */
};

struct rf_lock_trailer {
	uint64_t witness_seq, witness_names;
	uint32_t places;
	struct rf_lock_place place[RF_LOCK_PLACES_MAX];
};

/* Return true if two nodes must not hold one lock in these modes (RF_MODE_*). */
static inline bool rf_modes_conflict(uint32_t a, uint32_t b)
{
	return a != RF_MODE_NONE && b != RF_MODE_NONE &&
	       (a == RF_MODE_EXCLUSIVE || b == RF_MODE_EXCLUSIVE);
}

/* Return true if copy `a` of a lock record is newer than copy `b` (rule NEWEST). */
static inline bool rf_lock_head_is_newer(struct rf_lock_head a, struct rf_lock_head b)
{
	return a.epoch != b.epoch ? a.epoch > b.epoch : a.seq > b.seq;
}

/* Return the first epoch that a placeholder does not cover, or 0 for any other record. */
static inline uint64_t rf_lock_placeholder_limit(struct rf_lock_head head)
{
	return head.epoch ? 0 : head.seq;
}

/* Return true if `name` has 1 to RF_LOCK_NAME_BYTES - 1 bytes and no control character. */
bool rf_lock_name_is_valid(const char *name);
uint32_t rf_lock_name_hash(const char *name);
uint32_t rf_lock_bucket(const struct rf_super *s, const char *name);

/* Return the bucket that holds the witness of `bucket`, or `bucket` itself if there is none. */
static inline uint32_t rf_lock_partner(const struct rf_super *s, uint32_t bucket)
{
	return (bucket ^ 1) < s->lock_buckets ? bucket ^ 1 : bucket;
}

/* Encode a record without entries. `ringfence format` uses epoch 0. */
void rf_lock_record_init(void *record, const struct rf_area_id *id, uint32_t bucket,
			 uint32_t node, uint64_t epoch);
/*
 * Encode a placeholder for a lost record. It states that the node holds no lock in any epoch up
 * to `last_epoch`, and states nothing about later epochs (rule LOCK_PLACEHOLDER).
 */
void rf_lock_record_init_placeholder(void *record, const struct rf_area_id *id, uint32_t bucket,
				     uint32_t node, uint64_t last_epoch);
/* Make a valid record belong to the area `id`. */
void rf_lock_record_move(void *record, const struct rf_area_id *id);
/* Validate an untrusted record. The remaining functions accept only valid records. */
enum rf_record_verdict rf_lock_record_check(const void *record, const struct rf_area_id *id,
					    uint32_t bucket, uint32_t node);
struct rf_lock_head rf_lock_record_head(const void *record);
/* Decode the next entry. `*cursor` starts at 0. Returns false after the last entry. */
bool rf_lock_record_next(const void *record, uint32_t *cursor, struct rf_lock_entry *out);
/* Return the entry for `name`. Both of its modes are RF_MODE_NONE if the record has none. */
struct rf_lock_entry rf_lock_record_find(const void *record, const char *name);
/*
 * Encode the next version of `record` into the separate buffer `out`. `entry` replaces the
 * entry with the same name, and removes it if no mode is wanted. NULL changes no entry.
 * Returns false if a new entry does not fit, in which case `out` is not a valid record.
 */
bool rf_lock_record_update(void *out, const void *record, const struct rf_lock_entry *entry);

/* Return the value of `witness_names` that describes a record. */
uint64_t rf_lock_record_names(const void *record);
/* Append as much of a trailer as fits. Returns the number of bytes to write. */
uint32_t rf_lock_trailer_encode(void *record, const struct rf_lock_trailer *trailer);
/* Return false if the record has no valid trailer. */
bool rf_lock_trailer_decode(const void *record, struct rf_lock_trailer *out);
/*
 * Return true if the witness in `partner` shows that a newer version of `record` has an entry
 * that may be `name` (rule LOCK_WITNESS).
 */
bool rf_lock_record_is_outdated(const void *record, const void *partner, const char *name);

#endif
