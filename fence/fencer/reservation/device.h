/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A path of a real device, and how each kind of device is spoken to. */
#ifndef RF_FENCE_RESERVATION_DEVICE_H
#define RF_FENCE_RESERVATION_DEVICE_H

#include <stdio.h>

#include "reservation.h"

#define RF_PR_DATA_BYTES 16384u

/* What a path was asked, and what came of it. */
struct rf_pr_job {
	enum { RF_PR_COMMAND, RF_PR_LOOK, RF_PR_ABLE } what;
	enum rf_pr_verb verb;
	uint64_t own, other;
	uint64_t since_ms, took_ms;
	unsigned after; /* so many commands had been sent before */
	bool heard;     /* the answer was passed on */
	bool beside;    /* it may have been at the array with a command of another path */
	enum rf_pr_status status;
	struct rf_pr_look look;
	unsigned commands;
	struct rf_pr_able able;
};

struct rf_pr_dev_path {
	struct rf_pr_node node;
	int fd;
	bool no_full;    /* SCSI: READ FULL STATUS is unknown to it */
	bool no_aptpl;   /* it refuses registrations that ask to outlive a power loss */
	bool not_let_in; /* SCSI: the kernel refuses us, which was said */
	bool short_id;   /* NVMe: it knows this host by 64 bits, not 128 */
	struct rf_worker *worker; /* all from here on is its own while it works */
	struct rf_pr_job job;
	uint8_t data[RF_PR_DATA_BYTES];
};

/* A target that cannot keep registrations over a power loss: said once a path. */
static inline void rf_pr_forgetful(struct rf_pr_dev_path *p)
{
	if (!p->no_aptpl)
		fprintf(stderr,
			"ringfence-fencer: %s: the target forgets reservations when it loses "
			"power (no APTPL, PTPL)\n",
			p->node.name);
	p->no_aptpl = true;
}

/* ---- scsi.c ---- */

enum rf_pr_status rf_pr_scsi_command(struct rf_pr_dev_path *p, enum rf_pr_verb verb,
				     uint64_t own, uint64_t other);
enum rf_pr_status rf_pr_scsi_look(struct rf_pr_dev_path *p, struct rf_pr_look *look,
				  unsigned *commands);
enum rf_pr_status rf_pr_scsi_able(struct rf_pr_dev_path *p, struct rf_pr_able *able);

/* ---- nvme.c ---- */

enum rf_pr_status rf_pr_nvme_command(struct rf_pr_dev_path *p, enum rf_pr_verb verb,
				     uint64_t own, uint64_t other);
enum rf_pr_status rf_pr_nvme_look(struct rf_pr_dev_path *p, struct rf_pr_look *look,
				  unsigned *commands);
enum rf_pr_status rf_pr_nvme_able(struct rf_pr_dev_path *p, struct rf_pr_able *able);

#endif
