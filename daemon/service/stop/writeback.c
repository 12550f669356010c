/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts and supervises one writeback process for each device of a volume. See writeback.h. */
#include <argz.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/cache/lun_cache.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process.h"
#include "nbd_clients.h"
#include "ringfence/error.h"
#include "stack_sync.h"
#include "writeback.h"

#define WRITEBACK_POLL_MS 200
#define LINKS_DIRECTORY "/dev/ringfence"

struct writeback_worker {
	struct rf_stack_sync sync; /* The child process writes this member. */
	const char *path;
	pid_t pid; /* Is 0 when the result is known. */
	uint64_t mark;
	long long progress_ms;
};

struct device_list {
	char *paths; /* An argz(3) vector. */
	size_t bytes;
	size_t required; /* Counts the first paths, which are taken to belong to the volume. */
	int error;
	const struct rf_writeback *request;
	struct rf_mounts mounts;
	struct rf_loop_devices loops;
};

static void add_listed_device(struct device_list *l, const char *path)
{
	l->error = l->error ?: argz_add(&l->paths, &l->bytes, path);
}

static bool is_quorum_disk(const struct rf_writeback *w, const char *path)
{
	struct stat client, st;

	if (stat(path, &client))
		return false;
	for (const char *disk = NULL;
	     (disk = argz_next(w->quorum_disks, w->quorum_disks_bytes, disk));)
		if (!stat(disk, &st) && S_ISBLK(st.st_mode) && st.st_rdev == client.st_rdev)
			return true;
	return false;
}

static void add_nbd_client(void *list, const char *path, bool is_local)
{
	struct device_list *l = list;

	if (is_quorum_disk(l->request, path))
		return;
	l->required += is_local;
	l->error =
		l->error ?: argz_insert(&l->paths, &l->bytes, is_local ? l->paths : NULL, path);
}

bool rf_writeback_has_service(const char *volume)
{
	char links[PATH_MAX];

	snprintf(links, sizeof(links), LINKS_DIRECTORY "/%s", volume);
	return !access(links, F_OK);
}

static void list_volume_devices(struct device_list *l, const struct rf_writeback *w)
{
	char pattern[PATH_MAX];
	glob_t links;

	snprintf(pattern, sizeof(pattern), LINKS_DIRECTORY "/%s/*", w->volume);
	if (!glob(pattern, 0, NULL, &links))
		for (size_t i = 0; i < links.gl_pathc; i++)
			add_listed_device(l, links.gl_pathv[i]);
	globfree(&links);
	if (w->devices_bytes)
		l->error = l->error
				   ?: argz_append(&l->paths, &l->bytes, w->devices,
						  w->devices_bytes);
	l->required = argz_count(l->paths, l->bytes);
	if (!w->uses_server || l->required)
		return;
	rf_list_nbd_clients(&l->mounts, &l->loops, add_nbd_client, l);
	if (l->required > 1)
		l->required = 0;
}

static void fail_worker(struct writeback_worker *k, const char *cause)
{
	snprintf(k->sync.error, sizeof(k->sync.error), "The writeback of %.60s %.110s.",
		 k->path, cause);
	k->pid = 0;
}

/* The child keeps only `exit_fd` open, because it may block on the storage indefinitely. */
static void start_worker(struct writeback_worker *k, const struct device_list *l, int exit_fd)
{
	const pid_t pid =
		rf_fork(&(struct rf_child){.fds = RF_FDS(exit_fd), .closes_other_fds = true});

	if (!pid) {
		rf_stack_sync_run(&k->sync, &l->mounts, &l->loops, k->path);
		_exit(0);
	}
	k->pid = pid;
	k->progress_ms = rf_boot_ms();
	if (pid < 0)
		fail_worker(k, "failed, because no process could be started");
}

