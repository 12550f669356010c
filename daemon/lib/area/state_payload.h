/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Encodes and decodes the payload of a committed state (ringfence/blob.h). All lengths are
 * checked.
 */
#ifndef RF_DAEMON_LIB_AREA_STATE_PAYLOAD_H
#define RF_DAEMON_LIB_AREA_STATE_PAYLOAD_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/blob.h"

/*
 * The number of bytes in a volume's committed state that are not available for user data. They
 * hold a header and the longest possible list of unfinished jobs (see `ringfence work`).
 */
#define RF_BLOB_OVERHEAD_BYTES \
	(sizeof(struct rf_disk_blob) + RF_WORK_MAX * sizeof(struct rf_disk_work))
#define RF_BLOB_MAX (RF_BLOB_OVERHEAD_BYTES + RF_BLOB_USER_MAX)

struct rf_work {
	uint64_t epoch, unix_ns;
	uint32_t node, attempts;
	char id[RF_WORK_ID_BYTES], text[RF_WORK_TEXT_BYTES];
};

struct rf_blob {
	/*
	 * The application's data, which is user_bytes long. The pointer points into the decoded
	 * payload.
	 */
	const uint8_t *user;
	uint32_t user_bytes;
	uint64_t repeated;
	uint32_t work_count;
	/* The unfinished work items, in the order in which they were started. */
	struct rf_work work[RF_WORK_MAX];
};

/* Returns the maximum size of the user's data in a payload of `payload_bytes`. */
uint32_t rf_blob_user_max(uint32_t payload_bytes);

/*
 * Decodes a payload into `blob`, which then points into the payload. Returns 0, -EBADMSG if the
 * payload is malformed, or -EPROTONOSUPPORT if its version is unknown.
 */
int rf_blob_decode(struct rf_blob *blob, const void *payload, size_t len);
/*
 * Encodes a payload. blob->user must not overlap `out`. Returns the number of bytes written, or
 * 0 if the payload does not fit.
 */
size_t rf_blob_encode(void *out, size_t capacity, const struct rf_blob *blob);

/*
 * These functions validate the ID or description of a work item, in a buffer of `bytes`. They
 * return NULL or an error message.
 */
const char *rf_work_validate_id(const char *id, size_t bytes);
const char *rf_work_validate_text(const char *text, size_t bytes);
struct rf_work *rf_work_find(struct rf_blob *blob, const char *id);

enum rf_work_begin_result {
	RF_WORK_NEW,
	/*
	 * The job was already recorded as started in this leader's epoch, so the list of
	 * unfinished jobs is unchanged.
	 */
	RF_WORK_ALREADY_BEGUN,
	/* This leader has started a job with the same ID and another description. */
	RF_WORK_ID_IN_USE,
	/*
	 * A previous leader started the same job and did not finish it. The stored count of
	 * attempts to run the job was incremented.
	 */
	RF_WORK_REPEATED,
	RF_WORK_FULL,
};
/*
 * Records the start of a work item, whose ID and description must be valid. An empty
 * description keeps the stored description.
 */
enum rf_work_begin_result rf_work_begin(struct rf_blob *blob, const struct rf_work *work);
/*
 * Removes a finished job from the list of jobs that a leader has recorded as started (see
 * `ringfence work`). Returns false if no job has this ID.
 */
bool rf_work_end(struct rf_blob *blob, const char *id);

/*
 * Writes one line per work item with the tab-separated fields ID, epoch, node, attempts, Unix
 * time in seconds, and description. Returns the length of the output.
 */
size_t rf_work_format_lines(const struct rf_blob *blob, char *out, size_t bytes);
#define RF_WORK_LINES_BYTES (RF_WORK_MAX * (RF_WORK_ID_BYTES + RF_WORK_TEXT_BYTES + 80))

#endif
