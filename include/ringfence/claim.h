/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Validates on-disk records, and determines which node owns an epoch and whether a later epoch
 * has superseded that owner.
 *
 * The kernel gate, the nbdkit plugin, the daemon, the command-line tool and the simulator all
 * compile this code, so that they reach the same result. The code therefore uses no libc,
 * allocates no memory and has no side effects. The kernel module defines RF_CRC32C(p, len)
 * before it includes this header. User space uses rf_crc32c() from daemon/lib/format/crc32c.c.
 */
#ifndef RINGFENCE_CLAIM_H
#define RINGFENCE_CLAIM_H

#include "format.h"
#include "rule.h"

#ifndef RF_CRC32C
#include <stddef.h>
#include <stdint.h>
/*
 * Returns the CRC32C (Castagnoli) of `len` bytes. The initial value and the final XOR are all
 * ones.
 */
uint32_t rf_crc32c(const void *data, size_t len);
#define RF_CRC32C(p, len) rf_crc32c(p, len)
#endif

static inline __u16 rf_get16(__le16 v)
{
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
	return __builtin_bswap16((__force __u16)v);
#else
	return (__force __u16)v;
#endif
}

static inline __u32 rf_get32(__le32 v)
{
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
	return __builtin_bswap32((__force __u32)v);
#else
	return (__force __u32)v;
#endif
}

static inline __u64 rf_get64(__le64 v)
{
#if __BYTE_ORDER__ == __ORDER_BIG_ENDIAN__
	return __builtin_bswap64((__force __u64)v);
#else
	return (__force __u64)v;
#endif
}

/*
 * The identity and geometry of a quorum area, which a reader needs to validate the area's
 * records.
 */
struct rf_area_id {
	__u8 cluster[RF_UUID_BYTES];
	__u8 area[RF_UUID_BYTES];
	__u32 nodes;
	__u32 stride_bytes;
};

enum rf_record_verdict {
	RF_RECORD_OK = 0,
	RF_RECORD_BAD_MAGIC, /* The data is not a ringfence record. */
	/* The record has an unknown format version or an out-of-range sequence number. */
	RF_RECORD_BAD_VERSION,
	/* The checksum is wrong, so the record is torn, corrupt or truncated. */
	RF_RECORD_BAD_CRC,
	RF_RECORD_FOREIGN, /* The record belongs to another cluster or quorum area. */
	/* The record is valid, but has the wrong kind, index or volume for its position. */
	RF_RECORD_MISPLACED,
};

/*
 * Validates the header and checksum of a record. Any result other than RF_RECORD_OK means that
 * the record is unreadable, which callers must never treat as empty (rule UNREADABLE).
 */
static inline enum rf_record_verdict rf_record_check(const void *record,
						     const struct rf_area_id *id, __u16 kind,
						     __u32 volume, __u32 index)
{
	const struct rf_disk_header *h = record;
	const __le32 *crc = (const __le32 *)((const char *)record + RF_CRC_OFFSET);

	if (rf_get32(h->magic) != RF_DISK_MAGIC)
		return RF_RECORD_BAD_MAGIC;
	if (rf_get32(*crc) != RF_CRC32C(record, RF_CRC_OFFSET))
		return RF_RECORD_BAD_CRC;
	if (rf_get16(h->version) != RF_FORMAT_VERSION)
		return RF_RECORD_BAD_VERSION;
	if (__builtin_memcmp(h->cluster, id->cluster, RF_UUID_BYTES) ||
	    __builtin_memcmp(h->area, id->area, RF_UUID_BYTES))
		return RF_RECORD_FOREIGN;
	if (rf_get16(h->kind) != kind || rf_get32(h->volume) != volume ||
	    rf_get32(h->index) != index)
		return RF_RECORD_MISPLACED;
	return rf_get64(h->seq) > RF_COUNT_MAX ? RF_RECORD_BAD_VERSION : RF_RECORD_OK;
}

/*
 * Returns nonzero if the record that names a volume's current epoch and leader (the epoch
 * sector) has consistent and valid fields. A record that fails this check counts as unreadable
 * even if its checksum is correct.
 */
static inline int rf_epoch_sane(const struct rf_disk_epoch *e, __u32 nodes)
{
	__u32 state = rf_get32(e->state), owner = rf_get32(e->owner);
	__u64 epoch = rf_get64(e->epoch);

	if (state == RF_EPOCH_NONE)
		return !epoch && !owner && !e->incarnation;
	return (state == RF_EPOCH_CLAIMED || state == RF_EPOCH_RELEASED) && epoch &&
	       epoch <= RF_COUNT_MAX && e->incarnation && owner >= 1 && owner <= nodes;
}

/* Returns nonzero if the epoch sector names an epoch later than `epoch` (rule SUPERSEDED). */
static inline int rf_superseded_by_sector(__u64 epoch, __u64 sector_epoch)
{
	return RF_RULE(SUPERSEDED, sector_epoch > epoch);
}

/*
 * Returns nonzero if a Paxos ballot record proves that a later epoch has replaced `epoch` (rule
 * SUPERSEDED). A delayed write can revert the epoch sector to an older epoch. A ballot record
 * is still reliable then, because only one node writes it and its epoch never decreases.
 *
 * A ballot for epoch + 1 is proof only if it proposes an owner (bal is not 0). A ballot for
 * epoch + 2 or later is always proof, because epoch + 1 must then have an owner.
 */
