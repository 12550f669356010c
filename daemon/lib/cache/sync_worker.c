/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts and supervises the processes of a writeback. See sync_worker.h. */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process.h"
#include "lun_cache.h"
#include "ringfence/error.h"
#include "sync_worker.h"

#define SUPERVISE_MS 200

#define each_worker(list, k) \
	for (struct rf_sync_worker *k = (list)->worker; k < (list)->worker + (list)->count; k++)

void rf_sync_note_error(char error[RF_WRITEBACK_TEXT_BYTES], const char *path, int rc)
{
	if (rc && !*error)
		snprintf(error, RF_WRITEBACK_TEXT_BYTES, "The writeback of %.100s failed: %s.",
			 path, rf_error_text(-rc));
}

/* The child keeps none of the caller's descriptors, because it may never exit. */
static int fork_worker(struct rf_sync_worker *k, rf_sync_job *job, const void *arg,
		       const char *path)
{
	int ends[2], rc;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends))
		return -errno;
	k->pid = rf_fork(&(struct rf_child){.fds = RF_FDS(ends[1]), .closes_other_fds = true});
	if (!k->pid) {
		job(k->state, arg, path);
		k->state->is_done = true;
		_exit(0);
	}
	rc = k->pid < 0 ? -errno : 0;
	k->fd = ends[0];
	close(ends[1]);
	if (rc)
		close(k->fd);
	return rc;
}

int rf_sync_workers_add(struct rf_sync_workers *workers, rf_sync_job *job, const void *arg,
			const char *path)
{
	struct rf_sync_worker *k =
		reallocarray(workers->worker, workers->count + 1, sizeof(*k));
	int rc;

	if (!k)
		return -ENOMEM;
	workers->worker = k;
	k += workers->count;
	*k = (struct rf_sync_worker){.state = mmap(NULL, sizeof(*k->state),
						   PROT_READ | PROT_WRITE,
						   MAP_SHARED | MAP_ANONYMOUS, -1, 0)};
	if (k->state == MAP_FAILED)
		return -errno;
	snprintf(k->path, sizeof(k->path), "%s", path);
	rc = fork_worker(k, job, arg, path);
	if (rc)
		munmap(k->state, sizeof(*k->state));
	else
		workers->count++;
	return rc;
}

static void fail_worker(struct rf_sync_worker *k, const char *cause)
{
	if (!*k->state->error)
		snprintf(k->state->error, sizeof(k->state->error),
			 "The writeback of %.60s %.110s.", k->path, cause);
}

/*
 * Waits for the child's end of the socket to close. The process ID cannot show the exit,
 * because the kernel reuses it at once if the caller ignores SIGCHLD.
 */
static bool has_worker_exited(const struct rf_sync_worker *k, int wait_ms)
{
	char byte;

	while (poll(&(struct pollfd){.fd = k->fd, .events = POLLIN}, 1, wait_ms) > 0)
		if (recv(k->fd, &byte, 1, MSG_DONTWAIT) <= 0)
			return true;
	return false;
}

static void supervise_worker(struct rf_sync_worker *k, uint32_t stall_ms, int wait_ms)
{
	char name[sizeof(k->state->name)] = "", cause[110];
	uint64_t mark;

	if (has_worker_exited(k, wait_ms)) {
		/* A killed child can still block while the kernel closes its other files. */
		waitpid(k->pid, NULL, k->state->is_done ? 0 : WNOHANG);
		k->pid = 0;
		if (!k->state->is_done)
			fail_worker(k, "was killed");
		return;
	}
	memcpy(name, k->state->name, sizeof(name) - 1);
	mark = rf_lun_count_requests(name);
	if (mark != k->mark || mark == UINT64_MAX)
		k->progress_ms = rf_boot_ms();
	k->mark = mark;
	if (rf_boot_ms() - k->progress_ms < stall_ms)
		return;
	kill(k->pid, SIGKILL);
	k->pid = 0;
	snprintf(cause, sizeof(cause), "timed out, because %s completed no request for %u s",
		 *name ? name : "the device", stall_ms / 1000);
	fail_worker(k, cause);
}

void rf_sync_workers_await(struct rf_sync_workers *workers, uint32_t stall_ms,
			   rf_sync_progress_fn *on_wait, void *ctx)
{
	each_worker (workers, k) {
		shutdown(k->fd, SHUT_WR);
		k->progress_ms = rf_boot_ms();
	}
	for (const char *busy = ""; busy;) {
		char awaited[RF_WRITEBACK_TEXT_BYTES];

		busy = NULL;
		each_worker (workers, k) {
			if (k->pid)
				supervise_worker(k, stall_ms, busy ? 0 : SUPERVISE_MS);
			busy = k->pid ? k->path : busy;
		}
		if (!busy || !on_wait)
			continue;
		snprintf(awaited, sizeof(awaited), "the writeback of %.150s", busy);
		on_wait(ctx, awaited);
	}
}

void rf_sync_workers_free(struct rf_sync_workers *workers)
{
	each_worker (workers, k) {
		if (k->pid && !has_worker_exited(k, 0))
			kill(k->pid, SIGKILL);
		if (k->pid)
			waitpid(k->pid, NULL, WNOHANG);
		close(k->fd);
		munmap(k->state, sizeof(*k->state));
	}
	free(workers->worker);
	*workers = (struct rf_sync_workers){};
}
