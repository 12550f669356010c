/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the command line for a volume's fencer process. */
#ifndef RF_DAEMON_NODE_FENCER_ARGS_H
#define RF_DAEMON_NODE_FENCER_ARGS_H

#include "daemon.h"
#include "daemon/lib/config/fence_args.h"

/*
 * Return true if the fence of the volume can block writes. When this node stops
 * leading such a volume, the daemon needs the fencer process to confirm that writes are
 * blocked.
 */
bool rf_fencer_is_needed(const struct rf_config_volume *volume);
/* Returns true if a service writes to the volume through linear maps of the fencer. */
bool rf_fencer_has_maps(const struct rf_config_volume *volume);
/*
 * Build the command-line arguments of a volume's fencer process. `first` is true for the first
 * fencer process of this daemon run (incarnation). It is false if an earlier fencer process may
 * have opened the gate device for writes.
 */
void rf_fencer_build_args(struct rf_fence_args *a, const struct daemon *d, uint32_t volume,
			  bool first);
/* Return true if the volume's data can be cached in the page cache of this host. */
bool rf_fencer_has_cache(const struct rf_config_volume *volume);
/*
 * List the settings of the volume's fence. A restarted daemon compares their hash with that in
 * the checkpoint, and gives up its leadership if they differ. The list must therefore stay as
 * release 0.4.0 wrote it, whatever the command line becomes.
 */
void rf_fencer_list_settings(struct rf_fence_args *a, const struct daemon *d, uint32_t volume);
/* Append the arguments that name the devices whose page cache the fencer process flushes. */
void rf_fencer_add_cache_args(struct rf_fence_args *a, const struct daemon *d, uint32_t volume);

#endif
