/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends reservation commands to an NVMe namespace. Reserve and preempt use linux/pr.h. Register
 * and report are passthrough commands, because the ioctls that read reservations need Linux
 * 6.19. The kernel attempts each command once: nvme_init_request() sets REQ_FAILFAST_DRIVER,
 * which disables retries in nvme_decide_disposition() (drivers/nvme/host/core.c).
 *
 * The commands use the normal I/O timeout. A shorter timeout would be harmful, because a
 * timeout resets the connection of the whole controller and interrupts all of its I/O
 * (nvme_tcp_timeout() in tcp.c, and the equivalents in rdma.c and pci.c).
 */
#include <endian.h>
#include <errno.h>
#include <linux/nvme_ioctl.h>
#include <linux/pr.h>
#include <string.h>
#include <sys/ioctl.h>

#include "device.h"
#include "ringfence/error.h"

#define OPCODE_RESV_REGISTER 0x0d
/* This enum lists the values of the Reservation Register Action (RREGA) field. */
enum { RREGA_REGISTER = 0, RREGA_UNREGISTER = 1, RREGA_REPLACE = 2 };
/* This CPTPL value keeps the registration through a power loss. */
#define CPTPL_PERSIST (3u << 30)
/*
 * This is the "do not retry" bit of an NVMe status. A result with this bit set is a raw NVMe
 * status, because the kernel's enum pr_status never sets it.
 */
#define STATUS_DNR 0x4000
#define OPCODE_RESV_REPORT 0x0e
#define REPORT_EXTENDED 1u
#define OPCODE_IDENTIFY 0x06
#define IDENTIFY_BYTES 4096u
#define RESCAP_OFFSET 31u
#define STATUS_CODE_MASK 0x7ff
#define STATUS_INVALID_OPCODE 0x01
#define STATUS_INVALID_FIELD 0x02
#define STATUS_HOST_ID_FORMAT 0x18

/* Log an NVMe command that returned the status `r`, or failed with `error` if r < 0. */
static void log_nvme_error(struct rf_pr_dev_path *p, const char *command, int r, int error)
{
	char cause[RF_PR_ERROR_BYTES];

	if (r < 0)
		snprintf(cause, sizeof(cause), "%s", rf_error_text(error));
	else
		rf_pr_describe_nvme_status(r, cause, sizeof(cause));
	rf_pr_log_command_error(p, command, cause);
}

/* Decode the result of an ioctl, and log it if it is an unexpected error. */
static enum rf_pr_status check_nvme_result(struct rf_pr_dev_path *p, const char *command, int r,
					   int error)
{
	enum rf_pr_status s = rf_pr_decode_nvme_status(r, error);

	if (s == RF_PR_FAILED || s == RF_PR_AMBIGUOUS)
		log_nvme_error(p, command, r, error);
	else if (s == RF_PR_OK)
		rf_pr_note_command_success(p, command);
	return s;
}

static enum rf_pr_status run_pr_ioctl(struct rf_pr_dev_path *p, unsigned long request,
				      void *arg)
{
	int r = ioctl(p->fd, request, arg);

	return check_nvme_result(p, "Reservation Acquire", r, errno);
}

static enum rf_pr_status send_nvme_register(struct rf_pr_dev_path *p, uint64_t own,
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
	return check_nvme_result(p, "Reservation Register", r > 0 ? r | STATUS_DNR : r, errno);
}

/*
 * Register, replace or unregister a key with a passthrough command. The ioctl of linux/pr.h
 * always requests persistence through a power loss, which some controllers reject (NVMe base
 * specification, Reservation Register: CPTPL). The ioctl also replaces the key with 0 instead
 * of unregistering, and a host that is registered with key 0 can still write.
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
	uint32_t type = p->is_pool ? PR_WRITE_EXCLUSIVE_ALL_REGS : PR_WRITE_EXCLUSIVE_REG_ONLY;
	struct pr_reservation res = {.key = own, .type = type};
	/*
	 * In struct pr_preempt, old_key is this host's own key and new_key is the key to
	 * remove. The kernel documentation (pr.rst) is misleading on this point.
	 */
	struct pr_preempt pre = {.old_key = own, .new_key = other, .type = type};

	switch (verb) {
	case RF_PR_REGISTER:
		return register_nvme_key(p, own, other);
	case RF_PR_RESERVE:
		return run_pr_ioctl(p, IOC_PR_RESERVE, &res);
	case RF_PR_PREEMPT:
		return run_pr_ioctl(p, IOC_PR_PREEMPT, &pre);
	case RF_PR_PREEMPT_ABORT:
		return run_pr_ioctl(p, IOC_PR_PREEMPT_ABORT, &pre);
	case RF_PR_RESET:
	case RF_PR_CLEAR:
	case RF_PR_TEST_WRITE:
		return RF_PR_UNSUPPORTED;
	}
	return RF_PR_FAILED;
}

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

/*
 * Try both formats of the reservation report. Hosts on a fabric have 128-bit identifiers and
 * get only the extended report. Hosts with 64-bit identifiers get only the short report. A
 * controller that predates the extended report can also reject its flag as an invalid field.
 */
enum rf_pr_status rf_pr_nvme_read_state(struct rf_pr_dev_path *p, struct rf_pr_state *state,
					unsigned *commands)
{
	static const char command[] = "Reservation Report";
	int r, nsid = ioctl(p->fd, NVME_IOCTL_ID);

	if (nsid <= 0)
		return RF_PR_FAILED;
	++*commands;
	r = read_nvme_report(p, nsid);
	if (r == STATUS_HOST_ID_FORMAT ||
	    (r == STATUS_INVALID_FIELD && !p->has_short_host_id)) {
		p->has_short_host_id = !p->has_short_host_id;
		++*commands;
		r = read_nvme_report(p, nsid);
	}
	if (r == STATUS_INVALID_OPCODE)
		return RF_PR_UNSUPPORTED;
	if (r) {
		log_nvme_error(p, command, r > 0 ? r | STATUS_DNR : r, errno);
		return RF_PR_FAILED;
	}
	rf_pr_note_command_success(p, command);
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
