/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the interfaces between the daemon's top-level files, which connect its modules to
 * the protocol core.
 */
#ifndef RF_DAEMON_RINGFENCED_H
#define RF_DAEMON_RINGFENCED_H

#include "daemon/control/server.h"
#include "daemon/hooks/client.h"
#include "daemon/node/daemon.h"

/*
 * Opens the quorum areas, forks the helper processes and creates all modules. Returns
 * RF_EXIT_YES, or logs the error and returns an exit code. If a stop signal arrives while the
 * function waits, it sets daemon->leaving and starts nothing.
 */
int rf_daemon_start(struct daemon *daemon, const char *config_path, const char *socket);

/*
 * The following callbacks in events*.c convert I/O completions and replies into events for the
 * protocol core.
 */

/*
 * Sends a timer tick to the election state machine of one quorum area, so that it can handle
 * the timeouts and periodic work that are due.
 */
void rf_events_on_timer(struct rf_timer *timer, uint64_t now_ns);
/* Reports the result of a disk request to the protocol core. See struct rf_disk_request. */
void rf_events_on_disk_done(void *area_state, uint32_t op, uint32_t disk, int status,
			    bool wrote, const uint8_t *data, size_t len, bool late);
/* Updates the metrics and the disk monitors after any disk request. */
void rf_events_observe_disk(void *area_state, uint32_t disk, int status, bool late,
			    uint64_t took_ns);
/* Decrypts a datagram and passes its message to the core. */
void rf_events_on_datagram(void *daemon, const uint8_t *data, size_t len);
/*
 * Records that all clients (`ringfence run` and libringfence) have stopped using a volume that
 * this node is releasing. `epoch` is the epoch in which this node led the volume.
 */
void rf_events_on_control_quiet(void *daemon, uint32_t volume, uint64_t epoch);
extern const struct rf_fencer_ops rf_events_fencer_ops;
extern const struct rf_hooks_ops rf_events_hooks_ops;

/*
 * Requests the status of each fence, and compares the measured latencies with the configured
 * timeouts. Rearms its own timer.
 */
void rf_fencer_poll_on_timer(struct rf_timer *timer, uint64_t now_ns);
/* Updates the faults of a fence from its reply to a status request. */
void rf_fencer_poll_on_reply(struct daemon *daemon, uint32_t volume,
			     const struct rf_fence_reply *reply);

/*
 * Fills in the callbacks through which the protocol core of one quorum area performs I/O and
 * other actions.
 */
void rf_effects_get_ops(struct area_state *area_state, struct rf_effect_ops *ops);
/* Submits a leadership hook with its input. Returns 0 or -errno. */
int rf_effects_run_hook(struct daemon *daemon, uint32_t volume, const struct rf_effect *e);
/* Encrypts a message and sends it to all nodes of the area. */
void rf_effects_send_message(struct area_state *area_state, const uint8_t *message,
			     size_t bytes);

/* The callbacks that serve the control socket. Their context must be the daemon. */
extern const struct rf_control_ops rf_control_backend_ops;

#endif
