/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts one fencer process per volume, and restarts a fencer that has exited.
 *
 * A fork from the event loop would stall every volume. The helper process ringfence-start,
 * which is forked at startup, therefore starts the new fencer and passes its socket to the
 * daemon. The restart delay grows if a fencer crashes repeatedly.
 *
 * A fencer's state is lost when it exits, so the fence counts as unavailable until the new
 * fencer has sent its first message (HELLO). The new fencer also closes a gate device that the
 * old one left open. The protocol core repeats its request to revoke the epoch until it gets an
 * answer (rule DRAIN), and the fence drivers answer from the actual state of the fence.
 */
#ifndef RF_DAEMON_FENCER_RESPAWN_H
#define RF_DAEMON_FENCER_RESPAWN_H

#include <stdbool.h>
#include <stdint.h>

struct daemon;
struct rf_fence_reply;
struct rf_fence_request;
struct rf_fencer_ops;

/*
 * Forks the fencers. The areas must be open. `ops` receives the fencers' replies, with the
 * daemon as its owner. Returns RF_EXIT_YES, or logs the error and returns an exit code.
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
 * Replaces a fencer process of the previous ringfence version that is still running after an
 * upgrade. Call this after this node has stopped leading the volume, so that its next
 * leadership is protected by the current version.
 */
void rf_fencers_replace_outdated(struct daemon *d, uint32_t volume);
/* Sends RF_FENCE_FLUSH to the fencer of a volume. Returns 0 or -errno. */
int rf_fencers_flush(struct daemon *d, uint32_t volume, const struct rf_fence_request *request);
/*
 * Passes the fencer's reply to a page cache flush to the protocol core. Also sets or clears the
 * fault "a filesystem on the volume is still mounted".
 */
void rf_fencers_handle_flush_reply(struct daemon *d, uint32_t volume,
				   const struct rf_fence_reply *reply);

#endif
