/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is known of one fence of a chain; see method.h. */
#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>

#include "method.h"
#include "daemon/lib/format/fence_caps.h"
#include "fence/fencer/multi_device.h"
#include "fence/fencer/driver.h"
#include "ringfence/error.h"
#include "ringfence/restart.h"

#define WEAK_MIN_MS 2000u /* until one that failed is tried again; doubled each time */
#define WEAK_MAX_MS 60000u

void rf_method_again_later(struct method *m)
{
	uint64_t now = rf_fencer_now_ms();

	m->wait_ms = rf_restart_wait_ms(m->wait_ms, now - m->started_ms);
	m->again_ms = now + m->wait_ms;
}

void rf_method_start_again(struct method *m)
{
	int rc;

	m->again_ms = 0;
	m->hello = m->failed = m->weak = false;
	rc = rf_method_start(m);
	if (rc) {
		rf_method_again_later(m);
		fprintf(stderr,
			"ringfence-fencer: chain: the fencer of %s cannot be started: %s; "
			"tried again in %u ms\n",
			m->name, rf_error_text(-rc), m->wait_ms);
		return;
	}
	fprintf(stderr, "ringfence-fencer: chain: the fencer of %s was started again\n",
		m->name);
}

void rf_method_weaken(struct method *m)
{
	uint32_t twice = 2 * m->weak_ms;

	if (m->weak || !m->can)
		return;
	m->weak = true;
	m->weak_ms = twice < WEAK_MIN_MS   ? WEAK_MIN_MS
		     : twice > WEAK_MAX_MS ? WEAK_MAX_MS
					   : twice;
	m->weak_until_ms = rf_fencer_now_ms() + m->weak_ms;
}

uint64_t rf_method_next_ms(const struct method *m)
{
	uint64_t again = m->again_ms ? m->again_ms : UINT64_MAX;

	return m->weak && m->weak_until_ms < again ? m->weak_until_ms : again;
}

bool rf_method_send(struct method *m, const struct rf_fence_request *q)
{
	if (!rf_method_alive(m) ||
	    send(m->fd, q, sizeof(*q), MSG_DONTWAIT | MSG_NOSIGNAL) != (ssize_t)sizeof(*q))
		return false;
	if (rf_fencer_has(m->can, RF_CAP_MAPS_DEVICE) && q->verb == RF_FENCE_GRANT)
		m->unrevoked = q->epoch;
	return true;
}

void rf_method_heard(struct method *m, const struct rf_fence_reply *r)
{
	bool is_drained;

	if (r->verb == RF_FENCE_GRANT)
		m->kept_out = r->result != RF_FENCE_OK && rf_forbids_leading(r->error);
	if (r->verb != RF_FENCE_REVOKE || !rf_fencer_has(m->can, RF_CAP_MAPS_DEVICE))
		return;
	is_drained = r->result == RF_FENCE_OK || r->result == RF_FENCE_STALE;
	if (is_drained && (!r->epoch || r->epoch >= m->unrevoked))
		m->unrevoked = 0;
	else if (!is_drained && !r->epoch && !m->unrevoked)
		m->unrevoked = 1; /* The epoch of an earlier incarnation is unknown. */
}

void rf_method_in_force(struct method *m, uint32_t verb, uint64_t epoch)
{
	m->weak = false;
	m->weak_ms = 0;
	if (verb == RF_FENCE_GRANT)
		m->granted = epoch;
}
