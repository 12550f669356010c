/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps Linux from sending the commands that an array does not fence. */
#ifndef RF_FENCE_FENCER_RESERVATION_RESTRICT_H
#define RF_FENCE_FENCER_RESERVATION_RESTRICT_H

#include "reservation.h"

/* The directory of the markers that the udev rules test. Only tests change this variable. */
extern const char *rf_pr_restricted_dir;

/*
 * Disable WRITE SAME and UNMAP on a path as far as `array` requires, now and at each boot.
 * Return 0 or -errno.
 */
int rf_pr_restrict_commands(const char *sysfs, const struct rf_array *array,
			    const struct rf_pr_blockdev *path);
/* Leave the commands of a path enabled from the next boot on. */
void rf_pr_forget_restriction(const char *sysfs, const struct rf_pr_blockdev *path);

#endif
