/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses the responses to PERSISTENT RESERVE IN and the NVMe reservation report, and decodes
 * the status of a command. The array is not trusted, so every length is checked.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/format/bytes.h"
#include "parse.h"
#include "ringfence/error.h"

/* FULL_BYTES is the size of a full status descriptor without its transport ID. */
#define FULL_BYTES 24u
/* The header and each entry of the short NVMe report have this size. */
#define NVME_BYTES 24u
#define NVME_EXTENDED_BYTES 64u
/* This mask removes the "more" and "do not retry" bits from an NVMe status. */
#define NVME_CODE 0x7ff
#define NVME_CONFLICT 0x83
#define NVME_BAD_OPCODE 0x01
#define NVME_BAD_FIELD 0x02
/* SPDK returns this status when it stops waiting for an abort. */
#define NVME_INTERRUPTED 0x21
#define NVME_PATH_ERRORS 3
#define SAM_GOOD 0x00
#define SAM_CHECK_CONDITION 0x02
#define SAM_BUSY 0x08
#define SAM_TASK_SET_FULL 0x28
#define SAM_TASK_ABORTED 0x40
#define SENSE_RECOVERED 1
#define SENSE_NOT_READY 2
#define SENSE_ILLEGAL 5
#define SENSE_ATTENTION 6
#define SENSE_ABORTED 0xb

static int append_key(struct rf_pr_state *state, uint64_t key)
{
	if (state->count == RF_PR_KEYS_MAX)
		return -EPROTO;
	state->key[state->count++] = key;
	return 0;
}

/*
 * Store the length of the list that follows the 8-byte header. Return -EPROTO if the data is
 * truncated.
 */
static int parse_list_length(const uint8_t *data, size_t bytes, size_t *list)
{
	if (bytes < 8)
		return -EPROTO;
	*list = rf_big_endian(data + 4, 4);
	return *list <= bytes - 8 ? 0 : -EPROTO;
}

static int set_holder(struct rf_pr_state *state, uint64_t key, unsigned type)
{
	state->is_reserved = true;
	/* With this type, every registrant is a holder, and READ RESERVATION reports key 0. */
	state->holder = type == RF_PR_ALL_REGISTRANTS ? 0 : key;
	state->type = type;
	return 0;
}

int rf_pr_parse_full_status(const uint8_t *data, size_t bytes, struct rf_pr_state *state)
{
	size_t list, at = 8;

	memset(state, 0, sizeof(*state));
	if (parse_list_length(data, bytes, &list))
		return -EPROTO;
	state->generation = (uint32_t)rf_big_endian(data, 4);
	list += 8;
	while (at < list) {
		const uint8_t *d = data + at;
		size_t transport_id_bytes;

		if (list - at < FULL_BYTES || append_key(state, rf_big_endian(d, 8)))
			return -EPROTO;
		if (d[12] & 1)
			set_holder(state, rf_big_endian(d, 8), d[13] & 0xf);
		transport_id_bytes = rf_big_endian(d + 20, 4);
		if (transport_id_bytes > list - at - FULL_BYTES)
			return -EPROTO;
		at += FULL_BYTES + transport_id_bytes;
	}
	return 0;
}

int rf_pr_parse_keys(const uint8_t *data, size_t bytes, struct rf_pr_state *state)
{
	size_t list;

	memset(state, 0, sizeof(*state));
	if (parse_list_length(data, bytes, &list) || list % 8)
		return -EPROTO;
	state->generation = (uint32_t)rf_big_endian(data, 4);
	for (size_t at = 8; at < 8 + list; at += 8)
		if (append_key(state, rf_big_endian(data + at, 8)))
			return -EPROTO;
	return 0;
}

int rf_pr_parse_holder(const uint8_t *data, size_t bytes, struct rf_pr_state *state)
{
	size_t list;

	state->is_reserved = false;
	if (parse_list_length(data, bytes, &list))
		return -EPROTO;
	if (!list)
		return 0;
	return list < 16 ? -EPROTO
			 : set_holder(state, rf_big_endian(data + 8, 8), data[8 + 13] & 0xf);
}

