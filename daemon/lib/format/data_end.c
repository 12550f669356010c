/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The end of the data, see data_end.h. libblkid tells it from version 2.39 on (FSLASTBLOCK);
 * hosts have older ones.
 */
#include "data_end.h"

#include <string.h>

#include "bytes.h"

/* fs/ext4/ext4.h, struct ext4_super_block */
#define EXT_AT 1024
#define EXT_BLOCKS 0x4
#define EXT_LOG_BLOCK 0x18
#define EXT_MAGIC_AT 0x38
#define EXT_MAGIC 0xef53
#define EXT_INCOMPAT 0x60
#define EXT_INCOMPAT_64BIT 0x80u
#define EXT_BLOCKS_HIGH 0x150

/* fs/xfs/libxfs/xfs_format.h, struct xfs_dsb: big-endian */
#define XFS_BLOCK_BYTES 4
#define XFS_BLOCKS 8

/* lib/format_text/layout.h of LVM2: a label in one of the first sectors tells where in it the
 * header of the physical volume is, which begins with an id of 32 bytes and its size. */
#define LVM_SECTORS 4
#define LVM_HEADER 20
#define LVM_TYPE 24
#define LVM_ID_BYTES 32

static uint64_t product(uint64_t blocks, uint64_t block_bytes)
{
	return block_bytes && blocks <= INT64_MAX / block_bytes ? blocks * block_bytes : 0;
}

static uint64_t ext_end(const uint8_t *s)
{
	uint64_t blocks = rf_little_endian(s + EXT_BLOCKS, 4);
	uint64_t log = rf_little_endian(s + EXT_LOG_BLOCK, 4);

	if (rf_little_endian(s + EXT_MAGIC_AT, 2) != EXT_MAGIC || log > 6)
		return 0;
	if (rf_little_endian(s + EXT_INCOMPAT, 4) & EXT_INCOMPAT_64BIT)
		blocks |= rf_little_endian(s + EXT_BLOCKS_HIGH, 4) << 32;
	return product(blocks, 1024ull << log);
}

static uint64_t lvm_end(const uint8_t *label)
{
	uint64_t header = rf_little_endian(label + LVM_HEADER, 4);

	if (memcmp(label, "LABELONE", 8) || memcmp(label + LVM_TYPE, "LVM2 001", 8) ||
	    header > 512 - LVM_ID_BYTES - 8)
		return 0;
	return rf_little_endian(label + header + LVM_ID_BYTES, 8);
}

uint64_t rf_data_end(const uint8_t *head)
{
	uint64_t end = ext_end(head + EXT_AT);

	if (!end && !memcmp(head, "XFSB", 4))
		end = product(rf_big_endian(head + XFS_BLOCKS, 8),
			      rf_big_endian(head + XFS_BLOCK_BYTES, 4));
	for (unsigned sector = 0; sector < LVM_SECTORS && !end; sector++)
		end = lvm_end(head + sector * 512);
	return end <= INT64_MAX ? end : 0;
}
