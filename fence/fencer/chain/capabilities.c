/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Combines the capabilities and failures of all fences of a volume (the chain) for the replies
 * to the daemon.
 */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>

#include "daemon/lib/format/fence_caps.h"
#include "fence/fencer/driver.h"
#include "job.h"

struct chain rf_chain;

/* Return the combined capabilities of all fences in the chain that are working. */
static uint32_t merge_capabilities(void)
{
	uint32_t can = 0;

	for (unsigned i = 0; i < rf_chain.method_count; i++)
		if (rf_method_is_alive(&rf_chain.method[i]) && !rf_chain.method[i].is_degraded)
			can |= rf_chain.method[i].can;
	return can;
}

/*
 * Return a running fence that reports its setup as unsafe, or NULL if there is none.
 *
 * The `gate` fence (a dm device on this host) reports this if the kernel can delay a write
 * without limit. That report is ignored if a reservation or NBD server also protects the
 * volume, because the storage then rejects the late write.
 */
static const struct chain_method *find_unsafe_method(void)
{
	bool at_storage = rf_fencer_has(merge_capabilities(), RF_CAP_ABORTS);

	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		const struct chain_method *m = &rf_chain.method[i];

		if (rf_method_is_alive(m) && m->can & RF_FENCE_UNSAFE &&
		    !(at_storage && rf_fencer_has(m->can, RF_CAP_MAPS_DEVICE)))
			return m;
	}
	return NULL;
}

static uint32_t get_chain_caps(void)
{
	return (merge_capabilities() & ~RF_FENCE_UNSAFE) |
	       (find_unsafe_method() ? RF_FENCE_UNSAFE : 0);
}

/*
 * Return the name of the fence to report as active, or "none" if no fence works. A reservation
 * or an NBD server is preferred to a gate. Otherwise the configured order decides. On the
 * leader, a fence counts only if it has accepted the GRANT for the current epoch.
 */
static const char *get_active_method_name(void)
{
	const struct chain_method *best = NULL;

	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		const struct chain_method *m = &rf_chain.method[i];

		if (!rf_method_is_alive(m) || m->is_degraded || !m->can ||
		    (rf_chain.epoch && m->granted_epoch != rf_chain.epoch))
			continue;
		if (!best || (m->can & ~best->can & RF_FENCE_CAN_EVICT))
			best = m;
	}
	return best ? best->name : "none";
}

void rf_chain_send_reply(struct rf_fence_reply *r)
{
	r->magic = RF_FENCE_MAGIC;
	r->can = get_chain_caps();
	snprintf(r->driver, sizeof(r->driver), "%s", get_active_method_name());
	if (send(RF_FENCE_FD, r, sizeof(*r), MSG_NOSIGNAL) != (ssize_t)sizeof(*r))
		rf_chain.daemon_closed = true;
}

void rf_chain_log_error(const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(rf_chain.last_error, sizeof(rf_chain.last_error), fmt, ap);
	va_end(ap);
	fprintf(stderr, "ringfence-fencer: chain: %s\n", rf_chain.last_error);
}

void rf_chain_send_failure(int error)
{
	struct rf_fence_reply r = {
		.id = RF_FENCE_HELLO_ID, .result = RF_FENCE_FAILED, .error = error};

	rf_reply_set_text(&r, "%s", rf_chain.last_error);
	rf_chain_send_reply(&r);
}

static void send_chain_hello(void)
{
	struct rf_fence_reply r = {.id = RF_FENCE_HELLO_ID, .result = RF_FENCE_OK};
	const struct chain_method *unsafe = find_unsafe_method(), *storage = NULL;

	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		r.identity ^= rf_chain.method[i].identity;
		if (!unsafe && rf_chain.method[i].can & RF_FENCE_DEFECT)
			unsafe = &rf_chain.method[i];
		if (rf_fencer_has(rf_chain.method[i].can, RF_CAP_ABORTS))
			storage = &rf_chain.method[i];
	}
	/* The gate would advise a fence at the storage, which this volume already has. */
	if (unsafe && storage && rf_fencer_has(unsafe->can, RF_CAP_MAPS_DEVICE))
		rf_reply_set_text(
			&r,
			"The fence `%.20s` has failed, and the gate alone cannot stop late "
			"writes. Check the storage and `journalctl -u ringfenced`",
			storage->name);
	else if (unsafe)
		rf_reply_set_text(&r, "%s", unsafe->unsafe_reason);
	else
		rf_reply_set_text(&r, "active fence: %s", get_active_method_name());
	rf_chain_send_reply(&r);
}

void rf_chain_update_hello(void)
{
	bool any = false;

	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		if (rf_chain.method[i].fd >= 0 && !rf_chain.method[i].hello_received)
			return;
		any |= rf_method_is_alive(&rf_chain.method[i]);
	}
	if (rf_chain.hello_sent && rf_chain.reported_caps == get_chain_caps() &&
	    rf_chain.reported_alive == any &&
	    rf_chain.reported_name == get_active_method_name())
		return;
	rf_chain.hello_sent = true;
	rf_chain.reported_caps = get_chain_caps();
	rf_chain.reported_name = get_active_method_name();
	rf_chain.reported_alive = any;
	if (any)
		send_chain_hello();
	else
		rf_chain_send_failure(EPIPE);
}
