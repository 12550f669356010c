/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Names the users of a gate in the fencer's replies. */
#ifndef RF_FENCE_FENCER_CACHE_OPENERS_H
#define RF_FENCE_FENCER_CACHE_OPENERS_H

#include <sys/sysmacros.h>
#include <sys/types.h>

/*
 * Lists the mounts, stacked devices and processes that have opened the device `open_count`
 * times. Each entry starts with a space, and the list is truncated to fit.
 */
void rf_describe_openers(dev_t device, int open_count, char *text, size_t bytes);
/* Returns true if the device is the backing file of a loop device, or if that is unknown. */
bool rf_has_loop_device(dev_t device);

#endif
