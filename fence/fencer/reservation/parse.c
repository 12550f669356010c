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

static int add(struct rf_pr_look *look, uint64_t key)
{
	if (look->count == RF_PR_KEYS_MAX)
		return -EPROTO;
	look->key[look->count++] = key;
	return 0;
}

/* Bytes of the list behind the eight of the header; -EPROTO when cut off. */
static int list_bytes(const uint8_t *data, size_t bytes, size_t *list)
{
	if (bytes < 8)
		return -EPROTO;
	*list = rf_big_endian(data + 4, 4);
	return *list <= bytes - 8 ? 0 : -EPROTO;
}

static int hold(struct rf_pr_look *look, uint64_t key, unsigned type)
{
	look->held = true;
	look->holder = key;
	look->type = type;
	return 0;
}

int rf_pr_parse_full(const uint8_t *data, size_t bytes, struct rf_pr_look *look)
{
	size_t list, at = 8;

	memset(look, 0, sizeof(*look));
	look->counted = true;
	if (list_bytes(data, bytes, &list))
		return -EPROTO;
	look->generation = (uint32_t)rf_big_endian(data, 4);
	list += 8;
	while (at < list) {
		const uint8_t *d = data + at;
		size_t more;

		if (list - at < FULL_BYTES || add(look, rf_big_endian(d, 8)))
			return -EPROTO;
		if (d[12] & 1)
			hold(look, rf_big_endian(d, 8), d[13] & 0xf);
		more = rf_big_endian(d + 20, 4);
		if (more > list - at - FULL_BYTES)
			return -EPROTO;
		at += FULL_BYTES + more;
	}
	return 0;
}

int rf_pr_parse_keys(const uint8_t *data, size_t bytes, struct rf_pr_look *look)
{
	size_t list;

	memset(look, 0, sizeof(*look));
	if (list_bytes(data, bytes, &list) || list % 8)
		return -EPROTO;
	look->generation = (uint32_t)rf_big_endian(data, 4);
	for (size_t at = 8; at < 8 + list; at += 8)
		if (add(look, rf_big_endian(data + at, 8)))
			return -EPROTO;
	return 0;
}

int rf_pr_parse_holder(const uint8_t *data, size_t bytes, struct rf_pr_look *look)
{
	size_t list;

	look->held = false;
	if (list_bytes(data, bytes, &list))
		return -EPROTO;
	if (!list)
		return 0;
	return list < 16 ? -EPROTO : hold(look, rf_big_endian(data + 8, 8), data[8 + 13] & 0xf);
}

/* NVMe counts the types otherwise: 1 WE, 2 EA, 3 WE-RO, 4 EA-RO, 5 WE-AR, 6 EA-AR. */
static unsigned scsi_type(uint8_t nvme)
{
	static const uint8_t scsi[] = {0, 1, 3, RF_PR_REGISTRANTS_ONLY, 6, 7, 8};

	return nvme < sizeof(scsi) ? scsi[nvme] : 0xf;
}

int rf_pr_parse_nvme(const uint8_t *data, size_t bytes, bool extended, struct rf_pr_look *look)
{
	size_t n, size = extended ? NVME_EXTENDED_BYTES : NVME_BYTES;

	memset(look, 0, sizeof(*look));
	look->counted = true;
	if (bytes < size)
		return -EPROTO;
	look->generation = (uint32_t)rf_little_endian(data, 4);
	n = rf_little_endian(data + 5, 2);
	if (n > bytes / size - 1)
		return -EPROTO;
	for (size_t i = 0; i < n; i++) {
		const uint8_t *d = data + size + i * size;
		uint64_t key = rf_little_endian(d + (extended ? 8 : 16), 8);

		if (add(look, key))
			return -EPROTO;
		if (d[2] & 1)
			hold(look, key, scsi_type(data[4]));
	}
	return 0;
}

int rf_pr_parse_able(const uint8_t *data, size_t bytes, struct rf_pr_able *able)
{
	memset(able, 0, sizeof(*able));
	if (bytes < 8)
		return -EPROTO;
	able->aptpl = data[2] & 1;
	able->types = data[3] & 0x80;
	able->type = data[4] & 0x20;
	return 0;
}

/* RESCAP of Identify Namespace; all zero: no reservations. */
int rf_pr_parse_rescap(uint8_t rescap, struct rf_pr_able *able)
{
	*able = (struct rf_pr_able){
		.types = true, .type = rescap & 0x08, .aptpl = rescap & 0x01};
	return rescap ? 0 : -EOPNOTSUPP;
}

/* ---- what became of a command ---- */

/*
 * SAM-5 5.3 and SPC-4 4.5. A unit attention, a deferred error (of an earlier command) and a
 * target that is busy all say that this command was not carried out.
 */
static enum rf_pr_status check_condition(const uint8_t *sense, size_t bytes)
{
	uint8_t format = bytes ? sense[0] & 0x7f : 0, key, asc;

	if (format < 0x70 || format > 0x73 || bytes < (format < 0x72 ? 13 : 3))
		return RF_PR_UNCLEAR;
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
		       : RF_PR_UNCLEAR;
}

enum rf_pr_status rf_pr_status_scsi(unsigned host, unsigned status, const uint8_t *sense,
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
		return check_condition(sense, bytes);
	case SAM_BUSY:
	case SAM_TASK_SET_FULL:
		return RF_PR_ATTENTION;
	default:
		return RF_PR_UNCLEAR;
	}
}

/*
 * Positive: a status, not an error number. Linux 6.1 gives the status of the controller as it
 * is, later ones enum pr_status, whose 2 is any error and not "bad field".
 */
enum rf_pr_status rf_pr_status_nvme(int r, int error)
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
		       : RF_PR_UNCLEAR;
}
