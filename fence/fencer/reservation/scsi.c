/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends reservation commands to a SCSI disk with SG_IO, which attempts each command once and
 * returns its status and sense data.
 *
 * The ioctls of linux/pr.h are not suitable. sd_pr_out_command() (drivers/scsi/sd.c) lets the
 * SCSI layer repeat a command after a connection failure, and Linux 6.12 also after a unit
 * attention. A successful PREEMPT AND ABORT then returns the conflict of its repetition.
 *
 * SG_IO on a block device behaves as follows (drivers/scsi/scsi_ioctl.c):
 * - sg_io() allows no retries (scmd->allowed = 0). The kernel resends a command only if the
 *   array was busy and did not execute it (scsi_decide_disposition()).
 * - PERSISTENT RESERVE is not listed in scsi_cmd_allowed(), so it needs CAP_SYS_RAWIO
 *   regardless of the open mode.
 * - The timeout starts when the adapter receives the command. A command for a session in
 *   recovery blocks before that, so no command is sent to an offline path.
 * - After a timeout, the error handler tries to abort the command, which may already have been
 *   executed, and host_status is DID_TIME_OUT or similar. If the abort fails, the handler
 *   resets the LUN, the target and the adapter (scsi_error.c), which interrupts all I/O. The
 *   commands therefore use the same timeout as data (SD_TIMEOUT), and device.c tries another
 *   path in the meantime.
 */
#include <errno.h>
#include <scsi/sg.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>

#include "daemon/lib/format/bytes.h"
#include "daemon/lib/sys/clock.h"
#include "device.h"
#include "ringfence/error.h"
#include "ringfence/rule.h"

#define TIMEOUT_MS 30000u
/*
 * PREEMPT AND ABORT gets a much longer timeout than other commands. Its response is the only
 * sign that the aborted writes have ended, and a timeout would lose that response. A transport
 * that can lose frames keeps the normal timeout, and spends this time in end_timed_out_abort().
 */
#define ABORT_TIMEOUT_MS 600000u
#define RESET_INTERVAL_S 2
/*
 * QEMU rejects transfers that are longer than this (PR_HELPER_DATA_SIZE in scsi/pr-helper.h).
 */
#define IN_BYTES 8192u
/* A READ FULL STATUS descriptor with an iSCSI name has at most this size. */
#define DESCRIPTOR_BYTES_MAX 512u
#define SENSE_BYTES 64u
#define OUT_BYTES 24u
#define APTPL 1
#define AT_HEAD 0x20 /* SG_FLAG_Q_AT_HEAD queues the command ahead of data requests. */
/* This flag of SG_SCSI_RESET prevents a reset of the target or adapter. glibc does not define
 * it. */
#define RESET_NO_ESCALATE 0x100

enum {
	PR_IN = 0x5e,
	PR_IN_READ_KEYS = 0,
	PR_IN_READ_RESERVATION = 1,
	PR_IN_REPORT_CAPABILITIES = 2,
	PR_IN_READ_FULL_STATUS = 3
};
enum {
	PR_OUT = 0x5f,
	PR_OUT_REGISTER = 0,
	PR_OUT_RESERVE = 1,
	PR_OUT_CLEAR = 3,
	PR_OUT_PREEMPT = 4,
	PR_OUT_PREEMPT_ABORT = 5
};

static const char *get_command_name(const uint8_t *cdb)
{
	static const char *const in[] = {"READ KEYS", "READ RESERVATION", "REPORT CAPABILITIES",
					 "READ FULL STATUS"};
	static const char *const out[] = {[PR_OUT_REGISTER] = "REGISTER",
					  [PR_OUT_RESERVE] = "RESERVE",
					  [PR_OUT_CLEAR] = "CLEAR",
					  [PR_OUT_PREEMPT] = "PREEMPT",
					  [PR_OUT_PREEMPT_ABORT] = "PREEMPT AND ABORT"};

	return cdb[0] == PR_IN ? in[cdb[1]] : out[cdb[1]];
}

static enum rf_pr_status handle_sg_io_error(struct rf_pr_dev_path *p, const uint8_t *cdb,
					    int error)
{
	char cause[RF_PR_ERROR_BYTES];

	if (error == ENOTTY || error == EINVAL)
		return RF_PR_UNSUPPORTED;
	snprintf(cause, sizeof(cause), "%s%s", rf_error_text(error),
		 error == EPERM || error == EACCES ? ". Reservation commands need CAP_SYS_RAWIO"
						   : "");
	rf_pr_log_command_error(p, get_command_name(cdb), cause);
	return RF_PR_FAILED;
}

/* Decode the status of a completed SG_IO call, and log it if it is an unexpected error. */
static enum rf_pr_status check_scsi_result(struct rf_pr_dev_path *p, const struct sg_io_hdr *io)
{
	enum rf_pr_status s =
		rf_pr_decode_scsi_status(io->host_status, io->status, io->sbp, io->sb_len_wr);
	char cause[RF_PR_ERROR_BYTES];

