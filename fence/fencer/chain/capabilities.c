/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Combines the capabilities and failures of a chain's fences in its replies to the daemon. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>

#include "daemon/lib/format/fence_caps.h"
#include "fence/fencer/driver.h"
#include "job.h"

struct chain rf_chain;

/* Return the capabilities of all methods that are in force. */
static uint32_t merge_capabilities(void)
{
	uint32_t can = 0;

	for (unsigned i = 0; i < rf_chain.methods; i++)
		if (rf_method_alive(&rf_chain.method[i]) && !rf_chain.method[i].weak)
			can |= rf_chain.method[i].can;
	return can;
}

/* Return the method that makes the chain unsafe, or NULL. The conditions of a gate do not
 * matter while the storage rejects late writes. */
static const struct method *find_unsafe_method(void)
{
	bool at_storage = rf_fencer_has(merge_capabilities(), RF_CAP_ABORTS);

	for (unsigned i = 0; i < rf_chain.methods; i++) {
		const struct method *m = &rf_chain.method[i];

		if (rf_method_alive(m) && m->can & RF_FENCE_UNSAFE &&
		    !(at_storage && rf_fencer_has(m->can, RF_CAP_MAPS_DEVICE)))
			return m;
	}
	return NULL;
}

static uint32_t can_now(void)
{
	return (merge_capabilities() & ~RF_FENCE_UNSAFE) |
	       (find_unsafe_method() ? RF_FENCE_UNSAFE : 0);
}

/* The first that enforces anything gives its name, one at the storage before a gate: of
 * what is led, if something is. */
static const char *name_now(void)
{
	const struct method *best = NULL;

	for (unsigned i = 0; i < rf_chain.methods; i++) {
		const struct method *m = &rf_chain.method[i];

		if (!rf_method_alive(m) || m->weak || !m->can ||
		    (rf_chain.epoch && m->granted != rf_chain.epoch))
			continue;
		if (!best || (m->can & ~best->can & RF_FENCE_CAN_EVICT))
			best = m;
	}
	return best ? best->name : "none";
}

void rf_chain_send(struct rf_fence_reply *r)
{
	r->magic = RF_FENCE_MAGIC;
	r->can = can_now();
	snprintf(r->driver, sizeof(r->driver), "%s", name_now());
	if (send(RF_FENCE_FD, r, sizeof(*r), MSG_NOSIGNAL) != (ssize_t)sizeof(*r))
		rf_chain.ended = true;
}

void rf_chain_fail(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(rf_chain.failure, sizeof(rf_chain.failure), fmt, ap);
	va_end(ap);
	fprintf(stderr, "ringfence-fencer: chain: %s\n", rf_chain.failure);
}

void rf_chain_failed(int error)
{
	struct rf_fence_reply r = {
		.id = RF_FENCE_HELLO_ID, .result = RF_FENCE_FAILED, .error = error};

	rf_reply_text(&r, "%s", rf_chain.failure);
	rf_chain_send(&r);
}

static void say_can(void)
{
	struct rf_fence_reply r = {.id = RF_FENCE_HELLO_ID, .result = RF_FENCE_OK};
	const struct method *unsafe = find_unsafe_method();

	for (unsigned i = 0; i < rf_chain.methods; i++)
		r.identity ^= rf_chain.method[i].identity;
	if (unsafe)
		rf_reply_text(&r, "%s", unsafe->unsafe);
	else
		rf_reply_text(&r, "in force: %s", name_now());
	rf_chain_send(&r);
}

/* Once all have said what they can, and again whenever that changes. */
void rf_chain_hello(void)
{
	bool any = false;

	for (unsigned i = 0; i < rf_chain.methods; i++) {
		if (rf_chain.method[i].fd >= 0 && !rf_chain.method[i].hello)
			return;
		any |= rf_method_alive(&rf_chain.method[i]);
	}
	if (rf_chain.hello && rf_chain.said_can == can_now() && rf_chain.said_alive == any &&
	    rf_chain.said_name == name_now())
		return;
	rf_chain.hello = true;
	rf_chain.said_can = can_now();
	rf_chain.said_name = name_now();
	rf_chain.said_alive = any;
	if (any)
		say_can();
	else
		rf_chain_failed(EPIPE);
}
