/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks and chooses the target node of a handover. In all functions, `ctx` is the struct
 * daemon.
 */
#ifndef RF_DAEMON_NODE_HANDOVER_H
#define RF_DAEMON_NODE_HANDOVER_H

#include <stdint.h>

#include "ringfence/control.h"

/*
 * Check whether `node` could take over the volume now. A `node` of 0 means any node. Returns an
 * exit code. `text` names the node as described for RF_CTL_CHECK_HANDOVER, or gives the reason.
 */
uint32_t rf_handover_check_target(void *ctx, uint32_t volume, uint32_t node,
				  char text[RF_CTL_TEXT_BYTES]);
/*
 * Choose the best handover target by priority, then by health. Returns 0 with the node's name
 * in `text`, or another exit code with the reason why no node is eligible.
 */
uint32_t rf_handover_pick_target(void *ctx, uint32_t volume, uint32_t *node,
				 char text[RF_CTL_TEXT_BYTES]);
/* Return a bit for each obstacle of `node`, or of all standbys if that is 0. */
uint64_t rf_handover_get_obstacles(void *ctx, uint32_t volume, uint32_t node);

#endif
