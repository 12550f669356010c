/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the handovers that impairments caused in the last hour from a volume's history on the
 * quorum disk. The handover limit therefore applies to the whole cluster and survives a daemon
 * restart.
 */
#ifndef RF_DAEMON_HEALTH_HANDOVER_HISTORY_H
#define RF_DAEMON_HEALTH_HANDOVER_HISTORY_H

#include <stdint.h>

struct daemon;

/*
 * Start reporting the recent handovers to the core, unless that is in progress or was completed
 * in the current epoch. Return false if the last scan failed. The next one uses another disk.
 */
bool rf_handover_history_read(struct daemon *daemon, uint32_t volume);

#endif
