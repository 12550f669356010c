/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares functions that access the mailboxes without a daemon. A mailbox is a record on the
 * quorum disks through which a node receives requests. A request counts as stored on a disk
 * only after a durable write has completed and the same record has been read back. Each error
 * message names the disk, the record and the cause.
 */
#ifndef RF_TOOLS_CLI_LIB_FENCE_MAILBOX_H
#define RF_TOOLS_CLI_LIB_FENCE_MAILBOX_H

#include "tools/cli/lib/disk/disk.h"

/*
 * Opens the disks of one quorum area for writing. A disk that cannot be opened is reported and
 * skipped. Returns 0 if a majority of the area's disks is open, and an exit code otherwise. On
 * success, every disk in `set` is verified to belong to the area, so callers can count these
 * disks towards a majority.
 */
int mailbox_open(struct disk_set *set, unsigned count, const char *const paths[]);

/*
 * Holds the stop and maintenance requests for one node, combined from all quorum disks. Each
 * disk stores these requests in a per-node record, the mailbox.
 */
struct mailbox_state {
	/*
	 * Counts the quorum disks on which the node's record for stop and maintenance requests
	 * (mailbox) is valid.
	 */
	unsigned readable;
	/*
	 * Counts the quorum disks on which the node's record for stop and maintenance requests
	 * (mailbox) is corrupt or unreadable.
	 */
	unsigned unreadable;
	/*
	 * Holds the highest sequence number in any valid copy of the node's record for stop and
	 * maintenance requests (mailbox).
	 */
	uint64_t seq;
	/*
	 * `stops` is the number of quorum disks that hold a stop request for the node, and
	 * `stop` holds the request from each of these disks.
	 */
	unsigned stops;
	struct rf_mailbox stop[RF_DISKS_MAX];
	/* Holds each disk's announcement (rule FENCE_RACE). `from` is 0 if there is none. */
	struct rf_mailbox announcement[RF_DISKS_MAX];
	/*
	 * Holds the newest request from `ringfence maintenance`, which turns maintenance mode
	 * on or off.
	 */
	struct rf_maintenance maintenance;
};
void mailbox_read(const struct disk_set *set, uint32_t node, struct mailbox_state *out);
/* Reads a node's mailbox and slot. Returns false unless a majority of each is readable. */
bool mailbox_read_node(const struct disk_set *set, uint32_t node, struct mailbox_state *box,
		       struct rf_slot *slot);
/* Returns true if the incarnation in `slot` has a stop request, or still follows one. */
bool mailbox_is_fenced(const struct mailbox_state *box, const struct rf_slot *slot);

/*
 * Writes a stop or maintenance request to the node's request record (mailbox) on every quorum
 * disk. Returns the number of disks from which the request was read back correctly.
 */
unsigned mailbox_write(const struct disk_set *set, uint32_t node, const struct rf_mailbox *m);
/*
 * Returns the number of quorum disks that currently store the request `m`, or a newer stop
 * request for the same daemon run (incarnation).
 */
unsigned mailbox_count_stored(const struct disk_set *set, uint32_t node,
			      const struct rf_mailbox *m);

/*
 * Reads a node's slot from all quorum disks and keeps the newest copy. Returns false unless the
 * slot is readable on a majority of the disks.
 */
bool mailbox_read_slot(const struct disk_set *set, uint32_t node, struct rf_slot *slot);

/*
 * This callback is called before disk I/O, with the device and a description of the operation.
 * If the I/O hangs in the kernel, the parent process uses this information in its error
 * message.
 */
extern void (*mailbox_set_activity)(const char *path, const char *what);

#endif
