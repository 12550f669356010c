/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements passthrough.h (drivers/scsi/scsi_ioctl.c and drivers/nvme/host/pr.c). */
#include <linux/pr.h>
#include <string.h>
#include <sys/ioctl.h>

#include "passthrough.h"

enum { WRITE_10 = 0x2a, VERIFY_10 = 0x2f, PR_IN = 0x5e, PR_OUT = 0x5f };
enum { NVME_FLUSH = 0, NVME_REGISTER = 0x0d, NVME_REPORT = 0x0e };
enum {
	NVME_PATH_ABORTED = 0x371,
	NVME_INVALID_OPCODE = 0x4001,
	NVME_INVALID_FIELD = 0x4002,
	NVME_HOST_ID_FORMAT = 0x4018,
	NVME_CONFLICT = 0x4083,
};
/* These values are from enum pr_status in Linux 6.4, which older headers lack. */
enum { STS_IOERR = 0x2, STS_CONFLICT = 0x18, STS_PATH_FAILED = 0x10000 };

static uint64_t load_be64(const uint8_t *p)
{
	uint64_t v = 0;

	for (unsigned i = 0; i < 8; i++)
		v = v << 8 | p[i];
	return v;
}

static void store_le(uint8_t *to, uint64_t value, unsigned bytes)
{
	for (unsigned i = 0; i < bytes; i++)
		to[i] = (uint8_t)(value >> (8 * i));
}

bool decode_sg_io(const struct sg_io_hdr *io, struct pr_command *o)
{
	const uint8_t *cdb = io->cmdp, *out = io->dxferp;

	*o = (struct pr_command){.in = cdb[0] == PR_IN,
				 .action = cdb[1] & 0x1f,
				 .timeout_us = io->timeout * 1000ull};
	if (cdb[0] == PR_OUT) {
		o->type = cdb[2] & 0xf;
		o->key = load_be64(out);
		o->other = load_be64(out + 8);
		o->aptpl = out[20] & 1;
	} else if (cdb[0] == WRITE_10 && !io->dxfer_len) {
		o->action = OUT_EMPTY_WRITE;
	} else if (cdb[0] == VERIFY_10) {
		o->action = OUT_VERIFY;
	} else {
		return o->in;
	}
	return true;
}

void complete_sg_io(struct sg_io_hdr *io, const struct result *r)
{
	const struct pr_response *a = &r->response;

	io->host_status = r->host;
	io->status = r->host ? 0 : a->status;
	io->driver_status = io->sb_len_wr = 0;
	io->resid = (int)io->dxfer_len;
	if (io->status == SAM_CHECK) {
		const uint8_t sense[18] = {0x70, [2] = a->sense, [7] = 10, [12] = a->asc,
					   [13] = a->ascq};

		io->driver_status = 8; /* DRIVER_SENSE */
		io->sb_len_wr = io->mx_sb_len < sizeof(sense) ? io->mx_sb_len : sizeof(sense);
		memcpy(io->sbp, sense, io->sb_len_wr);
	} else if (!r->host && io->dxfer_direction == SG_DXFER_FROM_DEV) {
		size_t bytes = a->bytes < io->dxfer_len ? a->bytes : io->dxfer_len;

		memcpy(io->dxferp, a->data, bytes);
		io->resid = (int)(io->dxfer_len - bytes);
	} else if (!r->host) {
		io->resid = 0;
	}
}

static uint8_t *get_nvme_data(const struct nvme_passthru_cmd *c)
{
	return (uint8_t *)(uintptr_t)c->addr; // NOLINT
}

int decode_nvme_command(const struct nvme_passthru_cmd *c, struct pr_command *o)
{
	uint64_t key[2];

	switch (c->opcode) {
	case NVME_FLUSH:
		*o = (struct pr_command){.action = OUT_EMPTY_WRITE};
		return 0;
	case NVME_REGISTER:
		/* CPTPL 3 enables persistence through power loss. */
		memcpy(key, get_nvme_data(c), sizeof(key));
		*o = (struct pr_command){.action = OUT_REGISTER,
					 .key = key[0],
					 .other = (c->cdw10 & 7) == 1 ? 0 : key[1],
					 .aptpl = c->cdw10 >> 30 == 3};
		return 0;
	case NVME_REPORT:
		*o = (struct pr_command){.in = true, .action = IN_READ_FULL_STATUS};
		return c->cdw11 & 1 ? 0 : NVME_HOST_ID_FORMAT;
	default:
		return NVME_INVALID_OPCODE;
	}
}

static int get_nvme_status(const struct result *r)
{
	if (r->host)
		return NVME_PATH_ABORTED;
	if (r->response.status == SAM_CONFLICT)
		return NVME_CONFLICT;
	return r->response.status == SAM_GOOD ? 0 : NVME_INVALID_FIELD;
}

/* Converts a READ FULL STATUS response to a report with 128-bit host identifiers. */
static void build_nvme_report(const struct pr_response *a, uint8_t *to, size_t bytes)
{
	const size_t n = a->bytes / 24;

	memset(to, 0, bytes);
	store_le(to, load_be64(a->data) >> 32, 4);
	store_le(to + 5, n, 2);
	for (size_t i = 0; i < n && 64 * (i + 2) <= bytes; i++) {
		const uint8_t *d = a->data + 8 + 24 * i;
		uint8_t *e = to + 64 * (i + 1);

		e[2] = d[12];
		if (d[12])
			to[4] = d[13] - 2; /* The SCSI types 5 and 7 are 3 and 5 in NVMe. */
		store_le(e + 8, load_be64(d), 8);
	}
}

int complete_nvme_command(const struct nvme_passthru_cmd *c, const struct result *r)
{
	const int status = get_nvme_status(r);

	if (!status && c->opcode == NVME_REPORT)
		build_nvme_report(&r->response, get_nvme_data(c), c->data_len);
	return status;
}

static unsigned get_scsi_type(uint32_t type)
{
	return type == PR_WRITE_EXCLUSIVE_ALL_REGS ? ALL_REGISTRANTS : REGISTRANTS_ONLY;
}

bool decode_pr_ioctl(unsigned long request, const void *argument, struct pr_command *o)
{
	const struct pr_reservation *reservation = argument;
	const struct pr_preempt *preempt = argument;
	const struct pr_clear *clear = argument;

	if (request == IOC_PR_RESERVE)
		*o = (struct pr_command){.action = OUT_RESERVE,
					 .type = get_scsi_type(reservation->type),
					 .key = reservation->key};
	else if (request == IOC_PR_CLEAR)
		*o = (struct pr_command){.action = OUT_CLEAR, .key = clear->key};
	else if (request == IOC_PR_PREEMPT || request == IOC_PR_PREEMPT_ABORT)
		*o = (struct pr_command){
			.action = request == IOC_PR_PREEMPT ? OUT_PREEMPT : OUT_PREEMPT_ABORT,
			.type = get_scsi_type(preempt->type),
			.key = preempt->old_key,
			.other = preempt->new_key};
	else
		return false;
	return true;
}

int complete_pr_ioctl(const struct result *r, bool returns_raw_status)
{
	const int status = get_nvme_status(r);

	if (returns_raw_status || !status)
		return status;
	if (status == NVME_PATH_ABORTED)
		return STS_PATH_FAILED;
	return status == NVME_CONFLICT ? STS_CONFLICT : STS_IOERR;
}
