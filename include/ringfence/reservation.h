/* SPDX-License-Identifier: GPL-2.0-only OR BSD-2-Clause */
/*
 * Defines the layout of ringfence's persistent reservation keys (rule PR_KEY).
 *
 *   63..56  0x52 ('R')
 *   55..48  Tag of the volume. If a device of another volume or cluster is attached by
 *           mistake, the tag identifies its keys as foreign.
 *   47..40  Node ID, 1..RF_NODES_MAX.
 *   39      Set in the key of a volume, and clear in that of a pool. Release 0.4.0 reads
 *           this "unsettled" flag as an unfinished takeover or a change of the key.
 *   38..0   Epoch, never 0.
 *
 * The array test registers test keys, which consist of 0x4452 ('DR') and 48 random
 * bits.
 *
 * A key identifies one leadership. PREEMPT names the key that it removes, so it acts as a
 * compare-and-swap at the array. A delayed PREEMPT from a stale leader therefore matches no
 * key.
 */
#ifndef RINGFENCE_RESERVATION_H
#define RINGFENCE_RESERVATION_H

#include <linux/types.h>

#include "limits.h"

#define RF_PR_KEY_MAGIC 0x52ull
#define RF_PR_TEST_MAGIC 0x4452ull
#define RF_PR_UNSETTLED (1ull << 39)
#define RF_PR_EPOCH_MAX ((1ull << 39) - 1)

static inline __u64 rf_pr_key(__u8 tag, __u32 node, __u64 epoch)
{
	return RF_PR_KEY_MAGIC << 56 | (__u64)tag << 48 | (__u64)(node & 0xff) << 40 |
	       (epoch & RF_PR_EPOCH_MAX);
}

static inline __u64 rf_pr_key_epoch(__u64 key)
{
	return key & RF_PR_EPOCH_MAX;
}

static inline __u32 rf_pr_key_node(__u64 key)
{
	return (__u32)(key >> 40) & 0xff;
}

static_assert(RF_NODES_MAX <= 0xff, "A node ID must fit in 8 bits of a reservation key");

/*
 * Returns true if two reservation keys identify the same leadership. The comparison ignores the
 * unsettled flag, which release 0.4.0 changes within an epoch.
 */
static inline bool rf_pr_key_same(__u64 a, __u64 b)
{
	return !((a ^ b) & ~RF_PR_UNSETTLED);
}

/*
 * Returns true if `key` is a persistent reservation key that ringfence uses for a given volume.
 * `tag` is the 8-bit hash that identifies that volume within the key.
 */
static inline bool rf_pr_key_ours(__u64 key, __u8 tag)
{
	__u32 node = rf_pr_key_node(key);

	return key >> 56 == RF_PR_KEY_MAGIC && (__u8)(key >> 48) == tag && node >= 1 &&
	       node <= RF_NODES_MAX && rf_pr_key_epoch(key) != 0;
}

/*
 * Returns a reservation key for the array test. The low 8 bits are zero, so that the caller can
 * add a path number. Bit 47 is also zero, so that the caller can set it to get a key that is
 * not registered.
 */
static inline __u64 rf_pr_key_for_test(__u64 random)
{
	return RF_PR_TEST_MAGIC << 48 | (random & 0x7fffffffff00ull);
}

/*
 * Returns true if `key` belongs to an array test, which may still be running or may have been
 * killed.
 */
static inline bool rf_pr_key_test(__u64 key)
{
	return key >> 48 == RF_PR_TEST_MAGIC;
}

/*
 * Returns the volume tag for reservation keys, which is the FNV-1a hash of the area UUID and
 * the volume number, folded to 8 bits.
 */
static inline __u8 rf_pr_tag(const __u8 area[RF_UUID_BYTES], __u32 volume)
{
	__u32 h = 2166136261u;
	unsigned i;

	for (i = 0; i < RF_UUID_BYTES; i++)
		h = (h ^ area[i]) * 16777619u;
	for (i = 0; i < 4; i++)
		h = (h ^ (volume >> (8 * i) & 0xff)) * 16777619u;
	return (__u8)(h ^ h >> 8 ^ h >> 16 ^ h >> 24);
}

#endif
