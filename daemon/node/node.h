/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Where core meets the world: events in, effects out, in the order of duty.
 *
 * node.c knows no system call. What it needs is a struct of ports, supplied by
 * effects.c in the daemon and by the world in the simulator: both run this same
 * ordering code.
 */
#ifndef RF_DAEMON_NODE_NODE_H
#define RF_DAEMON_NODE_NODE_H

#include "daemon/core/core.h"

/*
 * Each port starts what it is told and returns 0, or -errno if it could not
 * even start (then node.c feeds the core the failed event). Completion comes
 * later through rf_node_dispatch(); a port never calls it from inside itself.
 */
struct rf_effect_ops {
	void *ctx;
	int (*io)(void *ctx, const struct rf_effect *e);
	int (*fence)(void *ctx, uint32_t verb, const struct rf_effect *e);
	int (*cancel)(void *ctx, const struct rf_effect *e);
	int (*hook)(void *ctx, const struct rf_effect *e);
	int (*send)(void *ctx, const struct rf_effect *e);
	void (*set_exit_message)(void *ctx, const struct rf_effect *e); /* the newest counts */
	void (*log_decision)(void *ctx, const struct rf_decision *d);
	void (*halt)(void *ctx, uint32_t reason);
	/* Before effects that the next process must know of: rf_core_checkpoint(). May be NULL.
	 */
	void (*save_checkpoint)(void *ctx);
	/* Called once after the effects of an event, when the wake-up changed. */
	void (*set_wakeup)(void *ctx, uint64_t at_ns);
};

struct rf_node;

size_t rf_node_bytes(const struct rf_core_config *config);
/* memory: rf_node_bytes() bytes. ports is copied. */
struct rf_node *rf_node_init(void *memory, const struct rf_core_config *config,
			     const struct rf_effect_ops *ops);
/* Returns the volume that may have changed; RF_NO_VOLUME = any. */
uint32_t rf_node_dispatch(struct rf_node *node, const struct rf_event *event);
const struct rf_core *rf_node_core(const struct rf_node *node);

#endif
