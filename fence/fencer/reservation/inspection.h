/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Repeats two checks of the array in the background. Each host reads the firmware revision. A
 * standby also sends a write that changes no data, and expects the array to reject it. Its
 * identity at the array can change at any time, as when a guest migrates to the hypervisor of
 * the leader (do_pr_out() in QEMU's scsi/qemu-pr-helper.c registers the hypervisor's ports).
 */
#ifndef RF_FENCE_FENCER_RESERVATION_INSPECTION_H
#define RF_FENCE_FENCER_RESERVATION_INSPECTION_H

#include "reservation.h"

/* Only inspection.c writes this structure. It starts zeroed. */
struct rf_pr_inspection {
	struct rf_pr_inspection_job *job;
	uint64_t situation; /* Summarizes the paths and the reservation of the last round. */
	uint64_t started_ms;
	uint64_t ended_ms; /* The time at which a round was found complete; 0 = not yet. */
	unsigned rounds;
	unsigned unanswered; /* Counts the consecutive rounds in which the write only failed. */
	bool is_running, expects_rejection;
	bool is_unconfirmed; /* The array has left the write unanswered for a long time. */
	/* A path on which the array accepts this unregistered host, or "". */
	char unfenced_path[64];
};

/*
 * Start or evaluate a round, without blocking. Call this after each read of the keys. Return
 * true while the result of a write is outstanding.
 */
bool rf_pr_inspect(struct rf_pr_inspection *n, struct rf_pr *p, bool is_first_lun);
void rf_pr_inspection_free(struct rf_pr_inspection *n);

#endif
