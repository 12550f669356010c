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

/* An array that gives no answer in this many rounds does not have a temporary error. */
#define RF_PR_UNANSWERED_MAX 10u

/* Only inspection.c writes this structure. It starts zeroed. */
struct rf_pr_inspection {
	struct rf_pr_inspection_job *job;
	uint64_t situation; /* Summarizes the paths and the reservation of the last round. */
	uint64_t started_ms;
	uint64_t ended_ms; /* The time at which a round was found complete; 0 = not yet. */
	unsigned rounds;
	/* Counts consecutive rounds without an answer. A new standby starts at the limit. */
	unsigned unanswered;
	bool is_running, expects_rejection;
	/* A path on which the array accepts this unregistered host, or "". */
	char unfenced_path[64];
};

/* Continue the checks after each read of the keys. Only the first round blocks. */
void rf_pr_inspect(struct rf_pr_inspection *n, struct rf_pr *p, bool is_first_lun);
void rf_pr_inspection_free(struct rf_pr_inspection *n);

#endif
