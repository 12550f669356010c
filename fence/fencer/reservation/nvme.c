/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reservations of an NVMe namespace: linux/pr.h to reserve and preempt, commands of our own to
 * register and to read (the ioctls that read came with Linux 6.19). Each is one attempt:
 * nvme_init_request() sets REQ_FAILFAST_DRIVER, with which nvme_decide_disposition()
 * (drivers/nvme/host/core.c) repeats nothing.
 *
 * None has a time-out of its own. A command that times out costs the whole controller its
 * connection, and everybody's data with it (nvme_tcp_timeout() of tcp.c, and its likes in
 * rdma.c and pci.c): that is for the time-out of data to decide, which holds without one.
 */
#include <endian.h>
#include <errno.h>
#include <linux/nvme_ioctl.h>
#include <linux/pr.h>
#include <string.h>
#include <sys/ioctl.h>

#include "device.h"

#define OPCODE_RESV_REGISTER 0x0d
enum { RREGA_REGISTER = 0, RREGA_UNREGISTER = 1, RREGA_REPLACE = 2 }; /* RREGA */
#define CPTPL_PERSIST (3u << 30) /* CPTPL: through power loss */
#define STATUS_DNR 0x4000        /* "do not retry": no enum pr_status has it */
#define OPCODE_RESV_REPORT 0x0e
#define REPORT_EXTENDED 1u
#define OPCODE_IDENTIFY 0x06
#define IDENTIFY_BYTES 4096u
#define RESCAP_OFFSET 31u
#define STATUS_CODE_MASK 0x7ff
#define STATUS_INVALID_OPCODE 0x01
#define STATUS_HOST_ID_FORMAT 0x18

/* ---- changing ---- */

static enum rf_pr_status run_pr_ioctl(const struct rf_pr_dev_path *p, unsigned long request,
				      void *arg)
{
	int r = ioctl(p->fd, request, arg);

	return rf_pr_decode_nvme_status(r, errno);
}

static enum rf_pr_status send_nvme_register(const struct rf_pr_dev_path *p, uint64_t own,
					    uint64_t other, uint32_t action)
{
	uint64_t data[2] = {htole64(own), htole64(other)};
	int r, nsid = ioctl(p->fd, NVME_IOCTL_ID);
	struct nvme_passthru_cmd c = {.opcode = OPCODE_RESV_REGISTER,
				      .nsid = (uint32_t)nsid,
				      .addr = (uintptr_t)data,
				      .data_len = sizeof(data),
				      .cdw10 = action};

	if (nsid <= 0)
		return RF_PR_FAILED;
	r = ioctl(p->fd, NVME_IOCTL_IO_CMD, &c);
	return rf_pr_decode_nvme_status(r > 0 ? r | STATUS_DNR : r, errno);
}

/*
 * linux/pr.h would always ask the target to keep the registration through a power loss, which
 * one that cannot refuses (NVMe base specification, Reservation Register: CPTPL). And it would
 * not unregister but replace the key by 0, and who is registered with 0 can write.
 */
static enum rf_pr_status register_nvme_key(struct rf_pr_dev_path *p, uint64_t own,
					   uint64_t other)
{
	uint32_t action = !other ? RREGA_UNREGISTER : own ? RREGA_REPLACE : RREGA_REGISTER;
	enum rf_pr_status s = RF_PR_UNSUPPORTED;

	if (other && !p->lacks_aptpl)
		s = send_nvme_register(p, own, other, action | CPTPL_PERSIST);
	if (s != RF_PR_UNSUPPORTED)
		return s;
	s = send_nvme_register(p, own, other, action);
	if (other && s != RF_PR_UNSUPPORTED)
		rf_pr_mark_no_aptpl(p);
	return s;
}

enum rf_pr_status rf_pr_nvme_command(struct rf_pr_dev_path *p, enum rf_pr_verb verb,
				     uint64_t own, uint64_t other)
{
	struct pr_reservation res = {.key = own, .type = PR_WRITE_EXCLUSIVE_REG_ONLY};
	/* old_key is the own one here, new_key the victim's: pr.rst reads otherwise */
	struct pr_preempt pre = {
		.old_key = own, .new_key = other, .type = PR_WRITE_EXCLUSIVE_REG_ONLY};

	switch (verb) {
	case RF_PR_REGISTER:
		return register_nvme_key(p, own, other);
	case RF_PR_RESERVE:
		return run_pr_ioctl(p, IOC_PR_RESERVE, &res);
	case RF_PR_PREEMPT:
		return run_pr_ioctl(p, IOC_PR_PREEMPT, &pre);
	case RF_PR_PREEMPT_ABORT:
		return run_pr_ioctl(p, IOC_PR_PREEMPT_ABORT, &pre);
	}
	return RF_PR_FAILED;
}

/* ---- reading ---- */

static int read_nvme_report(struct rf_pr_dev_path *p, int nsid)
{
	struct nvme_passthru_cmd c = {.opcode = OPCODE_RESV_REPORT,
				      .nsid = (uint32_t)nsid,
				      .addr = (uintptr_t)p->data,
				      .data_len = sizeof(p->data),
				      .cdw10 = sizeof(p->data) / 4 - 1,
				      .cdw11 = p->has_short_host_id ? 0 : REPORT_EXTENDED};
	int r;

	memset(p->data, 0, sizeof(p->data));
	r = ioctl(p->fd, NVME_IOCTL_IO_CMD, &c);
	return r > 0 ? r & STATUS_CODE_MASK : r;
}

/* Over a fabric hosts have identifiers of 128 bits, and only the extended report is
 * given; where they have 64, only the other. */
enum rf_pr_status rf_pr_nvme_read_state(struct rf_pr_dev_path *p, struct rf_pr_state *state,
					unsigned *commands)
{
	int r, nsid = ioctl(p->fd, NVME_IOCTL_ID);

	if (nsid <= 0)
		return RF_PR_FAILED;
	++*commands;
	r = read_nvme_report(p, nsid);
	if (r == STATUS_HOST_ID_FORMAT) {
		p->has_short_host_id = !p->has_short_host_id;
		++*commands;
		r = read_nvme_report(p, nsid);
	}
	if (r)
		return r == STATUS_INVALID_OPCODE ? RF_PR_UNSUPPORTED : RF_PR_FAILED;
	return rf_pr_parse_nvme(p->data, sizeof(p->data), !p->has_short_host_id, state)
		       ? RF_PR_FAILED
		       : RF_PR_OK;
}

enum rf_pr_status rf_pr_nvme_read_caps(struct rf_pr_dev_path *p, struct rf_pr_caps *caps)
{
	int nsid = ioctl(p->fd, NVME_IOCTL_ID);
	struct nvme_passthru_cmd c = {.opcode = OPCODE_IDENTIFY,
				      .nsid = (uint32_t)nsid,
				      .addr = (uintptr_t)p->data,
				      .data_len = IDENTIFY_BYTES};

	if (nsid <= 0 || ioctl(p->fd, NVME_IOCTL_ADMIN_CMD, &c))
		return RF_PR_FAILED;
	return rf_pr_parse_rescap(p->data[RESCAP_OFFSET], caps) ? RF_PR_UNSUPPORTED : RF_PR_OK;
}
