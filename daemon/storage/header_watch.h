/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the device header of each quorum disk on which `ringfence change` has moved the area
 * away from byte 0. mkfs overwrites that header, but can leave every record of the area intact,
 * so the reads of the core would not show it (rule OVERWRITTEN).
 */
#ifndef RF_DAEMON_STORAGE_HEADER_WATCH_H
#define RF_DAEMON_STORAGE_HEADER_WATCH_H

#include "daemon/io/loop.h"

struct area_state;

struct rf_header_watch {
	struct rf_timer timer;
	uint8_t busy_disks;        /* The disks on which a read is in flight. */
	uint8_t overwritten_disks; /* The disks that have been reported to the core. */
};

/* Reads the headers now, and then once per heartbeat interval. */
void rf_header_watch_start(struct area_state *area_state);

#endif
