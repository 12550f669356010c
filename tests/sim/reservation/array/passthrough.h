/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts between the passthrough ioctls of Linux and the commands of target.h. */
#ifndef RF_TESTS_SIM_RESERVATION_ARRAY_PASSTHROUGH_H
#define RF_TESTS_SIM_RESERVATION_ARRAY_PASSTHROUGH_H

#include <linux/nvme_ioctl.h>
#include <scsi/sg.h>

#include "target.h"

/* Holds the result of one attempt to run a command. `host` is the Linux DID_* code. */
struct result {
	uint8_t host;
	struct pr_response response;
};
enum { DID_OK = 0, DID_NO_CONNECT = 1, DID_TIME_OUT = 3, DID_TRANSPORT_DISRUPTED = 0xe };

/* Returns false unless SG_IO carries a reservation command, an empty WRITE or a VERIFY. */
bool decode_sg_io(const struct sg_io_hdr *io, struct pr_command *o);
/* Stores the status, the sense data and the returned data as SG_IO does. */
void complete_sg_io(struct sg_io_hdr *io, const struct result *r);

/* Returns 0, or the NVMe status with which the controller rejects the command. */
int decode_nvme_command(const struct nvme_passthru_cmd *c, struct pr_command *o);
/* Stores the returned data, and returns the result of NVME_IOCTL_IO_CMD. */
int complete_nvme_command(const struct nvme_passthru_cmd *c, const struct result *r);

/* Decodes IOC_PR_RESERVE, IOC_PR_CLEAR, IOC_PR_PREEMPT or IOC_PR_PREEMPT_ABORT. */
bool decode_pr_ioctl(unsigned long request, const void *argument, struct pr_command *o);
/* Returns the result of that ioctl on NVMe. Linux 6.1 returns the raw status. */
int complete_pr_ioctl(const struct result *r, bool returns_raw_status);

#endif
