/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts one fencer process per volume or pool, and restarts a fencer that has exited.
 *
 * A fork from the event loop would stall every volume. The helper process ringfence-start,
 * which is forked at startup, therefore starts the new fencer and passes its socket to the
 * daemon. The restart delay grows if a fencer crashes repeatedly.
 *
 * A fencer's state is lost when it exits. The daemon recovers as follows:
 * - The fence is unavailable until the new fencer has sent its startup message (HELLO).
 * - If the old fencer left the gate device open for writes, the new fencer closes it.
 * - An unanswered request to block writes is repeated until it is answered (rule DRAIN). The
 *   new fencer answers from the actual state of the fence.
 */
#ifndef RF_DAEMON_FENCER_RESPAWN_H
#define RF_DAEMON_FENCER_RESPAWN_H

#include <stdint.h>

#include "ringfence/control.h"

struct daemon;
struct rf_fence_map;
struct rf_fence_reply;
struct rf_fence_request;
struct rf_fencer_ops;

/*
 * Starts the fencer processes. The quorum areas must already be open. The callbacks in
 * `ops` receive the fencers' replies, with `daemon` as their first argument. Returns
 * RF_EXIT_YES, or logs the error and returns an exit code.
 */
int rf_fencers_start(struct daemon *daemon, const struct rf_fencer_ops *ops);
void rf_fencers_attach(struct daemon *daemon); /* Registers the fencers with the event loop. */
/*
 * Schedules the restart of a fencer that has exited. Returns false if the daemon requested the
 * exit, which is not a fault.
 */
bool rf_fencers_handle_exit(struct daemon *daemon, uint32_t volume);
void rf_fencers_stop(struct daemon *daemon);
/*
 * Restarts the volume's fencer process if it still runs the ringfence version from before an
 * upgrade. Call this after this node has stopped leading the volume. The current version then
 * protects the volume when this node leads it again.
 */
void rf_fencers_replace_outdated(struct daemon *d, uint32_t volume);
/*
 * Replaces the fencer of a pool if it has hung. Call this once per `interval_ns`.
 * The fencer of a volume is left alone, because its exit
 * would end the leadership.
 */
void rf_fencers_replace_hung(struct daemon *d, uint32_t volume, uint64_t interval_ns);
/*
 * Replaces a fencer of 0.5.0 during its epoch if the volume uses maps. Such a fencer has no
 * gate, so its exit does not end the leadership.
 */
void rf_fencers_require_maps(struct daemon *d, uint32_t volume);
/* Implements the callback `request_map` of the control socket, and completes its request. */
uint32_t rf_fencers_request_map(void *daemon, uint32_t volume, uint64_t epoch,
				const struct rf_fence_map *map, char text[RF_CTL_TEXT_BYTES]);
void rf_fencers_handle_map_reply(struct daemon *d, uint32_t volume,
				 const struct rf_fence_reply *reply);
/* Sends RF_FENCE_FLUSH to the fencer of a volume. Returns 0 or -errno. */
int rf_fencers_flush(struct daemon *d, uint32_t volume, const struct rf_fence_request *request);
/*
 * Handles the fencer's reply to a request to flush the volume's page cache. Passes the result
 * to the protocol core, and sets or clears the fault "a filesystem on the volume is still
 * mounted".
 */
void rf_fencers_handle_flush_reply(struct daemon *d, uint32_t volume,
				   const struct rf_fence_reply *reply);

#endif
