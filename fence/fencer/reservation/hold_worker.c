/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements hold_worker.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "fence/fencer/driver.h"
#include "fence/fencer/worker.h"
#include "hold.h"
#include "hold_worker.h"
#include "ringfence/error.h"

#define WAIT_MS 2000u
#define POLL_MS 50u

struct rf_pr_hold_worker {
	struct rf_worker *worker;
	struct rf_pr_blockdev path[RF_PR_PATHS_MAX];
	unsigned count;
	uint64_t key;
	int result; /* The result of the last operation. */
};

static void apply_holds(void *arg)
{
	struct rf_pr_hold_worker *h = arg;
	const struct rf_pr_blockdev *path[RF_PR_PATHS_MAX];
	int rc = 0;

	for (unsigned i = 0; i < h->count; i++)
		path[i] = &h->path[i];
	if (h->key)
		rc = rf_pr_hold_paths(&rf_pr_kernel_holds, path, h->count, h->key);
	for (unsigned i = 0; !h->key && i < h->count; i++) {
		const int released = rf_pr_release_hold(&rf_pr_kernel_holds, path[i]);

		if (released)
			rc = released;
	}
	if (rc && rc != h->result)
		fprintf(stderr,
			"ringfence-fencer: %s: Failed to %s the path: %s. The fencer keeps "
			"trying. "
			"Check it with `multipath -ll`.\n",
			h->path->name, h->key ? "hold" : "release", rf_error_text(-rc));
	h->result = rc;
}

struct rf_pr_hold_worker *rf_pr_hold_worker_create(void)
{
	struct rf_pr_hold_worker *h = calloc(1, sizeof(*h));

	if (h && (h->worker = rf_worker_create(apply_holds, free, h)))
		return h;
	free(h);
	return NULL;
}

void rf_pr_hold_worker_destroy(struct rf_pr_hold_worker *h)
{
	rf_worker_destroy(h->worker);
}

int rf_pr_hold_worker_run(struct rf_pr_hold_worker *h, const struct rf_pr_blockdev *path,
			  unsigned count, uint64_t key, bool (*is_urgent)(void))
{
	const uint64_t began_ms = rf_fencer_now_ms();

	if (!rf_worker_is_idle(h->worker))
		return -EINPROGRESS;
	memcpy(h->path, path, count * sizeof(*path));
	h->count = count;
	h->key = key;
	rf_worker_start(h->worker);
	while (!rf_worker_is_idle(h->worker)) {
		if (rf_fencer_now_ms() - began_ms >= WAIT_MS || is_urgent())
			return -EINPROGRESS;
		rf_workers_wait(POLL_MS);
	}
	return h->result;
}

bool rf_pr_hold_worker_is_busy(struct rf_pr_hold_worker *h, const struct rf_pr_blockdev *path)
{
	for (unsigned i = 0; i < h->count; i++)
		if (h->path[i].major == path->major && h->path[i].minor == path->minor)
			return !rf_worker_is_idle(h->worker);
	return false;
}
