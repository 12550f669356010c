/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names the files that record changes to a multipath device for the next fencer process. */
#ifndef RF_FENCE_FENCER_RESERVATION_HOLD_STATE_H
#define RF_FENCE_FENCER_RESERVATION_HOLD_STATE_H

#include <inttypes.h>
#include <stdio.h>
#include <sys/sysmacros.h>
#include <sys/types.h>

#include "daemon/lib/area/withdrawn_paths.h"
#include "paths.h"

/* Marks a multipath device that queues I/O only because of the path guard. */
#define RF_PR_QUEUEING_MARKER "queueing"
#define RF_PR_STATE_NAME_BYTES 96u

static inline void rf_pr_format_state_name(char name[RF_PR_STATE_NAME_BYTES], const char *kind,
					   dev_t device, uint64_t diskseq)
{
	snprintf(name, RF_PR_STATE_NAME_BYTES, RF_PR_STATE_DIR "/%s-%u:%u-%" PRIu64, kind,
		 major(device), minor(device), diskseq);
}

/* Name the record of a withdrawn path (hold_kernel.c). */
static inline void rf_pr_format_record_name(char name[RF_PR_STATE_NAME_BYTES],
					    const struct rf_pr_blockdev *path)
{
	rf_pr_format_state_name(name, "withdrawn", makedev(path->major, path->minor),
				path->diskseq);
}

#endif
