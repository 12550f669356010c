/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps Linux from sending the commands that an array does not fence, or that can hang it. */
#ifndef RF_FENCE_FENCER_RESERVATION_RESTRICT_H
#define RF_FENCE_FENCER_RESERVATION_RESTRICT_H

#include "reservation.h"

/* The directory of the markers that the udev rules test. Only tests change this variable. */
extern const char *rf_pr_restricted_dir;

/*
 * Disable WRITE SAME and UNMAP on a path as far as `array` requires, now and at each boot.
 * A command that is no longer restricted returns at the next boot. Return 0 or -errno.
 */
int rf_pr_restrict_commands(const char *sysfs, const struct rf_array *array,
			    const struct rf_pr_blockdev *path);
/*
 * Limit the size of requests on a device, and disable discards on it and on its gate, as far as
 * `array` requires. The kernel first waits for the device's requests. Return 0 or -errno.
 */
int rf_pr_restrict_device(const char *sysfs, const struct rf_array *array, dev_t number);
/* Leave the commands of a path enabled from the next boot on. */
void rf_pr_forget_restriction(const char *sysfs, const struct rf_pr_blockdev *path);

#endif
