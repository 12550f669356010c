/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the users of a block device. Each entry of a list starts with a space, and a list is
 * truncated to fit its buffer.
 */
#ifndef RF_FENCE_FENCER_CACHE_OPENERS_H
#define RF_FENCE_FENCER_CACHE_OPENERS_H

#include <sys/sysmacros.h>
#include <sys/types.h>

/* List the mounts, stacked devices and processes that have opened the device `open_count`
 * times. */
void rf_describe_openers(dev_t device, int open_count, char *text, size_t bytes);
/* Return true if the device is the backing file of a loop device. */
bool rf_has_loop_device(dev_t device);
/* Return true if the device is mounted in the mount namespace of this process. */
bool rf_has_mount(dev_t device);

#endif
