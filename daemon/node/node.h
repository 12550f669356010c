/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects the protocol core to its environment. Events go in, and effects are applied in the
 * order that the core requires.
 *
 * node.c makes no system calls. It uses the callbacks in struct rf_effect_ops, which either the
 * daemon or the simulator provides, so both run the same ordering code.
 */
#ifndef RF_DAEMON_NODE_NODE_H
#define RF_DAEMON_NODE_NODE_H

#include "daemon/core/core.h"

/*
 * Each callback starts one effect and returns 0, or -errno if the effect could not be started.
 * After an error, node.c sends a failure event to the core. A completion is reported later
 * through rf_node_dispatch(), which a callback must never call itself.
 */
struct rf_effect_ops {
	void *ctx;
	int (*io)(void *ctx, const struct rf_effect *e);
	int (*fence)(void *ctx, uint32_t verb, const struct rf_effect *e);
	int (*cancel)(void *ctx, const struct rf_effect *e);
	int (*hook)(void *ctx, const struct rf_effect *e);
	int (*send)(void *ctx, const struct rf_effect *e);
	/* Replace the message that is sent to the peers when the daemon exits. */
	void (*set_exit_message)(void *ctx, const struct rf_effect *e);
	void (*log_decision)(void *ctx, const struct rf_decision *d);
	void (*halt)(void *ctx, uint32_t reason);
	/*
	 * Save the restart checkpoint with rf_core_checkpoint(). This is called before effects
	 * that a restarted daemon must know about. It may be NULL.
	 */
	void (*save_checkpoint)(void *ctx);
	/*
	 * Set the core's timer. This is called once after the effects of an event, if the
	 * wakeup time has changed or is due.
	 */
	void (*set_wakeup)(void *ctx, uint64_t at_ns);
};

struct rf_node;

size_t rf_node_bytes(const struct rf_core_config *config);
/* Initialize a node in `memory`, which must have rf_node_bytes() bytes. `ops` is copied. */
struct rf_node *rf_node_init(void *memory, const struct rf_core_config *config,
			     const struct rf_effect_ops *ops);
/*
 * Send an event to the core and apply its effects. Returns the number of the volume that may
 * have changed, or RF_NO_VOLUME if any volume may have changed.
 */
uint32_t rf_node_dispatch(struct rf_node *node, const struct rf_event *event);
const struct rf_core *rf_node_core(const struct rf_node *node);

#endif
