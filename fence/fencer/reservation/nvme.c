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

#define REGISTER 0x0d
enum { ANEW = 0, UNREGISTER = 1, REPLACE = 2 }; /* RREGA */
#define PERSIST (3u << 30)                      /* CPTPL: through power loss */
#define OF_CONTROLLER 0x4000                    /* "do not retry": no enum pr_status has it */
#define REPORT 0x0e
#define EXTENDED 1u
#define IDENTIFY 0x06
#define IDENTIFY_BYTES 4096u
#define RESCAP 31u
#define CODE 0x7ff
#define BAD_OPCODE 0x01
#define HOST_ID_FORM 0x18

/* ---- changing ---- */

static enum rf_pr_status change(const struct rf_pr_dev_path *p, unsigned long request,
				void *what)
{
	int r = ioctl(p->fd, request, what);

	return rf_pr_status_nvme(r, errno);
}

static enum rf_pr_status send_key(const struct rf_pr_dev_path *p, uint64_t own, uint64_t other,
				  uint32_t how)
{
	uint64_t data[2] = {htole64(own), htole64(other)};
	int r, nsid = ioctl(p->fd, NVME_IOCTL_ID);
	struct nvme_passthru_cmd c = {.opcode = REGISTER,
				      .nsid = (uint32_t)nsid,
				      .addr = (uintptr_t)data,
				      .data_len = sizeof(data),
				      .cdw10 = how};

	if (nsid <= 0)
		return RF_PR_FAILED;
	r = ioctl(p->fd, NVME_IOCTL_IO_CMD, &c);
	return rf_pr_status_nvme(r > 0 ? r | OF_CONTROLLER : r, errno);
}

/*
 * linux/pr.h would always ask the target to keep the registration through a power loss, which
 * one that cannot refuses (NVMe base specification, Reservation Register: CPTPL). And it would
 * not unregister but replace the key by 0, and who is registered with 0 can write.
 */
static enum rf_pr_status do_register(struct rf_pr_dev_path *p, uint64_t own, uint64_t other)
{
	uint32_t how = !other ? UNREGISTER : own ? REPLACE : ANEW;
	enum rf_pr_status s = RF_PR_UNSUPPORTED;

	if (other && !p->no_aptpl)
		s = send_key(p, own, other, how | PERSIST);
	if (s != RF_PR_UNSUPPORTED)
		return s;
	s = send_key(p, own, other, how);
	if (other && s != RF_PR_UNSUPPORTED)
		rf_pr_forgetful(p);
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
		return do_register(p, own, other);
	case RF_PR_RESERVE:
		return change(p, IOC_PR_RESERVE, &res);
	case RF_PR_PREEMPT:
		return change(p, IOC_PR_PREEMPT, &pre);
	case RF_PR_PREEMPT_ABORT:
		return change(p, IOC_PR_PREEMPT_ABORT, &pre);
	}
	return RF_PR_FAILED;
}

/* ---- reading ---- */

static int report(struct rf_pr_dev_path *p, int nsid)
{
	struct nvme_passthru_cmd c = {.opcode = REPORT,
				      .nsid = (uint32_t)nsid,
				      .addr = (uintptr_t)p->data,
				      .data_len = sizeof(p->data),
				      .cdw10 = sizeof(p->data) / 4 - 1,
				      .cdw11 = p->short_id ? 0 : EXTENDED};
	int r;

	memset(p->data, 0, sizeof(p->data));
	r = ioctl(p->fd, NVME_IOCTL_IO_CMD, &c);
	return r > 0 ? r & CODE : r;
}

/* Over a fabric hosts have identifiers of 128 bits, and only the extended report is
 * given; where they have 64, only the other. */
enum rf_pr_status rf_pr_nvme_look(struct rf_pr_dev_path *p, struct rf_pr_look *look,
				  unsigned *commands)
{
	int r, nsid = ioctl(p->fd, NVME_IOCTL_ID);

	if (nsid <= 0)
		return RF_PR_FAILED;
	++*commands;
	r = report(p, nsid);
	if (r == HOST_ID_FORM) {
		p->short_id = !p->short_id;
		++*commands;
		r = report(p, nsid);
	}
	if (r)
		return r == BAD_OPCODE ? RF_PR_UNSUPPORTED : RF_PR_FAILED;
	return rf_pr_parse_nvme(p->data, sizeof(p->data), !p->short_id, look) ? RF_PR_FAILED
									      : RF_PR_OK;
}

enum rf_pr_status rf_pr_nvme_able(struct rf_pr_dev_path *p, struct rf_pr_able *able)
{
	int nsid = ioctl(p->fd, NVME_IOCTL_ID);
	struct nvme_passthru_cmd c = {.opcode = IDENTIFY,
				      .nsid = (uint32_t)nsid,
				      .addr = (uintptr_t)p->data,
				      .data_len = IDENTIFY_BYTES};

	if (nsid <= 0 || ioctl(p->fd, NVME_IOCTL_ADMIN_CMD, &c))
		return RF_PR_FAILED;
	return rf_pr_parse_rescap(p->data[RESCAP], able) ? RF_PR_UNSUPPORTED : RF_PR_OK;
}
