/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the command line for a volume's fencer process. */
#ifndef RF_DAEMON_NODE_FENCER_ARGS_H
#define RF_DAEMON_NODE_FENCER_ARGS_H

#include "daemon.h"
#include "daemon/lib/config/fence_args.h"

/*
 * Return true if at least one fence of the volume can block writes. The fencer process must
 * then prove that write access has ended when an epoch is revoked.
 */
bool rf_fencer_is_needed(const struct rf_config_volume *volume);
/*
 * Build the command-line arguments of the fencer process. `first` is true if no earlier fencer
 * process of this daemon run (incarnation) can have opened the gate device.
 */
void rf_fencer_build_args(struct rf_fence_args *a, const struct daemon *d, uint32_t volume,
			  bool first);
/* Return true if the volume's data can be cached in the page cache of this host. */
bool rf_fencer_has_cache(const struct rf_config_volume *volume);
/*
 * Append the arguments that name the devices whose page cache the fencer process flushes.
 *
 * These arguments must stay out of rf_fencer_build_args(). A restarted daemon keeps its
 * leadership only if the digest of the arguments from that function is unchanged, so adding
 * arguments there would end the leadership during an upgrade.
 */
void rf_fencer_add_cache_args(struct rf_fence_args *a, const struct daemon *d, uint32_t volume);

#endif
