/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs a part of a writeback in a child process, which may block on the storage forever. */
#ifndef RF_DAEMON_LIB_CACHE_SYNC_WORKER_H
#define RF_DAEMON_LIB_CACHE_SYNC_WORKER_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#define RF_WRITEBACK_TEXT_BYTES 200u
/* The child's end of a socket, which becomes readable when the parent waits for the result. */
#define RF_SYNC_WORKER_FD 0

/* The child writes this structure, and the parent may read it at any time. */
struct rf_sync_state {
	char name[32];                       /* The kernel name of the device being written. */
	char error[RF_WRITEBACK_TEXT_BYTES]; /* The first failure, or "". */
	dev_t held; /* The device of a keeper's filesystem, which the parent sets; or 0. */
	bool is_done;
};

struct rf_sync_workers {
	struct rf_sync_worker {
		struct rf_sync_state *state;
		char path[152]; /* Names the worker's device in messages. */
		pid_t pid;      /* Is 0 when the result is known. */
		int fd;         /* The parent's end of the socket. */
		uint64_t mark;
		long long progress_ms;
	} *worker;
	size_t count;
};

typedef void rf_sync_job(struct rf_sync_state *state, const void *arg, const char *path);
/* Is called several times a second. `awaited` completes the sentence "Waiting for ...". */
typedef void rf_sync_progress_fn(void *ctx, const char *awaited);

/* Describes the failure `rc` of `path` in `error`, unless rc is 0 or `error` has a text. */
void rf_sync_note_error(char error[RF_WRITEBACK_TEXT_BYTES], const char *path, int rc);
/* Adds a worker that runs `job`. Returns 0 or -errno. */
[[nodiscard]] int rf_sync_workers_add(struct rf_sync_workers *workers, rf_sync_job *job,
				      const void *arg, const char *path);
/*
 * Waits until each worker has a result. A worker fails if its device completes no request for
 * `stall_ms`. `on_wait` may be NULL.
 */
void rf_sync_workers_await(struct rf_sync_workers *workers, uint32_t stall_ms,
			   rf_sync_progress_fn *on_wait, void *ctx);
/* Kills the workers that still run, without waiting for them, and empties the list. */
void rf_sync_workers_free(struct rf_sync_workers *workers);

#endif
