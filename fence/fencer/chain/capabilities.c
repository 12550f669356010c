/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Combines the capabilities and failures of all fences of a volume (the chain) for the replies
 * to the daemon.
 */
#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>

#include "daemon/lib/format/fence_caps.h"
#include "fence/fencer/driver.h"
#include "job.h"
#include "ringfence/error.h"

struct chain rf_chain;

/*
 * Return the capabilities that fence `i` contributes to the chain.
 *
 * The `gate` fence (a dm device on this host) reports its setup as unsafe if the kernel can
 * delay a write without limit. That report is ignored if a reservation also protects the
 * volume, because the array then rejects the late write.
 */
static uint32_t get_method_caps(unsigned i)
{
	uint32_t can = rf_chain.method[i].can;

	for (unsigned k = 0; k < rf_chain.method_count; k++)
		if (rf_fencer_has(can, RF_CAP_MAPS_DEVICE) &&
		    rf_fencer_has(rf_chain.method[k].can, RF_CAP_ABORTS))
			return can & ~RF_FENCE_UNSAFE;
	return can;
}

/* Return the first fence that contributes the RF_FENCE_* bit `flag`, or NULL. */
static const struct chain_method *find_method_with_flag(uint32_t flag)
{
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		if (get_method_caps(i) & flag)
			return &rf_chain.method[i];
	return NULL;
}

/* A failed fence still counts, so that the node never declares the gate as its only fence. */
void rf_chain_send_reply(struct rf_fence_reply *r)
{
	r->magic = RF_FENCE_MAGIC;
	r->can = 0;
	for (unsigned i = 0; i < rf_chain.method_count; i++)
		r->can |= get_method_caps(i);
	snprintf(r->driver, sizeof(r->driver), "%s",
		 rf_chain.method_count ? rf_chain.method[0].name : "chain");
	if (send(RF_FENCE_FD, r, sizeof(*r), MSG_NOSIGNAL) != (ssize_t)sizeof(*r))
		rf_chain.daemon_closed = true;
}

void rf_chain_send_start_failure(int error)
{
	struct rf_fence_reply r = {
		.id = RF_FENCE_HELLO_ID, .result = RF_FENCE_FAILED, .error = error};

	rf_reply_set_text(&r,
			  "Failed to start the fencer processes for this volume's fences: %s",
			  rf_error_text(error));
	fprintf(stderr, "ringfence-fencer: chain: %s\n", r.text);
	rf_chain_send_reply(&r);
}

void rf_chain_send_hello(void)
{
	struct rf_fence_reply r = {.id = RF_FENCE_HELLO_ID, .result = RF_FENCE_OK};
	const struct chain_method *failed = NULL, *unsafe;
	bool is_starting = false;

	for (unsigned i = 0; i < rf_chain.method_count; i++) {
		const struct chain_method *m = &rf_chain.method[i];

		r.identity ^= m->identity;
		is_starting |= !m->hello_received;
		if (m->failed && !failed)
			failed = m;
	}
	if (is_starting && !failed)
		return;
	unsafe = find_method_with_flag(RF_FENCE_UNSAFE)
			 ?: find_method_with_flag(RF_FENCE_DEFECT);
	if (failed) {
		r.result = RF_FENCE_FAILED;
		r.error = EPIPE;
		rf_reply_set_text(&r, "%s: %s", failed->name, failed->reason);
	} else if (unsafe) {
		rf_reply_set_text(&r, "%s", unsafe->reason);
	}
	rf_chain_send_reply(&r);
}
