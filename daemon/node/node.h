/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Connects the protocol core to its environment. This module passes events to the core, and
 * performs the actions (effects) that the core requests in the required order.
 *
 * node.c makes no system calls. It uses the callbacks in struct rf_effect_ops, which the daemon
 * and the simulator each implement. The simulator therefore tests the same ordering code that
 * the daemon runs.
 */
#ifndef RF_DAEMON_NODE_NODE_H
#define RF_DAEMON_NODE_NODE_H

#include "daemon/core/core.h"

/*
 * Each callback starts one action (effect) that the protocol core has requested, such as a disk
 * write. It returns 0, or -errno if the action could not be started. After an error, node.c
 * sends a failure event to the core.
 *
 * The completion of an action is reported later through rf_node_dispatch(). A callback must
 * never call that function itself.
 */
struct rf_effect_ops {
	void *ctx;
	int (*io)(void *ctx, const struct rf_effect *e);
	int (*fence)(void *ctx, uint32_t verb, const struct rf_effect *e);
	/* Deliver the result of RF_EV_LOCK. It may be NULL unless the area is a pool. */
	void (*lock)(void *ctx, const struct rf_core_lock_reply *reply);
	int (*cancel)(void *ctx, const struct rf_effect *e);
	void (*stop)(void *ctx, const struct rf_stop_request *request);
	int (*hook)(void *ctx, const struct rf_effect *e);
	int (*send)(void *ctx, const struct rf_effect *e);
	/*
	 * Update the prepared datagram (exit message) that notifies the other nodes if this
	 * daemon exits.
	 */
	void (*set_exit_message)(void *ctx, const struct rf_effect *e);
	/* Log a decision, and act on it if its field needs_action is set. */
	void (*log_decision)(void *ctx, const struct rf_decision *d);
	void (*halt)(void *ctx, uint32_t reason);
	/*
	 * Save the restart checkpoint with rf_core_checkpoint(). This callback runs before each
	 * action that a restarted daemon must know about, such as a disk write. It may be NULL.
	 */
	void (*save_checkpoint)(void *ctx);
	/*
	 * Set the timer that wakes the protocol core. This callback runs once after an event
	 * has been processed, if the wakeup time has changed or has already passed.
	 */
	void (*set_wakeup)(void *ctx, uint64_t at_ns);
};

struct rf_node;

size_t rf_node_bytes(const struct rf_core_config *config);
/* Initialize a node in `memory`, which must have rf_node_bytes() bytes. `ops` is copied. */
struct rf_node *rf_node_init(void *memory, const struct rf_core_config *config,
			     const struct rf_effect_ops *ops);
/*
 * Send an event to the protocol core and perform the actions (effects) that it requests.
 * Returns the number of the volume that may have changed, or RF_NO_VOLUME if any volume may
 * have changed.
 */
uint32_t rf_node_dispatch(struct rf_node *node, const struct rf_event *event);
const struct rf_core *rf_node_core(const struct rf_node *node);

#endif