/*
 * Convert an NVMe reservation type to the SCSI number. NVMe uses 1 WE, 2 EA, 3 WE-RO, 4 EA-RO,
 * 5 WE-AR and 6 EA-AR (write exclusive or exclusive access, registrants only or all
 * registrants).
 */
static unsigned nvme_to_scsi_type(uint8_t nvme)
{
	static const uint8_t scsi[] = {0, 1, 3, RF_PR_REGISTRANTS_ONLY, 6, 7, 8};

	return nvme < sizeof(scsi) ? scsi[nvme] : 0xf;
}

int rf_pr_parse_nvme(const uint8_t *data, size_t bytes, bool extended,
		     struct rf_pr_state *state)
{
	size_t n, size = extended ? NVME_EXTENDED_BYTES : NVME_BYTES;

	memset(state, 0, sizeof(*state));
	if (bytes < size)
		return -EPROTO;
	state->generation = (uint32_t)rf_little_endian(data, 4);
	n = rf_little_endian(data + 5, 2);
	if (n > bytes / size - 1)
		return -EPROTO;
	for (size_t i = 0; i < n; i++) {
		const uint8_t *d = data + size + i * size;
		uint64_t key = rf_little_endian(d + (extended ? 8 : 16), 8);

		if (append_key(state, key))
			return -EPROTO;
		if (d[2] & 1)
			set_holder(state, key, nvme_to_scsi_type(data[4]));
	}
	return 0;
}

int rf_pr_parse_caps(const uint8_t *data, size_t bytes, struct rf_pr_caps *caps)
{
	memset(caps, 0, sizeof(*caps));
	if (bytes < 8)
		return -EPROTO;
	caps->aptpl = data[2] & 1;
	caps->reports_types = data[3] & 0x80;
	caps->has_required_type = data[4] & 0x20;
	caps->has_pool_type = data[4] & 0x80;
	return 0;
}

/*
 * Decode the RESCAP field of Identify Namespace. A value of 0 means that reservations are not
 * supported.
 */
int rf_pr_parse_rescap(uint8_t rescap, struct rf_pr_caps *caps)
{
	*caps = (struct rf_pr_caps){.reports_types = true,
				    .has_required_type = rescap & 0x08,
				    .has_pool_type = rescap & 0x20,
				    .aptpl = rescap & 0x01};
	return rescap ? 0 : -EOPNOTSUPP;
}

/*
 * Classify a CHECK CONDITION by its sense data (SAM-5 5.3, SPC-4 4.5). A unit attention or a
 * deferred error of an earlier command means that this command was not executed.
 */
static enum rf_pr_status decode_sense_data(const uint8_t *sense, size_t bytes)
{
	uint8_t format = bytes ? sense[0] & 0x7f : 0, key, asc;

	if (format < 0x70 || format > 0x73 || bytes < (format < 0x72 ? 13 : 3))
		return RF_PR_AMBIGUOUS;
	if (format & 1)
		return RF_PR_ATTENTION;
	key = (format < 0x72 ? sense[2] : sense[1]) & 0xf;
	asc = format < 0x72 ? sense[12] : sense[2];
	if (key == SENSE_RECOVERED)
		return RF_PR_OK;
	if (key == SENSE_ATTENTION)
		return RF_PR_ATTENTION;
	/*
	 * Only an invalid operation code, CDB field or parameter means "not supported". Other
	 * errors may be temporary or hide a success. For example, Linux's target returns NOT
	 * READY for a registration that it made but cannot store persistently.
	 */
	return key == SENSE_ILLEGAL && (asc == 0x20 || asc == 0x24 || asc == 0x26)
		       ? RF_PR_UNSUPPORTED
		       : RF_PR_AMBIGUOUS;
}

/* Linux repeats a command after these errors (scsi_check_sense() in drivers/scsi/scsi_error.c).
 */
