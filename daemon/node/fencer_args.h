/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the command line for a volume's fencer process. */
#ifndef RF_DAEMON_NODE_FENCER_ARGS_H
#define RF_DAEMON_NODE_FENCER_ARGS_H

#include "daemon.h"
#include "daemon/lib/config/fence_args.h"

/* Return true if a fence of the volume enforces anything, so that a revoke must be proved. */
bool rf_fencer_is_needed(const struct rf_config_volume *volume);
/*
 * Build the fencer's arguments. `first` is true if no earlier fencer can have opened the gate
 * for this incarnation.
 */
void rf_fencer_build_args(struct rf_fence_args *a, const struct daemon *d, uint32_t volume,
			  bool first);
/* Return true if the data of the volume can pass the page cache of this host. */
bool rf_fencer_has_cache(const struct rf_config_volume *volume);
/*
 * Append the devices whose page cache the fencer flushes. They are separate from
 * rf_fencer_build_args() because a leadership survives an upgrade only if the digest of that
 * function's arguments is unchanged.
 */
void rf_fencer_add_cache_args(struct rf_fence_args *a, const struct daemon *d, uint32_t volume);

#endif