	if (s == RF_PR_FAILED || s == RF_PR_AMBIGUOUS) {
		rf_pr_describe_scsi_status(io->host_status, io->status, io->sbp, io->sb_len_wr,
					   cause, sizeof(cause));
		rf_pr_log_command_error(p, get_command_name(io->cmdp), cause);
	} else if (s == RF_PR_OK) {
		rf_pr_note_command_success(p, get_command_name(io->cmdp));
	}
	return s;
}

static enum rf_pr_status send_scsi_command(struct rf_pr_dev_path *p, uint8_t *cdb,
					   int direction, uint8_t *data, unsigned bytes,
					   size_t *received)
{
	bool is_abort = cdb[0] == PR_OUT && cdb[1] == PR_OUT_PREEMPT_ABORT;
	bool waits_long = is_abort && !RF_RULE(PR_LOST_ABORT, p->job.can_lose_frames);
	uint8_t sense[SENSE_BYTES] = {0};
	enum rf_pr_status s;
	struct sg_io_hdr io = {.interface_id = 'S',
			       .dxfer_direction = direction,
			       .cmd_len = 10,
			       .mx_sb_len = sizeof(sense),
			       .dxfer_len = bytes,
			       .dxferp = data,
			       .cmdp = cdb,
			       .sbp = sense,
			       .flags = AT_HEAD,
			       .timeout = waits_long ? ABORT_TIMEOUT_MS : TIMEOUT_MS};

	cdb[7] = (uint8_t)(bytes >> 8);
	cdb[8] = (uint8_t)bytes;
	p->job.has_timed_out = false;
	if (ioctl(p->fd, SG_IO, &io))
		return handle_sg_io_error(p, cdb, errno);
	p->job.has_timed_out = io.duration >= io.timeout && (io.host_status || io.status);
	*received = io.resid >= 0 && io.resid <= (int)bytes ? bytes - (size_t)io.resid : 0;
	s = check_scsi_result(p, &io);
	/* A generic error of an abort can mean that the array lacks the command (exclusion.c).
	 */
	return is_abort && s == RF_PR_AMBIGUOUS &&
			       rf_pr_is_temporary_error(io.status, sense, io.sb_len_wr)
		       ? RF_PR_FAILED
		       : s;
}

static void encode_scsi_key(uint8_t *to, uint64_t key)
{
	for (unsigned i = 0; i < 8; i++)
		to[i] = (uint8_t)(key >> (56 - 8 * i));
}

static enum rf_pr_status send_pr_out(struct rf_pr_dev_path *p, uint8_t action, uint64_t own,
				     uint64_t other, uint8_t flags)
{
	uint8_t type = p->is_pool ? RF_PR_ALL_REGISTRANTS : RF_PR_REGISTRANTS_ONLY;
	uint8_t cdb[10] = {PR_OUT, action,
			   action == PR_OUT_REGISTER || action == PR_OUT_CLEAR ? 0 : type};
	uint8_t data[OUT_BYTES] = {0};
	size_t received;

	encode_scsi_key(data, own);
	encode_scsi_key(data + 8, other);
	data[20] = flags;
	p->job.commands++;
	return send_scsi_command(p, cdb, SG_DXFER_TO_DEV, data, sizeof(data), &received);
}

/*
 * Register with APTPL, or without it if the array rejects the flag. Every REGISTER must repeat
 * the flag, because the last one applies to all registrations (SPC-4, 5.13.5).
 */
static enum rf_pr_status register_scsi_key(struct rf_pr_dev_path *p, uint64_t own,
					   uint64_t other)
{
	enum rf_pr_status s = RF_PR_UNSUPPORTED;

	if (!p->lacks_aptpl)
		s = send_pr_out(p, PR_OUT_REGISTER, own, other, APTPL);
	if (s != RF_PR_UNSUPPORTED)
		return s;
	s = send_pr_out(p, PR_OUT_REGISTER, own, other, 0);
	if (s != RF_PR_UNSUPPORTED)
		rf_pr_mark_no_aptpl(p);
	return s;
}

/*
 * Send LOGICAL UNIT RESET and wait for the response (scsi_ioctl_reset() in
 * drivers/scsi/scsi_error.c). EAGAIN or ENODEV means that another reset is using the adapter.
 */
static enum rf_pr_status reset_logical_unit(struct rf_pr_dev_path *p)
{
	static const char command[] = "LOGICAL UNIT RESET";
	int scope = SG_SCSI_RESET_DEVICE | RESET_NO_ESCALATE;

	if (!ioctl(p->fd, SG_SCSI_RESET, &scope)) {
		rf_pr_note_command_success(p, command);
		return RF_PR_OK;
	}
	if (errno == EAGAIN || errno == ENODEV)
		return RF_PR_ATTENTION;
	rf_pr_log_command_error(p, command, rf_error_text(errno));
	return RF_PR_FAILED;
}

static enum rf_pr_status send_pr_in(struct rf_pr_dev_path *p, uint8_t action, size_t *received)
{
	uint8_t cdb[10] = {PR_IN, action};

