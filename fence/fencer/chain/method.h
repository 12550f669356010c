/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One of the fences of a chain, in a process of its own: what is known of it, and its beginning
 * and end. */
#ifndef RF_FENCE_CHAIN_METHOD_H
#define RF_FENCE_CHAIN_METHOD_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#include "ringfence/fence.h"

#define RF_METHOD_ARGS_MAX 32u

struct method {
	char *argv[RF_METHOD_ARGS_MAX + 3];
	unsigned args;
	pid_t pid;
	int fd;             /* -1 = dead */
	bool hello, failed; /* failed: by its own word of no use here */
	bool weak;          /* not verified when asked: it does not count */
	bool drains;        /* its kind can, or it has not said yet */
	bool offered;       /* a grant that nobody waits for */
	bool kept_out;      /* its last GRANT rules out leading with another method */
	uint32_t can;
	uint64_t identity; /* of its enforcement point, from its last HELLO; 0 = unknown */
	char unsafe[RF_FENCE_TEXT_BYTES]; /* with RF_FENCE_UNSAFE: the cause and the remedy */
	uint64_t unrevoked;               /* newest epoch that a gate may admit; 0 = none */
	uint64_t granted;                 /* epoch */
	uint64_t started_ms, again_ms;    /* again: when to start it, 0 = it lives */
	uint64_t weak_until_ms;
	uint32_t wait_ms, weak_ms;
	char name[16];
};

static inline bool rf_method_alive(const struct method *m)
{
	return m->fd >= 0 && m->hello && !m->failed;
}

/* Negative errno, or 0: its socket and process are there. */
int rf_method_start(struct method *m);
/* Is dead: started again after a while, longer each time. */
void rf_method_again_later(struct method *m);
void rf_method_start_again(struct method *m);
/* Does not count for a while, longer each time. */
void rf_method_weaken(struct method *m);
/* Update `kept_out` and `unrevoked` from a reply of the method. */
void rf_method_heard(struct method *m, const struct rf_fence_reply *r);
/* It has done what it was asked: verified just now. */
void rf_method_in_force(struct method *m, uint32_t verb, uint64_t epoch);
/* When one of these whiles is over; UINT64_MAX = there is none. */
uint64_t rf_method_next_ms(const struct method *m);
/* Sends it a request without waiting. */
bool rf_method_send(struct method *m, const struct rf_fence_request *q);
/* Their sockets end: they revoke what they can, bounded. */
void rf_methods_stop(struct method *methods, unsigned count);

#endif
