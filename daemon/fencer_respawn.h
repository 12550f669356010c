/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The fencers of the volumes: started with the daemon, and again when one died.
 *
 * A fork from the loop would stall every volume, so a helper process starts them
 * anew; it was forked at the start and hands the socket over. What a fencer knew is
 * gone with it, so its volume counts as one whose fence can do nothing until the new
 * one has said HELLO; what the old one had open is revoked again, as the core asks for
 * until it is answered (rule DRAIN), and the drivers answer from what they find, not
 * from memory. One that dies again and again is tried less and less often.
 */
#ifndef RF_DAEMON_FENCER_RESPAWN_H
#define RF_DAEMON_FENCER_RESPAWN_H

#include <stdbool.h>
#include <stdint.h>

struct daemon;
struct rf_fence_reply;
struct rf_fence_request;
struct rf_fencer_ops;

/* Areas are open. Forks. RF_EXIT_YES or the exit code; why is in the log. ops: who hears
 * them; the owner is filled in. */
int rf_fencers_start(struct daemon *daemon, const struct rf_fencer_ops *ops);
void rf_fencers_attach(struct daemon *daemon); /* the loop looks after them */
/* Plan the start of another fencer. Returns false if the exit was requested and is no fault. */
bool rf_fencers_handle_exit(struct daemon *daemon, uint32_t volume);
void rf_fencers_stop(struct daemon *daemon);
/* Call when a leadership is closed. A fencer that survived an upgrade is replaced then, so that
 * the next leadership has the protection of this release. */
void rf_fencers_replace_outdated(struct daemon *d, uint32_t volume);
/* Send RF_FENCE_FLUSH to the fencer of a volume. Returns 0 or -errno. */
int rf_fencers_flush(struct daemon *d, uint32_t volume, const struct rf_fence_request *request);
/* Pass the reply to the core, and set or clear the fault for a mounted file system. */
void rf_fencers_handle_flush_reply(struct daemon *d, uint32_t volume,
				   const struct rf_fence_reply *reply);

#endif
