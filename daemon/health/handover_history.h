/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the health-triggered handovers of the last hour from a volume's history on the quorum
 * disk. The handover limit therefore applies to the whole cluster and survives a daemon
 * restart.
 */
#ifndef RF_DAEMON_HEALTH_HANDOVER_HISTORY_H
#define RF_DAEMON_HEALTH_HANDOVER_HISTORY_H

#include "handover_limit.h"

struct daemon;

/*
 * Called when a history scan has finished. `status` is 0, or the -errno of a failed disk read.
 * After an error, the next scan uses another disk.
 */
typedef void (*rf_handover_history_done_fn)(struct daemon *daemon, uint32_t volume, int status);

/*
 * Start a scan that adds the recent handovers to `handovers` and then calls `done`. If a scan
 * of the volume is already in progress, this call does nothing.
 */
void rf_handover_history_read(struct daemon *daemon, uint32_t volume,
			      struct rf_handover_history *handovers,
			      rf_handover_history_done_fn done);

#endif