	memset(p->data, 0, IN_BYTES);
	return send_scsi_command(p, cdb, SG_DXFER_FROM_DEV, p->data, IN_BYTES, received);
}

/* Return true if the READ KEYS data of a path is valid and lists `key`. */
static bool is_key_listed(struct rf_pr_dev_path *p, size_t received, uint64_t key)
{
	return !rf_pr_parse_keys(p->data, received, &p->job.state) &&
	       rf_pr_find_key(&p->job.state, key) < p->job.state.count;
}

/*
 * Wait until a PREEMPT AND ABORT of `victim` that has timed out cannot be running (rule
 * PR_PENDING). If the key is gone, the response was lost, or the array still waits for a
 * write. A logical unit reset covers both cases, because it completes only after all commands
 * have ended (core_tmr_lun_reset() in drivers/target/target_core_tmr.c). The wait also ends if
 * the path fails, like the wait for the response itself.
 */
static void end_timed_out_abort(struct rf_pr_dev_path *p, uint64_t victim)
{
	while ((uint64_t)rf_boot_ms() < p->job.started_ms + ABORT_TIMEOUT_MS) {
		size_t received = 0;
		enum rf_pr_status s = send_pr_in(p, PR_IN_READ_KEYS, &received);

		if (s == RF_PR_FAILED && !p->job.has_timed_out)
			return;
		if (s == RF_PR_OK && is_key_listed(p, received, victim))
			return;
		if (s != RF_PR_ATTENTION && reset_logical_unit(p) == RF_PR_OK)
			return;
		nanosleep(&(struct timespec){.tv_sec = RESET_INTERVAL_S}, NULL);
	}
}

static enum rf_pr_status preempt_and_abort(struct rf_pr_dev_path *p, uint64_t own,
					   uint64_t victim)
{
	enum rf_pr_status s = send_pr_out(p, PR_OUT_PREEMPT_ABORT, own, victim, 0);

	if (!RF_RULE(PR_PENDING, p->job.has_timed_out))
		return s;
	end_timed_out_abort(p, victim);
	return RF_PR_FAILED;
}

enum rf_pr_status rf_pr_scsi_command(struct rf_pr_dev_path *p, enum rf_pr_verb verb,
				     uint64_t own, uint64_t other)
{
	switch (verb) {
	case RF_PR_REGISTER:
		return register_scsi_key(p, own, other);
	case RF_PR_RESERVE:
		return send_pr_out(p, PR_OUT_RESERVE, own, 0, 0);
	case RF_PR_PREEMPT:
		return send_pr_out(p, PR_OUT_PREEMPT, own, other, 0);
	case RF_PR_PREEMPT_ABORT:
		return preempt_and_abort(p, own, other);
	case RF_PR_CLEAR:
		return send_pr_out(p, PR_OUT_CLEAR, own, 0, 0);
	case RF_PR_RESET:
		return reset_logical_unit(p);
	case RF_PR_TEST_WRITE:
		break;
	}
	return RF_PR_FAILED;
}

/* Return true if the READ FULL STATUS data may be incomplete. Linux's target reports only the
 * length of the descriptors that fit (core_scsi3_pri_read_full_status()). */
static bool may_be_truncated(const uint8_t *data)
{
	return rf_big_endian(data + 4, 4) > IN_BYTES - DESCRIPTOR_BYTES_MAX;
}

enum rf_pr_status rf_pr_scsi_read_caps(struct rf_pr_dev_path *p, struct rf_pr_caps *caps)
{
	size_t received = 0;
	enum rf_pr_status s = send_pr_in(p, PR_IN_REPORT_CAPABILITIES, &received);

	memset(caps, 0, sizeof(*caps));
	if (s == RF_PR_OK && rf_pr_parse_caps(p->data, received, caps))
		return RF_PR_FAILED;
	return s;
}

enum rf_pr_status rf_pr_scsi_read_state(struct rf_pr_dev_path *p, struct rf_pr_state *state,
					unsigned *commands)
{
	enum rf_pr_status s = RF_PR_UNSUPPORTED;
	size_t received;

	if (!p->lacks_full_status && !p->job.avoids_full_status) {
		++*commands;
		s = send_pr_in(p, PR_IN_READ_FULL_STATUS, &received);
		if (s == RF_PR_OK && may_be_truncated(p->data))
			s = RF_PR_UNSUPPORTED;
		if (s == RF_PR_OK)
			return rf_pr_parse_full_status(p->data, received, state) ? RF_PR_FAILED
										 : RF_PR_OK;
	}
	if (s != RF_PR_UNSUPPORTED)
		return s;
	++*commands;
	s = send_pr_in(p, PR_IN_READ_KEYS, &received);
	if (s != RF_PR_OK)
		return s;
	p->lacks_full_status |= !p->job.avoids_full_status;
	if (rf_pr_parse_keys(p->data, received, state))
		return RF_PR_FAILED;
	++*commands;
	s = send_pr_in(p, PR_IN_READ_RESERVATION, &received);
	if (s == RF_PR_OK && rf_pr_parse_holder(p->data, received, state))
		s = RF_PR_FAILED;
	return s;
}
