/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts a real fencer process and sends it requests as the daemon does (ringfence/fence.h). */
#ifndef RF_TESTS_UNIT_NBDKIT_FENCER_HARNESS_H
#define RF_TESTS_UNIT_NBDKIT_FENCER_HARNESS_H

#include "lab.h"
#include "ringfence/fence.h"

#define AREA "area=a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5"

struct fencer {
	pid_t pid;
	int fd;
	uint64_t id;
};

/* Starts a fencer with the NULL-terminated `argv` and stores its first message in *hello. */
struct fencer spawn_fencer(const char *const *argv, struct rf_fence_reply *hello);
/* Starts a fencer with the driver "target" for volume 0 of the lab. */
struct fencer start_target(const struct lab *lab, uint32_t node, const char *timeout);
int stop_fencer(struct fencer *f); /* Stops the fencer and returns its status from waitpid(). */

void send_fencer_request(struct fencer *f, uint32_t verb, uint32_t node, uint64_t incarnation,
			 uint64_t epoch);
struct rf_fence_reply receive_fencer_message(struct fencer *f);
/* Returns the next reply and skips any unsolicited messages before it. */
struct rf_fence_reply receive_fencer_reply(struct fencer *f);
struct rf_fence_reply call_fencer(struct fencer *f, uint32_t verb, uint32_t node,
				  uint64_t incarnation, uint64_t epoch);
/* Returns the next unsolicited message that has this ID and this result. */
struct rf_fence_reply wait_for_fencer_event(struct fencer *f, uint64_t id, uint32_t result);

#endif
