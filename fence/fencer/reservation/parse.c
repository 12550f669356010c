/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a target says of registrations: SPC PERSISTENT RESERVE IN and the NVMe
 * reservation report. The target is not trusted: every length is checked. */
#include <errno.h>
#include <string.h>

#include "daemon/lib/format/bytes.h"
#include "reservation.h"

#define FULL_BYTES 24u /* of a full status descriptor, without its transport id */
#define NVME_BYTES 24u /* of the head, and of an entry */
#define NVME_EXTENDED_BYTES 64u
#define NVME_CODE 0x7ff /* without "more" and "do not retry" */
#define NVME_CONFLICT 0x83
#define NVME_BAD_OPCODE 0x01
#define NVME_BAD_FIELD 0x02
#define NVME_INTERRUPTED 0x21 /* SPDK gives up waiting for an abort with this status */
#define NVME_PATH_ERRORS 3
#define SAM_GOOD 0x00
#define SAM_CHECK_CONDITION 0x02
#define SAM_BUSY 0x08
#define SAM_TASK_SET_FULL 0x28
#define SENSE_RECOVERED 1
#define SENSE_ILLEGAL 5
#define SENSE_ATTENTION 6

static int append_key(struct rf_pr_state *state, uint64_t key)
{
	if (state->count == RF_PR_KEYS_MAX)
		return -EPROTO;
	state->key[state->count++] = key;
	return 0;
}

/* Bytes of the list behind the eight of the header; -EPROTO when cut off. */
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
	state->holder = key;
	state->type = type;
	return 0;
}

int rf_pr_parse_full_status(const uint8_t *data, size_t bytes, struct rf_pr_state *state)
{
	size_t list, at = 8;

	memset(state, 0, sizeof(*state));
	state->is_per_path = true;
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

/* NVMe counts the types otherwise: 1 WE, 2 EA, 3 WE-RO, 4 EA-RO, 5 WE-AR, 6 EA-AR. */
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
	state->is_per_path = true;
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
	return 0;
}

/* RESCAP of Identify Namespace; all zero: no reservations. */
int rf_pr_parse_rescap(uint8_t rescap, struct rf_pr_caps *caps)
{
	*caps = (struct rf_pr_caps){.reports_types = true,
				    .has_required_type = rescap & 0x08,
				    .aptpl = rescap & 0x01};
	return rescap ? 0 : -EOPNOTSUPP;
}

/* ---- what became of a command ---- */

/*
 * SAM-5 5.3 and SPC-4 4.5. A unit attention, a deferred error (of an earlier command) and a
 * target that is busy all say that this command was not carried out.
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
	/* no such command, field, or parameter; others may pass, or hide success: Linux's
	 * target reports a registration that it cannot keep as "not ready" */
	return key == SENSE_ILLEGAL && (asc == 0x20 || asc == 0x24 || asc == 0x26)
		       ? RF_PR_UNSUPPORTED
		       : RF_PR_AMBIGUOUS;
}

enum rf_pr_status rf_pr_decode_scsi_status(unsigned host, unsigned status, const uint8_t *sense,
					   size_t bytes)
{
	if (status == RF_PR_SCSI_CONFLICT) /* some drivers add an error of their own */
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
 * Positive: a status, not an error number. Linux 6.1 gives the status of the controller as it
 * is, later ones enum pr_status, whose 2 is any error and not "bad field".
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
