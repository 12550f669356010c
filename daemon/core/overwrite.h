/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the detection of quorum disks whose area another program has overwritten. */
#ifndef RF_DAEMON_CORE_OVERWRITE_H
#define RF_DAEMON_CORE_OVERWRITE_H

#include "core.h"

struct disk_op;
struct volume;

struct overwrite {
	uint8_t disks;   /* Bitmap of the disks that no longer hold the area. */
	uint8_t headers; /* Bitmap of the disks whose device header is lost. */
	/* Bitmap of the disks whose writes wait for a read of the head of the area. */
	uint8_t suspected;
	/* Last time that a record was missing on each disk; 0 = never. */
	uint64_t missing_ns[RF_DISKS_MAX];
	/* Last time that a read of the head was submitted to each disk. */
	uint64_t checked_ns[RF_DISKS_MAX];
};

/* Start to check the head of the area on every disk. */
void rf_overwrite_check_all(struct rf_core *c);
/* Check the disk if a completed read lacks a record. Call this before the read is processed. */
void rf_overwrite_inspect_read(struct rf_core *c, const struct disk_op *op,
			       const uint8_t *read);
void rf_overwrite_on_head(struct rf_core *c, struct volume *v, const struct disk_op *op,
			  const uint8_t *head);
/* Record the disks on which another program has overwritten the device header. */
void rf_overwrite_on_headers(struct rf_core *c, uint8_t disks);
void rf_overwrite_tick(struct rf_core *c);
bool rf_overwrite_blocks_writes(const struct rf_core *c, uint32_t disk);
/* Return true if a majority of the disks is overwritten. */
bool rf_overwrite_is_fatal(const struct rf_core *c);

#endif