bool rf_pr_is_temporary_error(unsigned status, const uint8_t *sense, size_t bytes)
{
	unsigned key = bytes < 3 ? 0 : sense[(sense[0] & 0x7f) < 0x72 ? 2 : 1] & 0xf;

	return status == SAM_TASK_ABORTED || (status == SAM_CHECK_CONDITION &&
					      (key == SENSE_NOT_READY || key == SENSE_ABORTED));
}

enum rf_pr_status rf_pr_decode_scsi_status(unsigned host, unsigned status, const uint8_t *sense,
					   size_t bytes)
{
	/* Some drivers also set a host error for a reservation conflict. */
	if (status == RF_PR_SCSI_CONFLICT)
		return RF_PR_CONFLICT;
	if (host)
		return RF_PR_FAILED;
	switch (status) {
	case SAM_GOOD:
		return RF_PR_OK;
	case SAM_CHECK_CONDITION:
		return decode_sense_data(sense, bytes);
	case SAM_BUSY:
	case SAM_TASK_SET_FULL:
		return RF_PR_ATTENTION;
	default:
		return RF_PR_AMBIGUOUS;
	}
}

/*
 * Classify the result of an NVMe reservation ioctl. A positive `r` is the raw NVMe status on
 * Linux 6.1, and an enum pr_status on later kernels. The value 2 is therefore ambiguous. It is
 * "invalid field" as an NVMe status, but a generic I/O error as an enum pr_status.
 */
enum rf_pr_status rf_pr_decode_nvme_status(int r, int error)
{
	int code = r & NVME_CODE;

	if (r == 0)
		return RF_PR_OK;
	if (r < 0)
		return error == EOPNOTSUPP || error == ENOTTY || error == EINVAL
			       ? RF_PR_UNSUPPORTED
			       : RF_PR_FAILED;
	if (r >= 0x10000 || code >> 8 == NVME_PATH_ERRORS || code == NVME_INTERRUPTED)
		return RF_PR_FAILED;
	if (code == NVME_CONFLICT || r == RF_PR_SCSI_CONFLICT)
		return RF_PR_CONFLICT;
	return code == NVME_BAD_OPCODE || (code == NVME_BAD_FIELD && r != code)
		       ? RF_PR_UNSUPPORTED
		       : RF_PR_AMBIGUOUS;
}

struct code_name {
	unsigned code;
	const char *name; /* A NULL name ends a table. */
};

static const char *find_code_name(const struct code_name *table, unsigned code)
{
	while (table->name && table->code != code)
		table++;
	return table->name ? table->name : "unknown";
}

/* The names are those of include/scsi/scsi_status.h in Linux. */
static const struct code_name host_statuses[] = {
	{0x01, "DID_NO_CONNECT"},
	{0x02, "DID_BUS_BUSY"},
	{0x03, "DID_TIME_OUT"},
	{0x04, "DID_BAD_TARGET"},
	{0x05, "DID_ABORT"},
	{0x06, "DID_PARITY"},
	{0x07, "DID_ERROR"},
	{0x08, "DID_RESET"},
	{0x0b, "DID_SOFT_ERROR"},
	{0x0c, "DID_IMM_RETRY"},
	{0x0d, "DID_REQUEUE"},
	{0x0e, "DID_TRANSPORT_DISRUPTED"},
	{0x0f, "DID_TRANSPORT_FAILFAST"},
	{0x14, "DID_TRANSPORT_MARGINAL"},
	{0},
};

static const struct code_name scsi_statuses[] = {
	{SAM_CHECK_CONDITION, "CHECK CONDITION"},
	{SAM_BUSY, "BUSY"},
	{RF_PR_SCSI_CONFLICT, "RESERVATION CONFLICT"},
	{SAM_TASK_SET_FULL, "TASK SET FULL"},
	{0x30, "ACA ACTIVE"},
	{SAM_TASK_ABORTED, "TASK ABORTED"},
	{0},
};

