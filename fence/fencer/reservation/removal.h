/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Removes the reservation and the keys of a volume from a device, for `ringfence remove`. */
#ifndef RF_FENCE_FENCER_RESERVATION_REMOVAL_H
#define RF_FENCE_FENCER_RESERVATION_REMOVAL_H

#include "reservation.h"

struct rf_pr_removal {
	const struct rf_pr_ops *ops;
	void *dev;
	uint8_t tag; /* The volume's tag (rf_pr_tag()). Keys with another tag are foreign. */
	bool selects_test_keys; /* Remove the test keys instead of the keys with `tag`. */
	/* The remaining fields are results: the paths, and the keys that were read last. */
	uint64_t path[RF_PR_PATHS_MAX];
	unsigned path_count;
	struct rf_pr_state state;
};

/*
 * Remove the volume's keys of all hosts, which also releases their reservation. Returns 0 once
 * a read shows that none is left, or -errno with a message in `err`.
 *
 * Every host can write afterwards, so the caller must have verified that no node is running.
 */
int rf_pr_remove_keys(struct rf_pr_removal *r, char *err, size_t err_bytes);
/* Implement `ringfence-fencer --release`. Returns 0 or -errno, with a message in `reply`. */
int rf_pr_release_command(char *const *params, struct rf_fence_reply *reply);

#endif
