/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One of the fences of a chain, in a process of its own: what is known of it, and its beginning
 * and end. */
#ifndef RF_FENCE_FENCER_CHAIN_METHOD_H
#define RF_FENCE_FENCER_CHAIN_METHOD_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "ringfence/fence.h"

#define RF_METHOD_ARGS_MAX 32u

struct chain_method {
	char *argv[RF_METHOD_ARGS_MAX + 3];
	unsigned arg_count;
	pid_t pid;
	int fd;                      /* -1 = dead */
	bool hello_received, failed; /* failed: by its own word of no use here */
	bool is_degraded;            /* not verified when asked: it does not count */
	bool can_drain;              /* its kind can, or it has not said yet */
	bool grant_offered;          /* a grant that nobody waits for */
	bool forbids_leading;        /* its last GRANT rules out leading with another method */
	uint32_t can;
	uint64_t identity; /* of its enforcement point, from its last HELLO; 0 = unknown */
	char unsafe_reason[RF_FENCE_TEXT_BYTES]; /* with RF_FENCE_UNSAFE: the cause and the
						    remedy */
	uint64_t unrevoked_epoch;           /* newest epoch that a gate may admit; 0 = none */
	uint64_t granted_epoch;             /* epoch */
	uint64_t started_ms, restart_at_ms; /* again: when to start it, 0 = it lives */
	uint64_t degraded_until_ms;
	uint32_t restart_delay_ms, degraded_ms;
	char name[16];
};

static inline bool rf_method_is_alive(const struct chain_method *m)
{
	return m->fd >= 0 && m->hello_received && !m->failed;
}

/* Negative errno, or 0: its socket and process are there. */
int rf_method_start(struct chain_method *m);
/* Is dead: started again after a while, longer each time. */
void rf_method_schedule_restart(struct chain_method *m);
void rf_method_restart(struct chain_method *m);
/* Does not count for a while, longer each time. */
void rf_method_mark_degraded(struct chain_method *m);
/* Update `forbids_leading` and `unrevoked_epoch` from a reply of the method. */
void rf_method_record_reply(struct chain_method *m, const struct rf_fence_reply *r);
/* It has done what it was asked: verified just now. */
void rf_method_mark_verified(struct chain_method *m, uint32_t verb, uint64_t epoch);
/* When one of these whiles is over; UINT64_MAX = there is none. */
uint64_t rf_method_next_timer_ms(const struct chain_method *m);
/* Sends it a request without waiting. */
bool rf_method_send(struct chain_method *m, const struct rf_fence_request *q);
/* Their sockets end: they revoke what they can, bounded. */
void rf_methods_stop(struct chain_method *methods, unsigned count);

#endif
