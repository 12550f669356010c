/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements caching.h. The setting "temporary write back" changes only the kernel's view
 * (cache_type_store() in drivers/scsi/sd.c). Unlike a rescan, it leaves the restrictions of
 * restrict.c in place, and it outlasts a rescan while the host is fenced.
 */
#include <scsi/sg.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include "caching.h"
#include "daemon/lib/sys/block.h"
#include "multipath.h"
#include "ringfence/error.h"

#define MODE_SENSE_6 0x1a
#define MODE_SENSE_10 0x5a
#define NO_BLOCK_DESCRIPTORS 0x08
#define CACHING_PAGE 0x08
#define PAGE_CODE_MASK 0x7f /* This includes the bit that marks a subpage. */
#define WRITE_CACHE_ENABLED 0x04
#define DATA_BYTES 192u
#define TIMEOUT_MS 30000u
#define ATTENTIONS_MAX 8u

/* Return false only if the data contains a caching page that shows no write cache. */
static bool may_have_write_cache(const uint8_t *data, size_t bytes, uint8_t opcode)
{
	const size_t page =
		opcode == MODE_SENSE_6 ? 4u + data[3] : 8u + (data[6] << 8) + data[7];

	return page + 3 > bytes || (data[page] & PAGE_CODE_MASK) != CACHING_PAGE ||
	       data[page + 2] & WRITE_CACHE_ENABLED;
}

static enum rf_pr_status read_caching_page(int fd, uint8_t opcode, bool *may_cache)
{
	uint8_t cdb[10] = {opcode, NO_BLOCK_DESCRIPTORS, CACHING_PAGE};
	uint8_t data[DATA_BYTES] = {0}, sense[64] = {0};
	struct sg_io_hdr io = {.interface_id = 'S',
			       .dxfer_direction = SG_DXFER_FROM_DEV,
			       .cmd_len = opcode == MODE_SENSE_6 ? 6 : 10,
			       .mx_sb_len = sizeof(sense),
			       .dxfer_len = sizeof(data),
			       .dxferp = data,
			       .cmdp = cdb,
			       .sbp = sense,
			       .timeout = TIMEOUT_MS};
	enum rf_pr_status s = RF_PR_ATTENTION;

	cdb[io.cmd_len - 2] = sizeof(data);
	for (unsigned n = 0; n < ATTENTIONS_MAX && s == RF_PR_ATTENTION; n++)
		s = ioctl(fd, SG_IO, &io) ? RF_PR_FAILED
					  : rf_pr_decode_scsi_status(io.host_status, io.status,
								     sense, io.sb_len_wr);
	if (s == RF_PR_OK)
		*may_cache =
			io.resid < 0 || io.resid > (int)sizeof(data) ||
			may_have_write_cache(data, sizeof(data) - (size_t)io.resid, opcode);
	return s;
}

/* A needless flush costs only time, so an array that gives no clear answer gets flushes. */
static enum rf_pr_status query_write_cache(int fd, bool *may_cache)
{
	enum rf_pr_status s = read_caching_page(fd, MODE_SENSE_6, may_cache);

	if (s == RF_PR_UNSUPPORTED)
		s = read_caching_page(fd, MODE_SENSE_10, may_cache);
	if (s == RF_PR_FAILED || s == RF_PR_ATTENTION)
		return s;
	/* The kernel also sends no flush to a disk that has no caching page. */
	if (s != RF_PR_OK)
		*may_cache = s != RF_PR_UNSUPPORTED;
	return RF_PR_OK;
}

static bool sends_flushes(const struct rf_block *block)
{
	return rf_block_matches(block, "queue/write_cache", "write back");
}

/* A dm device adopts the write cache only with a new table (dm_table_set_restrictions()). */
static int update_map(const struct rf_pr_blockdev *path)
{
	char table[RF_PR_TABLE_BYTES];
	struct rf_block map;
	int rc;

	if (!path->map || rf_block_find(&map, "/sys", path->map) || sends_flushes(&map))
		return 0;
	rc = rf_pr_multipath_read_table(path->map, table);
	if (rc || !rf_pr_table_has_path(table, makedev(path->major, path->minor)))
		return rc;
	return rf_pr_multipath_load_table(path->map, table);
}

enum rf_pr_status rf_pr_adopt_write_cache(int fd, const struct rf_pr_blockdev *path)
{
	struct rf_block disk;
	int rc;

	/* No reservation affects Identify, from which NVMe hosts learn of the cache. */
	if (path->is_nvme)
		return RF_PR_OK;
	rc = rf_block_find(&disk, "/sys", makedev(path->major, path->minor));
	if (!rc && !sends_flushes(&disk)) {
		bool may_cache;
		const enum rf_pr_status s = query_write_cache(fd, &may_cache);

		if (s != RF_PR_OK || !may_cache)
			return s;
		rc = rf_block_write(&disk, "device/scsi_disk/*/cache_type",
				    "temporary write back\n");
		if (!rc)
			fprintf(stderr,
				"ringfence-fencer: %s: The kernel had not detected the write "
				"cache of the LUN. Flushes are now enabled.\n",
				path->name);
	}
	rc = rc ?: update_map(path);
	if (rc)
		fprintf(stderr,
			"ringfence-fencer: %s: Failed to enable flushes: %s. Check the path "
			"and "
			"the kernel log.\n",
			path->name, rf_error_text(-rc));
	return rc ? RF_PR_FAILED : RF_PR_OK;
}
