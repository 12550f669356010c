/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts a higher epoch for a volume whose claim region has lost a record. The code does no
 * I/O, so that the simulator can run it. */
#ifndef RF_TOOLS_REPAIR_NEW_EPOCH_H
#define RF_TOOLS_REPAIR_NEW_EPOCH_H

#include "daemon/lib/area/records.h"

/* What the records of one volume still name. */
struct later {
	uint64_t sector, ballots; /* highest epoch, highest instance, */
	uint64_t past;            /* and highest epoch of its states and history */
	uint64_t seq;             /* of the claim region */
	bool lost;                /* a record is gone that may have named a higher one */
};

/* One record of the volume, from one disk; raw NULL: it cannot be read. */
void later_see(struct later *l, const struct rf_super *s, const struct record *r,
	       const void *raw);
/* Something was put back from a copy: the next claim would be for an epoch that was used, or
 * breaks promises that were made. */
bool later_went_back(const struct later *l);
/* The epoch to open: above everything that anybody can have entered, and above `above`,
 * 0 = none. Returns 0 when there is none left. */
uint64_t later_epoch(const struct later *l, uint64_t above, uint64_t unix_ns);
/* The epoch sector, or a ballot, as it has to be then. */
void later_encode(void *raw, const struct rf_super *s, const struct record *r,
		  const struct later *l, uint64_t epoch, uint64_t unix_ns);

#endif