static void supervise_worker(struct writeback_worker *k, uint32_t stall_ms, bool has_exited)
{
	char name[sizeof(k->sync.name)] = "", cause[110];
	uint64_t mark;

	if (waitpid(k->pid, NULL, has_exited ? 0 : WNOHANG)) {
		k->pid = 0;
		if (!k->sync.is_done)
			fail_worker(k, "was killed");
		return;
	}
	memcpy(name, k->sync.name, sizeof(name) - 1);
	mark = rf_lun_count_requests(name);
	if (mark != k->mark || mark == UINT64_MAX)
		k->progress_ms = rf_boot_ms();
	k->mark = mark;
	if (rf_boot_ms() - k->progress_ms < stall_ms)
		return;
	kill(k->pid, SIGKILL);
	snprintf(cause, sizeof(cause), "timed out, because %s completed no request for %u s",
		 *name ? name : "the device", stall_ms / 1000);
	fail_worker(k, cause);
}

static void await_workers(const struct rf_writeback *w, struct writeback_worker *worker,
			  size_t count, int exit_fd)
{
	for (const char *busy = ""; busy;) {
		const bool have_exited = poll(&(struct pollfd){.fd = exit_fd, .events = POLLIN},
					      1, WRITEBACK_POLL_MS) > 0;
		char awaited[RF_STOP_TEXT_BYTES];

		busy = NULL;
		for (struct writeback_worker *k = worker; k < worker + count; k++) {
			if (k->pid)
				supervise_worker(k, w->stall_ms, have_exited);
			busy = k->pid ? k->path : busy;
		}
		if (!busy || !w->on_wait)
			continue;
		snprintf(awaited, sizeof(awaited), "the writeback of %.150s", busy);
		w->on_wait(w->ctx, awaited);
	}
}

/* Keeps the first failure in `text`, and the first warning. */
static void report_worker(const struct rf_writeback *w, const struct writeback_worker *k,
			  bool is_required, char text[RF_STOP_TEXT_BYTES])
{
	if (!*k->sync.error || *text)
		return;
	if (is_required || !w->warning)
		strcpy(text, k->sync.error);
	else if (!*w->warning)
		snprintf(w->warning, RF_STOP_TEXT_BYTES,
			 "%.130s %.16s may belong to this volume.", k->sync.error, k->path);
}

/* Returns 0 or -errno. The failure of a device is stored in `text` instead. */
static int run_workers(const struct rf_writeback *w, const struct device_list *l,
		       char text[RF_STOP_TEXT_BYTES])
{
	const size_t count = argz_count(l->paths, l->bytes);
	struct writeback_worker *worker;
	const char *path = NULL;
	int exits[2], rc;

	if (pipe2(exits, O_CLOEXEC))
		return -errno;
	worker = mmap(NULL, count * sizeof(*worker), PROT_READ | PROT_WRITE,
		      MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	rc = worker == MAP_FAILED ? -errno : 0;
	for (size_t i = 0; !rc && i < count; i++) {
		worker[i].path = path = argz_next(l->paths, l->bytes, path);
		start_worker(&worker[i], l, exits[1]);
	}
	close(exits[1]);
	if (!rc) {
		await_workers(w, worker, count, exits[0]);
		for (size_t i = 0; i < count; i++)
			report_worker(w, &worker[i], i < l->required, text);
		munmap(worker, count * sizeof(*worker));
	}
	close(exits[0]);
	return rc;
}

bool rf_writeback_run(const struct rf_writeback *w, char text[RF_STOP_TEXT_BYTES])
{
	struct device_list l = {.request = w};
	int mounts_rc, loops_rc, rc;

	*text = 0;
	if (!w->devices_bytes && !w->uses_server && !rf_writeback_has_service(w->volume))
		return true;
	mounts_rc = rf_mounts_load(&l.mounts);
	loops_rc = rf_loop_devices_load(&l.loops, &l.mounts);
	list_volume_devices(&l, w);
	rc = l.bytes ? run_workers(w, &l, text) : 0;
	rc = rc ?: mounts_rc ?: loops_rc ?: -l.error;
	if (rc && !*text)
		snprintf(text, RF_STOP_TEXT_BYTES, "The writeback of %s failed: %s.", w->volume,
			 rf_error_text(-rc));
	free(l.paths);
	rf_loop_devices_free(&l.loops);
	rf_mounts_free(&l.mounts);
	return !*text;
}
