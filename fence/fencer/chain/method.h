/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A volume can use several fences, and each runs in its own child process. This header declares
 * the state of one such fence (called a method in this code), and the functions that start and
 * stop its process.
 */
#ifndef RF_FENCE_FENCER_CHAIN_METHOD_H
#define RF_FENCE_FENCER_CHAIN_METHOD_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "ringfence/fence.h"

#define RF_METHOD_ARGS_MAX (RF_DEVICES_MAX + 32u)

struct chain_method {
	char *argv[RF_METHOD_ARGS_MAX + 3];
	unsigned arg_count;
	pid_t pid;
	/* `fd` is the socket to the fence's process, or -1 if the process has exited. */
	int fd;
	/*
	 * `hello_received` is true once the fence has reported its capabilities. `failed` is
	 * true from the time when it reports that it is unusable, or exits, until it works
	 * again.
	 */
	bool hello_received, failed;
	/*
	 * The fence can wait for its writes in flight (drain). This is also assumed until the
	 * fence reports its capabilities.
	 */
	bool can_drain;
	/* The last capabilities that the fence has reported. They remain after a failure. */
	uint32_t can;
	/*
	 * `identity` is the ID of the device or NBD server that enforces this fence, or 0 if
	 * the fence has not reported one.
	 */
	uint64_t identity;
	/* Why the fence has failed, or why it reports its setup as unsafe or defective. */
	char reason[RF_FENCE_TEXT_BYTES];
	/*
	 * The newest epoch for which this fence's gate device (a dm device on this host) may
	 * still pass writes or have writes in flight. It is 0 once the device blocks writes and
	 * none is in flight. It is always 0 for a fence without such a device
	 * (RF_CAP_MAPS_DEVICE).
	 */
	uint64_t unrevoked_epoch;
	/* `granted_epoch` is the epoch that the fence has granted, or 0 if there is none. */
	uint64_t granted_epoch;
	/* `restart_at_ms` is 0 unless a restart of the process is scheduled. */
	uint64_t started_ms, restart_at_ms;
	uint32_t restart_delay_ms;
	char name[16];
};

static inline bool rf_method_is_alive(const struct chain_method *m)
{
	return m->fd >= 0 && m->hello_received && !m->failed;
}

/* Start the process of a fence and connect its socket. Returns 0 or -errno. */
int rf_method_start(struct chain_method *m);
/*
 * Schedule the restart of a fence whose process has exited. The delay grows with each restart.
 */
void rf_method_schedule_restart(struct chain_method *m);
void rf_method_restart(struct chain_method *m);
/* Record from a fence's reply which epoch may still have writes in flight. */
void rf_method_record_reply(struct chain_method *m, const struct rf_fence_reply *r);
/* Send a request to a fence without blocking. Returns false if it could not be sent. */
bool rf_method_send(struct chain_method *m, const struct rf_fence_request *q);
/*
 * Close the sockets of all fences, which makes them revoke their epochs, and wait a limited
 * time for their processes to exit.
 */
void rf_methods_stop(struct chain_method *methods, unsigned count);

#endif
