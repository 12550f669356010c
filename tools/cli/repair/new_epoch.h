/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts a higher epoch for a volume whose claim region has lost a record. The code does no
 * I/O, so that the simulator can run it. */
#ifndef RF_TOOLS_CLI_REPAIR_NEW_EPOCH_H
#define RF_TOOLS_CLI_REPAIR_NEW_EPOCH_H

#include "daemon/lib/area/records.h"

/* What the records of one volume still name. */
struct epoch_scan {
	uint64_t sector, ballots; /* highest epoch, highest instance, */
	uint64_t history;         /* and highest epoch of its states and history */
	uint64_t seq;             /* of the claim region */
	bool has_lost_record;     /* a record is gone that may have named a higher one */
};

/* One record of the volume, from one disk; raw NULL: it cannot be read. */
void epoch_scan_add_record(struct epoch_scan *l, const struct rf_super *s,
			   const struct record *r, const void *raw);
/* Something was put back from a copy: the next claim would be for an epoch that was used, or
 * breaks promises that were made. */
bool epoch_scan_shows_rollback(const struct epoch_scan *l);
/* The epoch to open: above everything that anybody can have entered, and above `above`,
 * 0 = none. Returns 0 when there is none left. */
uint64_t epoch_scan_next_epoch(const struct epoch_scan *l, uint64_t above, uint64_t unix_ns);
/* The epoch sector, or a ballot, as it has to be then. */
void epoch_scan_encode_claim(void *raw, const struct rf_super *s, const struct record *r,
			     const struct epoch_scan *l, uint64_t epoch, uint64_t unix_ns);

#endif
