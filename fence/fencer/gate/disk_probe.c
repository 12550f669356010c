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

struct question {
	char *path;
	void *data;
};

/* Reads that were still pending when an earlier call returned. */
static struct pending {
	char *path;
	struct rf_worker *worker; /* NULL: the entry is free */
} pending[2 * RF_DISKS_MAX];

static void ask(void *who)
{
	const struct question *q = who;
	int fd = open(q->path, O_RDONLY | O_DIRECT | O_CLOEXEC);

	if (fd < 0)
		return;
	(void)!pread(fd, q->data, READ_BYTES, 0);
	close(fd);
}

static void end(void *who)
{
	struct question *q = who;

	free(q->path);
	free(q->data);
	free(q);
}

/* NULL: no memory or thread for it. It is not waited for then. */
static struct rf_worker *begin(const char *path)
{
	struct question *q = calloc(1, sizeof(*q));
	struct rf_worker *w = NULL;

	if (!q)
		return NULL;
	q->path = strdup(path);
	q->data = rf_blockdev_alloc(READ_BYTES);
	if (q->path && q->data)
		w = rf_worker_hire(ask, end, q);
	if (w)
		rf_worker_start(w);
	else
		end(q);
	return w;
}

/* Remove the read of `path` from the list. Returns its worker if the read is still pending, or
 * NULL. Also frees the entries of all completed reads. */
static struct rf_worker *take_pending(const char *path)
{
	struct rf_worker *found = NULL;

	for (struct pending *p = pending; p < pending + 2 * RF_DISKS_MAX; p++) {
		if (!p->worker)
			continue;
		if (rf_worker_rests(p->worker))
			rf_worker_dismiss(p->worker);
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
	for (struct pending *p = pending; p < pending + 2 * RF_DISKS_MAX; p++)
		if (!p->worker && !rf_worker_rests(w) && (p->path = strdup(path))) {
			p->worker = w;
			return;
		}
	rf_worker_dismiss(w);
}

void rf_gate_ask_disks(const struct rf_config_area *a, uint32_t lease_ms,
		       bool answers[RF_DISKS_MAX])
{
	unsigned wait_ms = lease_ms && lease_ms / 4 < WAIT_MS_MAX ? lease_ms / 4 : WAIT_MS_MAX;
	uint64_t until_ms = rf_fencer_now_ms() + wait_ms;
	struct rf_worker *w[RF_DISKS_MAX];
	bool was_pending[RF_DISKS_MAX];

	for (unsigned i = 0; i < a->disks; i++) {
		w[i] = take_pending(a->disk[i]);
		was_pending[i] = w[i] != NULL;
		if (!w[i])
			w[i] = begin(a->disk[i]);
	}
	for (;;) {
		uint64_t now_ms = rf_fencer_now_ms();
		unsigned good = 0, awaited = 0;

		for (unsigned i = 0; i < a->disks; i++) {
			good += answers[i] = !w[i] || rf_worker_rests(w[i]);
			awaited += !answers[i] && !was_pending[i] && now_ms < until_ms;
		}
		if (good == a->disks || (good > a->disks / 2 && !awaited))
			break;
		rf_workers_wait(now_ms < until_ms ? (unsigned)(until_ms - now_ms)
						  : WAIT_MS_MAX);
	}
	for (unsigned i = 0; i < a->disks; i++)
		if (w[i])
			keep_if_pending(a->disk[i], w[i]);
}