static inline int rf_superseded_by_ballot(__u64 epoch, __u64 instance, __u64 bal)
{
	if (RF_RULE(BALLOT_BEYOND, instance > epoch && instance - epoch > 1))
		return 1;
	return RF_RULE(BALLOT_NEXT, instance > epoch && instance - epoch == 1 && bal > 0);
}

enum rf_claim_verdict {
	/*
	 * The given node and daemon run own the epoch according to the quorum disk, and no
	 * later epoch exists.
	 */
	RF_CLAIM_OWNED = 0,
	RF_CLAIM_SUPERSEDED, /* A later epoch exists, so this epoch has ended permanently. */
	/*
	 * The leader of the checked epoch has completed its outstanding writes and given up the
	 * leadership. The epoch can never write again.
	 */
	RF_CLAIM_RELEASED,
	/*
	 * The quorum disk does not confirm that the given node owns the given epoch, because it
	 * names another node or an older epoch. The disk shows no newer epoch either.
	 */
	RF_CLAIM_OTHER,
	/*
	 * The check cannot determine which node owns the epoch, because one of the volume's
	 * election records on the quorum disk is unreadable.
	 */
	RF_CLAIM_UNREADABLE,
};

/*
 * Summarizes the election records of one volume on one quorum disk. rf_claim_check() fills in
 * the summary for reports and counters.
 */
struct rf_claim_facts {
	__u64 sector_epoch;
	__u64 sector_incarnation;
	__u32 sector_owner;
	__u32 sector_state;
	/* Highest epoch for which any readable Paxos ballot record shows an election. */
	__u64 highest_instance;
	__u64 highest_decided; /* Highest epoch whose election is known to have completed. */
	/* Number of the volume's election records that are unreadable on this quorum disk. */
	__u32 unreadable;
};

/* Returns the size in bytes of one volume's claim region (the epoch sector and all ballots). */
static inline __u64 rf_claim_region_bytes(const struct rf_area_id *id)
{
	return (__u64)(id->nodes + 1) * id->stride_bytes;
}

/*
 * Checks whether the daemon run `incarnation` of `node` owns `epoch`, according to one quorum
 * disk. `region` holds the volume's election records from that disk, which are
 * rf_claim_region_bytes(id) bytes. `facts` may be NULL.
 *
 * The result is SUPERSEDED if any record proves that a later epoch exists, even if other
 * records are unreadable. OWNED requires that every record is readable.
 *
 * With several disks, the caller must block writes if any disk yields SUPERSEDED. It may allow
 * writes if a majority yields OWNED or OTHER, and at least one disk yields OWNED. One such disk
 * is enough because the owner is recorded only after it has won the election. The ballots on
 * the majority would reveal any later epoch.
 */
static inline enum rf_claim_verdict rf_claim_check(const void *region,
						   const struct rf_area_id *id, __u32 volume,
						   __u64 epoch, __u32 node, __u64 incarnation,
						   struct rf_claim_facts *facts)
{
	const struct rf_disk_epoch *sector = region;
	struct rf_claim_facts f;
	int superseded = 0;
	__u32 i;

	__builtin_memset(&f, 0, sizeof(f));
	if (rf_record_check(sector, id, RF_KIND_EPOCH, volume, 0) == RF_RECORD_OK &&
	    rf_epoch_sane(sector, id->nodes)) {
		f.sector_epoch = rf_get64(sector->epoch);
		f.sector_incarnation = rf_get64(sector->incarnation);
		f.sector_owner = rf_get32(sector->owner);
		f.sector_state = rf_get32(sector->state);
		f.highest_decided = f.sector_epoch;
		superseded = rf_superseded_by_sector(epoch, f.sector_epoch);
	} else {
		f.unreadable++;
	}
	for (i = 1; i <= id->nodes; i++) {
		const struct rf_disk_ballot *b =
			(const void *)((const char *)region + (__u64)i * id->stride_bytes);
		__u64 instance;

		instance = rf_get64(b->instance);
		/*
		 * A Paxos ballot with an out-of-range epoch number counts as unreadable. It
		 * does not prove that a later epoch exists.
		 */
		if (rf_record_check(b, id, RF_KIND_BALLOT, volume, i) != RF_RECORD_OK ||
		    instance > RF_COUNT_MAX) {
			f.unreadable++;
			continue;
		}
		if (instance > f.highest_instance)
			f.highest_instance = instance;
		superseded |= rf_superseded_by_ballot(epoch, instance, rf_get64(b->bal));
	}
	if (RF_RULE(BALLOT_BEYOND, f.highest_instance > f.highest_decided + 1))
		f.highest_decided = f.highest_instance - 1;
	if (facts)
		*facts = f;
	if (superseded)
		return RF_CLAIM_SUPERSEDED;
	if (RF_RULE(UNREADABLE, f.unreadable))
		return RF_CLAIM_UNREADABLE;
	if (f.sector_epoch != epoch || f.sector_owner != node ||
	    f.sector_incarnation != incarnation)
		return RF_CLAIM_OTHER;
	return f.sector_state == RF_EPOCH_RELEASED ? RF_CLAIM_RELEASED : RF_CLAIM_OWNED;
}

#endif
