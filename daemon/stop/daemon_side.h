/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects the end of a leadership (stop.h) to the core and the event loop of the daemon. */
#ifndef RF_DAEMON_STOP_DAEMON_SIDE_H
#define RF_DAEMON_STOP_DAEMON_SIDE_H

#include "stop.h"

/*
 * `run_reconcile` starts the reconcile hook when the guard is ready, and returns 0 or -errno.
 * Returns 0 or -errno.
 */
[[nodiscard]] int rf_stop_attach(struct daemon *daemon,
				 int (*run_reconcile)(struct daemon *daemon, uint32_t volume,
						      const struct rf_effect *hook));
/* Leaves a volume to the previous state holder, or takes it back when that has finished. */
void rf_stop_set_foreign(struct daemon *daemon, uint32_t volume, bool is_foreign);
/* Call this after each step of the core that may concern the volume. */
void rf_stop_follow_core(struct daemon *daemon, uint32_t volume,
			 const struct rf_core_volume *view);

/* These functions carry out RF_DO_HOOK for reconcile, RF_DO_STOP and RF_DO_CANCEL. */
void rf_stop_on_reconcile(struct daemon *daemon, uint32_t volume, const struct rf_effect *hook);
void rf_stop_on_request(struct daemon *daemon, uint32_t volume,
			const struct rf_stop_request *request);
void rf_stop_on_cancel(struct daemon *daemon, uint32_t volume, uint64_t epoch);

/* This is the callback rf_control_ops.leave. See RF_CTL_LEAVE. */
uint32_t rf_stop_leave(void *daemon);

#endif
