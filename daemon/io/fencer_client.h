/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's end of a fencer (ringfence/fence.h): one helper process a volume,
 * started before real-time priority and memory lock. It may block; requests to it
 * have a limit here, after which they count as failed. A late answer to a revoke is
 * still told: it says that nothing is in flight.
 *
 * When one dies its volume's requests fail at once, until somebody who may fork has
 * started another one, which is adopted (fencer_respawn.h). A leadership ends when what its
 * fence took last is over before that.
 */
#ifndef RF_DAEMON_IO_FENCER_CLIENT_H
#define RF_DAEMON_IO_FENCER_CLIENT_H

#include <sys/types.h>

#include "loop.h"

#include "ringfence/fence.h"

struct rf_fencer;

struct rf_fencer_ops {
	void *owner;
	/* verb 0: SHUT by itself. result: enum rf_fence_result. */
	void (*on_reply)(void *owner, uint32_t volume, const struct rf_fence_reply *reply);
	/* Before an answer STALE: the epoch that rules there. May be NULL. */
	void (*on_newer_epoch)(void *owner, uint32_t volume, uint64_t epoch);
	/* A HELLO with the result OK, or BUSY if another one will follow. */
	void (*on_hello)(void *owner, uint32_t volume, const struct rf_fence_reply *hello);
	/* It is of no use now; text says why. One that could not start dies right after. */
	void (*on_failure)(void *owner, uint32_t volume, const char *driver, const char *text);
	void (*on_exit)(void *owner, uint32_t volume);
};

/* What the next daemon needs to go on with a fencer. */
struct rf_fencer_checkpoint {
	int32_t fd, pidfd;           /* -1 = it has died */
	struct rf_fence_reply hello; /* the last; magic 0 = none */
};

/* Return false for a fencer of an earlier release, which survived an upgrade of the daemon and
 * must not get RF_FENCE_FLUSH. */
bool rf_fencer_can_flush(const struct rf_fencer *fencer);
bool rf_fencer_checkpoint_can_flush(const struct rf_fencer_checkpoint *checkpoint);
/* From now on `checkpoint` is as the fencer is. */
void rf_fencer_set_checkpoint(struct rf_fencer *fencer,
			      struct rf_fencer_checkpoint *checkpoint);
/* One that an earlier daemon started; its last HELLO is told again. 0 or -ENOMEM. */
int rf_fencer_resume(struct rf_fencer **fencer, struct rf_fencer_checkpoint *checkpoint,
		     uint32_t volume, const struct rf_fencer_ops *ops);
/* argv: program, driver, KEY=VALUE…, NULL. volume: given back in ops. */
int rf_fencer_start(struct rf_fencer **fencer, char *const *argv, uint32_t volume,
		    const struct rf_fencer_ops *ops, char *err, size_t err_bytes);
/* As rf_fencer_start, but only the process: `child_fd` becomes its descriptor 3. 0 or -errno.
 */
int rf_fencer_spawn(char *const *argv, int child_fd, pid_t *pid);
/* In the place of one that died: its socket, and a pidfd of it. Takes both. */
void rf_fencer_adopt(struct rf_fencer *fencer, int fd, int pidfd);
/* From now on answers are read by the loop. */
void rf_fencer_attach(struct rf_fencer *fencer, struct rf_loop *loop);
/* timeout_ns: after that the core hears FAILED. 0, -EPIPE (dead), -EAGAIN (full). */
int rf_fencer_send_request(struct rf_fencer *fencer, const struct rf_fence_request *request,
			   uint64_t timeout_ns);
/* What has no reply, and may be lost. */
void rf_fencer_send_hint(struct rf_fencer *fencer, const struct rf_fence_request *request);
/* Close the socket: the fencer revokes what it can and exits; waits, bounded. */
/* It shuts what it has open, and ends; not waited for. */
void rf_fencer_shutdown(struct rf_fencer *fencer);
void rf_fencer_stop(struct rf_fencer *fencer);

#endif
