/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Ends the leaderships that the next daemon would decline, before this daemon exits for a
 * restart. The state holder could end them too, but it renews no lease, so their programs would
 * not get their stop timeouts.
 */
#ifndef RF_DAEMON_RESTART_DECLINED_H
#define RF_DAEMON_RESTART_DECLINED_H

#include "daemon/node/daemon.h"

/*
 * Sets is_declined[i] for each volume that a daemon with the configuration `next` cannot
 * resume. It can block, so only a helper process may call it.
 */
void rf_restart_find_declined(const struct daemon *d, const struct rf_config *next,
			      bool is_declined[RF_CONFIG_VOLUMES_MAX]);
/* Gives up a volume, and keeps this daemon from leading it again. */
void rf_restart_decline(struct volume_state *m);
/*
 * Returns RF_ROLE_ACTIVE while such a volume is in its orderly stop, then RF_ROLE_CLOSING while
 * one closes, and then RF_ROLE_FOLLOWER. With `is_due`, the function first declines each volume
 * whose reconcile hook still runs (rule RESUME_ACTIVE).
 */
enum rf_role rf_restart_follow_declined(struct daemon *d, bool is_due);

#endif
