/* SPDX-License-Identifier: GPL-2.0-or-later */
/* SCSI disks that appear, by the kernel's own word: before udev has named them, and before
 * multipathd can add them to a device. */
#ifndef RF_FENCE_RESERVATION_ARRIVALS_H
#define RF_FENCE_RESERVATION_ARRIVALS_H

#include <stdbool.h>
#include <stddef.h>

/* Has one appeared since the last call? fd: of rf_uevents_open(). */
bool rf_pr_arrived(int fd);
bool rf_pr_is_arrival(const char *event, size_t bytes);

#endif
