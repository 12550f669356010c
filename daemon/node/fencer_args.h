/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the fencer of a volume is started with. */
#ifndef RF_NODE_FENCER_ARGS_H
#define RF_NODE_FENCER_ARGS_H

#include "daemon.h"
#include "daemon/config/fence_args.h"

/* False: its fence enforces nothing. */
bool rf_fencer_needed(const struct rf_config_volume *volume);
/* first: no fencer before it can have opened the gate for this incarnation. */
void rf_fencer_args(struct rf_fence_args *a, const struct daemon *d, uint32_t volume,
		    bool first);

#endif
