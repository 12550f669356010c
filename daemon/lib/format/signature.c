/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Recognizes foreign signatures and writes the guard signature. See signature.h. */
#include <string.h>

#include "codec_bytes.h"
#include "daemon/lib/format/change_record.h"
#include "signature.h"

#define EXT_MAGIC_OFFSET 0x438u

/*
 * libblkid does not know ringfence, and the superblock occupies the sector of a partition
 * table. The guard therefore has the form of an external ext4 journal, which has a label and
 * which no program mounts or assembles automatically. The guard is the part from s_magic to
 * s_volume_name of struct ext4_super_block (Documentation/filesystems/ext4/super.rst in Linux).
 */
static const struct {
	uint8_t fields[0x40];
	char label[16];
} guard = {
	/* Set s_magic, and INCOMPAT_JOURNAL_DEV in s_feature_incompat. */
	{0x53, 0xef, [0x28] = 0x08},
	RF_GUARD_LABEL,
};

bool rf_record_has_magic(const void *record)
{
	return !memcmp(record, "RFNC", 4);
}

/* Detect the formats whose tools may leave most of the area in place. */
static bool has_foreign_signature(const uint8_t *head)
{
	static const struct {
		uint16_t offset, bytes;
		char magic[11];
	} signatures[] = {
		{0, 4, "XFSB"},           {0, 4, "LUKS"},
		{510, 2, "\x55\xaa"}, /* Partition tables, FAT and NTFS. */
		{512, 8, "LABELONE"}, /* LVM. */
		{4086, 10, "SWAPSPACE2"},
	};
	const uint8_t *ext = head + EXT_MAGIC_OFFSET;

	for (size_t i = 0; i < sizeof(signatures) / sizeof(*signatures); i++)
		if (!memcmp(head + signatures[i].offset, signatures[i].magic,
			    signatures[i].bytes))
			return true;
	return !memcmp(ext, guard.fields, 2) && memcmp(ext, &guard, sizeof(guard));
}

bool rf_head_is_overwritten(const uint8_t *head, uint32_t stride_bytes)
{
	struct rf_super super;

	if (rf_super_decode(head, &super) == RF_RECORD_OK)
		return false;
	/* The slot proves nothing, because node 1 may have rewritten it. */
	return has_foreign_signature(head) ||
	       (!rf_record_has_magic(head) && !rf_record_has_magic(head + 2 * stride_bytes));
}

bool rf_device_header_is_overwritten(const uint8_t *head, const struct rf_super *area)
{
	struct rf_super super;

	if (rf_super_decode(head, &super) == RF_RECORD_OK)
		return !rf_uuid_equal(rf_super_origin(&super), rf_super_origin(area));
	return rf_head_is_overwritten(head, area->id.stride_bytes);
}

bool rf_guard_add(void *first_stride)
{
	uint8_t *at = (uint8_t *)first_stride + EXT_MAGIC_OFFSET;

	/* Preserve the first path of a change record and its terminating NUL. wipefs erases
	 * only s_magic. */
	if (!is_all_zero(at - 1, 3))
		return false;
	memcpy(at, &guard, sizeof(guard));
	return true;
}

void rf_guard_remove(void *first_stride)
{
	uint8_t *at = (uint8_t *)first_stride + EXT_MAGIC_OFFSET;

	if (!memcmp(at, &guard, sizeof(guard)))
		memset(at, 0, sizeof(guard));
}
