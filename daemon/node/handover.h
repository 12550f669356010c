/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks and chooses the target node of a handover. In all functions, `ctx` is the struct
 * daemon.
 */
#ifndef RF_DAEMON_NODE_HANDOVER_H
#define RF_DAEMON_NODE_HANDOVER_H

#include <stdbool.h>
#include <stdint.h>

#include "ringfence/control.h"

struct area_state;
struct volume_state;

/*
 * Return the reason why `node` cannot take over any volume now, or NULL if it can. The reason
 * is a phrase that follows "node N" in a message.
 */
const char *rf_handover_ineligible_reason(const struct area_state *area_state, uint32_t node);
/* Return true if `node` is a better handover target than `other`. Both must be eligible. */
bool rf_handover_is_better(const struct volume_state *volume, uint32_t node, uint32_t other);
/*
 * Check whether `node` could take over the volume now. A `node` of 0 means any node. Returns an
 * exit code. If it is not 0, `text` contains the reason.
 */
uint32_t rf_handover_check_target(void *ctx, uint32_t volume, uint32_t node,
				  char text[RF_CTL_TEXT_BYTES]);
/*
 * Choose the best handover target by priority, then by health. Returns 0 with the node's name
 * in `text`, or another exit code with the reason why no node is eligible.
 */
uint32_t rf_handover_pick_target(void *ctx, uint32_t volume, uint32_t *node,
				 char text[RF_CTL_TEXT_BYTES]);

#endif
