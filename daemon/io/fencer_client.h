/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's interface to a fencer (ringfence/fence.h), the process that operates the fence
 * of one volume or pool.
 *
 * - A fencer may block, so each request has a timeout after which it is reported as failed.
 * - A late confirmation that writes are blocked (RF_FENCE_REVOKE) is still delivered, because
 *   it proves that no write is in flight.
 * - After a fencer has exited, requests fail immediately until a new fencer is running
 *   (fencer_respawn.h). The lease cannot be extended at the fence during that time. If it
 *   expires there, this node stops leading the volume.
 */
#ifndef RF_DAEMON_IO_FENCER_CLIENT_H
#define RF_DAEMON_IO_FENCER_CLIENT_H

#include <sys/types.h>

#include "daemon/lib/sys/fork_server.h"
#include "loop.h"

#include "ringfence/fence.h"

struct rf_fencer;

struct rf_fencer_ops {
	void *owner;
	uint32_t foreign_leases; /* The number of other hosts that the fencer of a pool evicts.
				  */
	/*
	 * Delivers a message from the fencer, normally the reply to a request. If `verb` is 0,
	 * the message is an unsolicited report that the gate device has started to reject
	 * writes.
	 */
	void (*on_reply)(void *owner, uint32_t volume, const struct rf_fence_reply *reply);
	/* Delivers a failure that arrives after its request has timed out. May be NULL. */
	void (*on_late_failure)(void *owner, uint32_t volume,
				const struct rf_fence_reply *reply);
	/*
	 * Reports the fence's current epoch, just before an RF_FENCE_STALE reply. May be NULL.
	 */
	void (*on_newer_epoch)(void *owner, uint32_t volume, uint64_t epoch);
	/*
	 * Delivers the fencer's startup message (HELLO), which lists its capabilities. Its
	 * `result` is RF_FENCE_OK if the fence is ready. RF_FENCE_BUSY means that the fence is
	 * not ready yet and another HELLO will follow.
	 */
	void (*on_hello)(void *owner, uint32_t volume, const struct rf_fence_reply *hello);
	/*
	 * Reports that the fence is unavailable, with the reason in `text`. A fencer that
	 * failed to initialize exits afterwards.
	 */
	void (*on_failure)(void *owner, uint32_t volume, const char *driver, const char *text);
	void (*on_exit)(void *owner, uint32_t volume);
};

/* The state that the next daemon needs to keep using a running fencer after a restart. */
struct rf_fencer_checkpoint {
	/* The fencer's socket and pidfd. `fd` is -1 if the fencer has exited. */
	int32_t fd, pidfd;
	/*
	 * The fencer's last startup message (HELLO). Its `magic` field is 0 if none was
	 * received.
	 */
	struct rf_fence_reply hello;
};

/* Returns false if the saved fencer process is too old for this daemon to take it over. */
bool rf_fencer_can_resume(const struct rf_fencer_checkpoint *checkpoint);
/* Returns true if a daemon of another ringfence version has started the fencer process. */
bool rf_fencer_is_outdated(const struct rf_fencer *fencer);
/* Returns true if the fencer has started, and would ignore RF_FENCE_MAP. */
bool rf_fencer_lacks_maps(const struct rf_fencer *fencer);
/*
 * Sets the struct in which the daemon keeps its state for this fencer process up to date, so
 * that a restarted daemon can take the process over. `checkpoint` may be NULL.
 */
void rf_fencer_set_checkpoint(struct rf_fencer *fencer,
			      struct rf_fencer_checkpoint *checkpoint);
/*
 * Takes over a fencer process that the previous daemon started. rf_fencer_attach() then
 * delivers the fencer's saved startup message (HELLO) again. Returns 0 or -ENOMEM.
 */
int rf_fencer_resume(struct rf_fencer **fencer, struct rf_fencer_checkpoint *checkpoint,
		     uint32_t volume, const struct rf_fencer_ops *ops);
/*
 * Starts a fencer. `argv` holds the program, the driver, KEY=VALUE arguments and NULL. `volume`
 * is passed to the callbacks. `fork_server` may be NULL. Returns 0, or -errno with a message in
 * `err`.
 */
int rf_fencer_start(struct rf_fencer **fencer, const struct rf_helper *fork_server,
		    char *const *argv, uint32_t volume, const struct rf_fencer_ops *ops,
		    char *err, size_t err_bytes);
/*
 * Replaces a fencer that has exited with a new one. Takes ownership of the new fencer's socket
 * and pidfd.
 */
void rf_fencer_adopt(struct rf_fencer *fencer, int fd, int pidfd);
/* Registers the fencer's socket with the event loop. */
void rf_fencer_attach(struct rf_fencer *fencer, struct rf_loop *loop);
/*
 * Sends a request. If no reply arrives within timeout_ns, on_reply receives RF_FENCE_FAILED.
 * Returns 0, -EPIPE if the fencer has exited, or -EAGAIN if too many requests are pending.
 */
int rf_fencer_send_request(struct rf_fencer *fencer, const struct rf_fence_request *request,
			   uint64_t timeout_ns);
/* Returns the field `volume` of the request that `reply` answers, even after its timeout. */
static inline uint32_t rf_fencer_request_volume(const struct rf_fence_reply *reply)
{
	return (uint32_t)(reply->id % RF_VOLUMES_MAX);
}

/* Sends a request that needs no reply and may be lost. */
void rf_fencer_send_hint(struct rf_fencer *fencer, const struct rf_fence_request *request);
/*
 * Shuts down the socket to the fencer process without waiting. The fencer then closes its gate
 * devices to writes and exits.
 */
void rf_fencer_shutdown(struct rf_fencer *fencer);
/*
 * Returns the number of whole intervals between calls in which the fencer has owed a reply or
 * the end of its start, and has sent nothing. A flush does not count, because it may take any
 * time.
 */
uint32_t rf_fencer_count_silence(struct rf_fencer *fencer);
/* Kills the fencer without waiting. on_exit follows, even if the process is still blocked. */
void rf_fencer_kill(struct rf_fencer *fencer);
/* Shuts the fencer down, waits up to 4 s for its exit, kills it if necessary, and frees the
 * client. The event loop must have stopped. */
void rf_fencer_stop(struct rf_fencer *fencer);

#endif
