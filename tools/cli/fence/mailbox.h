/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares direct access to the mailboxes on the quorum disks, which needs no daemon.
 *
 * A request counts as stored on a disk only if the durable write has completed and the record
 * that is read back matches. Each error message names the disk, the record and the cause.
 */
#ifndef RF_TOOLS_CLI_FENCE_MAILBOX_H
#define RF_TOOLS_CLI_FENCE_MAILBOX_H

#include "tools/cli/disk/disk.h"

/*
 * Opens the quorum disks of one area for writing. A disk that cannot be opened is reported and
 * skipped. Returns 0 if a majority of the area's disks is open, and an exit code otherwise. The
 * set then contains only members of the area, so disk counts can be compared with
 * rf_area_majority().
 */
int mailbox_open(struct disk_set *set, unsigned count, const char *const paths[]);

/* Holds the contents of a node's mailbox, combined from all quorum disks. */
struct mailbox_state {
	unsigned readable;   /* Counts the valid copies. */
	unsigned unreadable; /* Counts the copies that are corrupt or unreadable. */
	uint64_t seq;        /* Holds the highest sequence number of all valid copies. */
	/* Counts the copies that contain a stop request. `stop` holds those copies. */
	unsigned stops;
	struct rf_mailbox stop[RF_DISKS_MAX];
	struct rf_maintenance maintenance; /* Holds the newest maintenance setting. */
};
void mailbox_read(const struct disk_set *set, uint32_t node, struct mailbox_state *out);

/*
 * Writes a request to a node's mailbox on every disk. Returns the number of disks on which the
 * request was verified.
 */
unsigned mailbox_write(const struct disk_set *set, uint32_t node, const struct rf_mailbox *m);
/*
 * Returns the number of disks that currently hold the request `m`, or a later stop request for
 * the same incarnation.
 */
unsigned mailbox_count_stored(const struct disk_set *set, uint32_t node,
			      const struct rf_mailbox *m);

/*
 * Reads the newest copy of a node's slot. Returns false unless a majority of the copies is
 * readable.
 */
bool mailbox_read_slot(const struct disk_set *set, uint32_t node, struct rf_slot *slot);

/*
 * Records the current disk operation, so that the parent of a worker process can name the
 * operation if the worker hangs in the kernel.
 */
extern void (*mailbox_set_activity)(const char *path, const char *what);

#endif
