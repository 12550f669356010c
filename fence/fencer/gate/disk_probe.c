/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "disk_probe.h"
#include "fence/fencer/driver.h"
#include "fence/fencer/worker.h"

#define WAIT_MS_MAX 1000u
#define READ_BYTES 4096u

struct disk_probe {
	char *path;
	void *data;
};

/*
 * This list holds the disk reads that were still pending when rf_gate_probe_disks() last
 * returned.
 */
static struct pending_probe {
	char *path;
	/* `worker` is the thread that reads the disk, or NULL if this entry is unused. */
	struct rf_worker *worker;
} pending_probes[2 * RF_DISKS_MAX];

static void read_probe_block(void *arg)
{
	const struct disk_probe *probe = arg;
	int fd = open(probe->path, O_RDONLY | O_DIRECT | O_CLOEXEC);

	if (fd < 0)
		return;
	(void)!pread(fd, probe->data, READ_BYTES, 0);
	close(fd);
}

static void free_disk_probe(void *arg)
{
	struct disk_probe *probe = arg;

	free(probe->path);
	free(probe->data);
	free(probe);
}

/*
 * Start a test read of a quorum disk in a worker thread, and return the worker. Return NULL if
 * the thread cannot be created. The caller then treats the disk as responding.
 */
static struct rf_worker *start_disk_probe(const char *path)
{
	struct disk_probe *probe = calloc(1, sizeof(*probe));
	struct rf_worker *w = NULL;

	if (!probe)
		return NULL;
	probe->path = strdup(path);
	probe->data = rf_blockdev_alloc(READ_BYTES);
	if (probe->path && probe->data)
		w = rf_worker_create(read_probe_block, free_disk_probe, probe);
	if (w)
		rf_worker_start(w);
	else
		free_disk_probe(probe);
	return w;
}

/*
 * Return the worker that is still reading the disk `path` from an earlier call, or NULL if
 * there is none. That read is removed from `pending_probes`, as are all completed reads.
 */
static struct rf_worker *take_pending_probe(const char *path)
{
	struct rf_worker *found = NULL;

	for (struct pending_probe *p = pending_probes; p < pending_probes + 2 * RF_DISKS_MAX;
	     p++) {
		if (!p->worker)
			continue;
		if (rf_worker_is_idle(p->worker))
			rf_worker_destroy(p->worker);
		else if (!found && !strcmp(p->path, path))
			found = p->worker;
		else
			continue;
		free(p->path);
		p->worker = NULL;
	}
	return found;
}

static void keep_if_pending(const char *path, struct rf_worker *w)
{
	for (struct pending_probe *p = pending_probes; p < pending_probes + 2 * RF_DISKS_MAX;
	     p++)
		if (!p->worker && !rf_worker_is_idle(w) && (p->path = strdup(path))) {
			p->worker = w;
			return;
		}
	rf_worker_destroy(w);
}

void rf_gate_probe_disks(const struct rf_config_area *a, uint32_t lease_ms,
			 bool responded[RF_DISKS_MAX])
{
	unsigned wait_ms = lease_ms && lease_ms / 4 < WAIT_MS_MAX ? lease_ms / 4 : WAIT_MS_MAX;
	uint64_t until_ms = rf_fencer_now_ms() + wait_ms;
	struct rf_worker *w[RF_DISKS_MAX];
	bool was_pending[RF_DISKS_MAX];

	for (unsigned i = 0; i < a->disks; i++) {
		w[i] = take_pending_probe(a->disk[i]);
		was_pending[i] = w[i] != NULL;
		if (!w[i])
			w[i] = start_disk_probe(a->disk[i]);
	}
	for (;;) {
		uint64_t now_ms = rf_fencer_now_ms();
		unsigned responded_count = 0, awaited = 0;

		for (unsigned i = 0; i < a->disks; i++) {
			responded_count += responded[i] = !w[i] || rf_worker_is_idle(w[i]);
			awaited += !responded[i] && !was_pending[i] && now_ms < until_ms;
		}
		if (responded_count == a->disks || (responded_count > a->disks / 2 && !awaited))
			break;
		rf_workers_wait(now_ms < until_ms ? (unsigned)(until_ms - now_ms)
						  : WAIT_MS_MAX);
	}
	for (unsigned i = 0; i < a->disks; i++)
		if (w[i])
			keep_if_pending(a->disk[i], w[i]);
}
