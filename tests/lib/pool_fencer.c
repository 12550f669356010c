/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces the reservation driver in tests of the daemon's part of a pool. The file DEVICE.keyN
 * represents the key of node N on a device. No write is ever rejected.
 *
 * While the file DEVICE.error exists, each attempt to fence another node fails, unless that
 * node is a quiet host of a pool. The file holds the errno value, the delay of the reply in
 * milliseconds, and the message. This also works for a volume.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "ringfence/fence.h"

#define DAEMON_FD 3

static const char *devices[RF_DEVICES_MAX];
static unsigned device_count, host, self;

/*
 * Create, remove or look up the key of `node` on all devices. Return true on success. As in the
 * real driver, only an EVICT of the node's own lease registers it (rule PR_POOL_RESUME).
 */
static bool apply_to_keys(uint32_t verb, unsigned node)
{
	bool is_ok = true;

	for (unsigned i = 0; i < device_count; i++) {
		char path[PATH_MAX];

		snprintf(path, sizeof(path), "%s.key%u", devices[i], node);
		if (verb == RF_FENCE_EVICT && node == self)
			is_ok &= !close(creat(path, 0600));
		else if (verb == RF_FENCE_EVICT)
			is_ok &= !unlink(path) || errno == ENOENT;
		else
			is_ok &= !access(path, F_OK);
	}
	return is_ok;
}

/* Return true if a failure is injected, and store that failure in the reply. */
static bool inject_failure(struct rf_fence_reply *r)
{
	char path[PATH_MAX];
	unsigned delay_ms;
	FILE *f;

	snprintf(path, sizeof(path), "%s.error", devices[0]);
	f = fopen(path, "re");
	if (!f)
		return false;
	if (fscanf(f, "%d %u %159[^\n]", &r->error, &delay_ms, r->text) == 3)
		usleep(delay_ms * 1000);
	fclose(f);
	r->result = RF_FENCE_FAILED;
	return true;
}

int main(int argc, char **argv)
{
	struct rf_fence_reply r = {.magic = RF_FENCE_MAGIC,
				   .can = RF_FENCE_CAN_EVICT | RF_FENCE_AT_RESERVATION,
				   .driver = "reservation"};
	struct rf_fence_request q;

	for (int i = 1; i < argc; i++)
		if (!strncmp(argv[i], "device=", 7))
			devices[device_count++] = argv[i] + 7;
		else if (!strncmp(argv[i], "pool-host=", 10))
			host = (unsigned)atoi(argv[i] + 10);
		else if (!strncmp(argv[i], "pool-self=", 10))
			self = (unsigned)atoi(argv[i] + 10);
	while (write(DAEMON_FD, &r, sizeof(r)) > 0) {
		do { /* A request without an ID is a hint, which gets no reply. */
			if (read(DAEMON_FD, &q, sizeof(q)) <= 0)
				return 0;
		} while (!q.id);
		r = (struct rf_fence_reply){
			.magic = RF_FENCE_MAGIC, .verb = q.verb, .id = q.id, .epoch = q.epoch};
		if ((q.verb == RF_FENCE_EVICT || q.verb == RF_FENCE_GRANT) &&
		    (!host || host != self) && q.is_host_quiet != 1 && inject_failure(&r))
			continue;
		if (q.verb == RF_FENCE_EVICT && !apply_to_keys(q.verb, host))
			r.result = RF_FENCE_FAILED;
		for (unsigned bit = 0; q.verb == RF_FENCE_STATUS && bit < 8; bit++)
			r.present[0] |= (uint8_t)(apply_to_keys(q.verb, bit + 1) << bit);
	}
	return 0;
}
