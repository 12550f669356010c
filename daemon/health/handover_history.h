/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The handovers for bad health of the last hour, from a volume's history on the quorum disk: so
 * their limit holds for all hosts together, and outlives a daemon.
 */
#ifndef RF_DAEMON_HEALTH_HANDOVER_HISTORY_H
#define RF_DAEMON_HEALTH_HANDOVER_HISTORY_H

#include "handover_limit.h"

struct daemon;

/* status: 0, or the -errno of a disk; the next try takes another. */
typedef void (*rf_handover_history_done_fn)(struct daemon *daemon, uint32_t volume, int status);

/* Adds them to the ledger. While a read is under way, that one answers. */
void rf_handover_history_read(struct daemon *daemon, uint32_t volume,
			      struct rf_handover_history *handovers,
			      rf_handover_history_done_fn done);

#endif
