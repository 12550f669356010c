/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A path of a real device, and how each kind of device is spoken to. */
#ifndef RF_FENCE_FENCER_RESERVATION_DEVICE_H
#define RF_FENCE_FENCER_RESERVATION_DEVICE_H

#include <stdio.h>

#include "reservation.h"

#define RF_PR_DATA_BYTES 16384u

/* What a path was asked, and what came of it. */
struct rf_pr_job {
	enum { RF_PR_JOB_COMMAND, RF_PR_JOB_READ_STATE, RF_PR_JOB_READ_CAPS } type;
	enum rf_pr_verb verb;
	uint64_t own, other;
	uint64_t started_ms, duration_ms;
	unsigned sequence;   /* so many commands had been sent before */
	bool collected;      /* the answer was passed on */
	bool was_concurrent; /* it may have been at the array with a command of another path */
	enum rf_pr_status status;
	struct rf_pr_state state;
	unsigned commands;
	struct rf_pr_caps caps;
};

struct rf_pr_dev_path {
	struct rf_pr_blockdev blockdev;
	int fd;
	bool lacks_full_status; /* SCSI: READ FULL STATUS is unknown to it */
	bool lacks_aptpl;       /* it refuses registrations that ask to outlive a power loss */
	bool eperm_logged;      /* SCSI: the kernel refuses us, which was said */
	bool has_short_host_id; /* NVMe: it knows this host by 64 bits, not 128 */
	struct rf_worker *worker; /* all from here on is its own while it works */
	struct rf_pr_job job;
	uint8_t data[RF_PR_DATA_BYTES];
};

/* A target that cannot keep registrations over a power loss: said once a path. */
static inline void rf_pr_mark_no_aptpl(struct rf_pr_dev_path *p)
{
	if (!p->lacks_aptpl)
		fprintf(stderr,
			"ringfence-fencer: %s: the target forgets reservations when it loses "
			"power (no APTPL, PTPL)\n",
			p->blockdev.name);
	p->lacks_aptpl = true;
}

/* ---- scsi.c ---- */

enum rf_pr_status rf_pr_scsi_command(struct rf_pr_dev_path *p, enum rf_pr_verb verb,
				     uint64_t own, uint64_t other);
enum rf_pr_status rf_pr_scsi_read_state(struct rf_pr_dev_path *p, struct rf_pr_state *state,
					unsigned *commands);
enum rf_pr_status rf_pr_scsi_read_caps(struct rf_pr_dev_path *p, struct rf_pr_caps *caps);

/* ---- nvme.c ---- */

enum rf_pr_status rf_pr_nvme_command(struct rf_pr_dev_path *p, enum rf_pr_verb verb,
				     uint64_t own, uint64_t other);
enum rf_pr_status rf_pr_nvme_read_state(struct rf_pr_dev_path *p, struct rf_pr_state *state,
					unsigned *commands);
enum rf_pr_status rf_pr_nvme_read_caps(struct rf_pr_dev_path *p, struct rf_pr_caps *caps);

#endif
