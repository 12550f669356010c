/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Test whether the queues of a block device are moving, with a read in a worker thread. */
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/cache/page_cache.h"
#include "host_activity.h"
#include "fence/fencer/driver.h"
#include "fence/fencer/worker.h"

/*
 * While the fencer waits for its test read of the device, it checks at this interval whether
 * the daemon has sent a more urgent request.
 */
#define URGENT_MS 50u

struct rf_pr_queue_probe {
	struct rf_worker *worker;
	bool has_passed;
	char device[];
};

static void read_probed_device(void *arg)
{
	struct rf_pr_queue_probe *probe = arg;

	probe->has_passed = rf_read_through_queues(probe->device);
}

struct rf_pr_queue_probe *rf_pr_queue_probe_create(const char *device)
{
	size_t bytes = strlen(device) + 1;
	struct rf_pr_queue_probe *probe = calloc(1, sizeof(*probe) + bytes);

	if (!probe)
		return NULL;
	memcpy(probe->device, device, bytes);
	probe->worker = rf_worker_create(read_probed_device, free, probe);
	if (probe->worker)
		return probe;
	free(probe);
	return NULL;
}

static bool wait_for_read(const struct rf_pr_queue_probe *probe, uint64_t end_ms,
			  bool (*is_urgent)(void))
{
	while (!rf_worker_is_idle(probe->worker)) {
		if (rf_fencer_now_ms() >= end_ms || is_urgent())
			return false;
		rf_workers_wait(URGENT_MS);
	}
	return true;
}

bool rf_pr_queue_probe_run(struct rf_pr_queue_probe *probe, unsigned limit_ms,
			   bool (*is_urgent)(void))
{
	uint64_t end_ms = rf_fencer_now_ms() + limit_ms;

	/*
	 * Let any earlier test read finish, and then start a new one. Only a read that starts
	 * now is queued behind all writes that this host has issued so far.
	 */
	if (!wait_for_read(probe, end_ms, is_urgent))
		return false;
	rf_worker_start(probe->worker);
	return wait_for_read(probe, end_ms, is_urgent) && probe->has_passed;
}

void rf_pr_queue_probe_destroy(struct rf_pr_queue_probe *probe)
{
	rf_worker_destroy(probe->worker);
}