static const struct code_name sense_keys[] = {
	{0x0, "No Sense"},        {0x1, "Recovered Error"},
	{0x2, "Not Ready"},       {0x3, "Medium Error"},
	{0x4, "Hardware Error"},  {0x5, "Illegal Request"},
	{0x6, "Unit Attention"},  {0x7, "Data Protect"},
	{0xb, "Aborted Command"}, {0},
};

/*
 * Each code is ASC << 8 | ASCQ. The table lists the codes that reservation commands commonly
 * return.
 */
static const struct code_name additional_senses[] = {
	{0x0000, "no additional sense information"},
	{0x0400, "logical unit not ready"},
	{0x0401, "logical unit is becoming ready"},
	{0x040a, "asymmetric access state transition"},
	{0x040b, "target port in standby state"},
	{0x040c, "target port in unavailable state"},
	{0x0800, "logical unit communication failure"},
	{0x1a00, "parameter list length error"},
	{0x2002, "access denied"},
	{0x2500, "logical unit not supported"},
	{0x2700, "write protected"},
	{0x4400, "internal target failure"},
	{0x5502, "insufficient reservation resources"},
	{0x5503, "insufficient resources"},
	{0x5504, "insufficient registration resources"},
	{0},
};

/* Each code is the NVMe status code type << 8 | the status code. */
static const struct code_name nvme_statuses[] = {
	{NVME_BAD_OPCODE, "Invalid Command Opcode"},
	{NVME_BAD_FIELD, "Invalid Field in Command"},
	{0x006, "Internal Error"},
	{0x007, "Command Abort Requested"},
	{0x00b, "Invalid Namespace or Format"},
	{0x018, "Host Identifier Inconsistent Format"},
	{NVME_INTERRUPTED, "Command Interrupted"},
	{0x082, "Namespace Not Ready"},
	{NVME_CONFLICT, "Reservation Conflict"},
	{0x300, "Internal Path Error"},
	{0x301, "Asymmetric Access Persistent Loss"},
	{0x302, "Asymmetric Access Inaccessible"},
	{0x303, "Asymmetric Access Transition"},
	{0x370, "Host Pathing Error"},
	{0x371, "Command Aborted By Host"},
	{0},
};

void rf_pr_describe_scsi_status(unsigned host, unsigned status, const uint8_t *sense,
				size_t sense_bytes, char *text, size_t bytes)
{
	uint8_t format = sense_bytes ? sense[0] & 0x7f : 0;
	bool is_fixed = format < 0x72;
	size_t asc = is_fixed ? 12 : 2;

	if (host) {
		snprintf(text, bytes, "path or transport error, host status 0x%02x (%s)", host,
			 find_code_name(host_statuses, host));
	} else if (status != SAM_CHECK_CONDITION || format < 0x70 || format > 0x73 ||
		   sense_bytes < asc + 2) {
		snprintf(text, bytes, "SCSI status 0x%02x (%s)", status,
			 find_code_name(scsi_statuses, status));
	} else {
		unsigned key = sense[is_fixed ? 2 : 1] & 0xf;

		snprintf(text, bytes, "sense key 0x%x (%s), ASC/ASCQ 0x%02x/0x%02x (%s)", key,
			 find_code_name(sense_keys, key), sense[asc], sense[asc + 1],
			 find_code_name(additional_senses,
					(unsigned)rf_big_endian(sense + asc, 2)));
	}
}

void rf_pr_describe_nvme_status(int r, char *text, size_t bytes)
{
	unsigned code = (unsigned)r & NVME_CODE;

	/*
	 * `r` is not always an NVMe status. The linux/pr.h ioctls return the kernel's enum
	 * pr_status, where 0x10000 and above are path errors and 2 is a generic I/O error.
	 */
	if (r >= 0x10000)
		snprintf(text, bytes, "path or transport error");
	else if (r == NVME_BAD_FIELD)
		snprintf(text, bytes, "%s", rf_error_text(EIO));
	else
		snprintf(text, bytes, "NVMe status 0x%03x (%s)", code,
			 find_code_name(nvme_statuses, code));
}
