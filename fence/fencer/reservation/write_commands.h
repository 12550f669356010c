/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends the commands that change the medium through one path, for the checks of the array. */
#ifndef RF_FENCE_FENCER_RESERVATION_WRITE_COMMANDS_H
#define RF_FENCE_FENCER_RESERVATION_WRITE_COMMANDS_H

#include "reservation.h"

/* Each command affects at most this many bytes. */
#define RF_PR_WRITE_BYTES (32u << 10)

/* Describes one form in which Linux sends a command. */
struct rf_pr_write_form {
	enum rf_array_command command;
	bool is_nvme;
	uint8_t opcode;
	bool deallocates; /* The command has the UNMAP or Deallocate bit. */
};

/*
 * Send a command that changes the medium at `offset`, which is below 4 GiB. A WRITE stores the
 * first block of `data`, which has RF_PR_WRITE_BYTES bytes. Unit attentions are not retried.
 */
enum rf_pr_status rf_pr_try_write(void *dev, uint64_t path, const struct rf_pr_write_form *form,
				  uint32_t offset, uint8_t *data);
/*
 * Send a write that changes nothing through `fd`, and repeat it after a unit attention. Return
 * RF_PR_OK if the path may write, and RF_PR_CONFLICT if the reservation rejects it.
 */
enum rf_pr_status rf_pr_test_write(int fd, const struct rf_pr_blockdev *path);
/* Read the firmware revision, and optionally send the empty write and return its result. */
enum rf_pr_status rf_pr_inspect_path(const struct rf_pr_blockdev *path, bool sends_write,
				     char revision[RF_ARRAY_REVISION_BYTES]);
/* Return the name of a path, relative to /dev. */
const char *rf_pr_get_path_name(void *dev, uint64_t path);
/* Read or write with O_DIRECT. `data` is aligned to a page. Return 0 or -errno. */
int rf_pr_transfer(void *dev, uint64_t path, bool is_write, uint32_t offset, uint8_t *data,
		   size_t bytes);

#endif
