/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Whom a volume may be handed over to, as far as this node knows. `ctx`: the daemon. */
#ifndef RF_DAEMON_NODE_HANDOVER_H
#define RF_DAEMON_NODE_HANDOVER_H

#include <stdbool.h>
#include <stdint.h>

#include "ringfence/control.h"

struct area_state;
struct volume_state;

/* Why that node could take no volume now; NULL = it could. */
const char *rf_handover_ineligible_reason(const struct area_state *area_state, uint32_t node);
bool rf_handover_is_better(const struct volume_state *volume, uint32_t node, uint32_t other);
/* Could this node take it now? 0: could anybody? Exit code; why not in text. */
uint32_t rf_handover_check_target(void *ctx, uint32_t volume, uint32_t node,
				  char text[RF_CTL_TEXT_BYTES]);
/* The best one: by priority, then by health; its name in text. Or why there is none. */
uint32_t rf_handover_pick_target(void *ctx, uint32_t volume, uint32_t *node,
				 char text[RF_CTL_TEXT_BYTES]);

#endif
