/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the parsers for the array's responses. */
#ifndef RF_FENCE_FENCER_RESERVATION_PARSE_H
#define RF_FENCE_FENCER_RESERVATION_PARSE_H

#include <stddef.h>

#include "state.h"

/* The following parsers check every length in the array's response, and return 0 or -EPROTO. */

int rf_pr_parse_full_status(const uint8_t *data, size_t bytes, struct rf_pr_state *state);
int rf_pr_parse_keys(const uint8_t *data, size_t bytes, struct rf_pr_state *state);
int rf_pr_parse_holder(const uint8_t *data, size_t bytes, struct rf_pr_state *state);
/*
 * Parse the response to REPORT CAPABILITIES, or the NVMe RESCAP byte. The NVMe parser returns
 * -EOPNOTSUPP if the namespace does not support reservations.
 */
int rf_pr_parse_caps(const uint8_t *data, size_t bytes, struct rf_pr_caps *caps);
int rf_pr_parse_rescap(uint8_t rescap, struct rf_pr_caps *caps);
/*
 * Parse an NVMe reservation report. `extended` selects the format with 128-bit host
 * identifiers.
 */
int rf_pr_parse_nvme(const uint8_t *data, size_t bytes, bool extended,
		     struct rf_pr_state *state);
/* Classify the result of SG_IO from its host status (DID_*), SCSI status and sense data. */
enum rf_pr_status rf_pr_decode_scsi_status(unsigned host, unsigned status, const uint8_t *sense,
					   size_t bytes);
/* Return true if the status and the sense data of SG_IO describe a condition that passes. */
bool rf_pr_is_temporary_error(unsigned status, const uint8_t *sense, size_t bytes);
/* Classify the result `r` of a linux/pr.h ioctl or an NVMe command. `error` is the errno if `r`
 * is negative. */
enum rf_pr_status rf_pr_decode_nvme_status(int r, int error);
/* Describe a failed SG_IO command by its host status, or by its SCSI status and sense data. */
void rf_pr_describe_scsi_status(unsigned host, unsigned status, const uint8_t *sense,
				size_t sense_bytes, char *text, size_t bytes);
/* Describe the positive result `r` of a linux/pr.h ioctl or an NVMe command. */
void rf_pr_describe_nvme_status(int r, char *text, size_t bytes);

#endif
