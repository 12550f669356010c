/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tracks the state of each fence of a volume that uses several fences. See method.h. */
#include <stdio.h>
#include <sys/socket.h>

#include "method.h"
#include "daemon/lib/format/fence_caps.h"
#include "fence/fencer/driver.h"
#include "ringfence/error.h"
#include "ringfence/restart.h"

void rf_method_schedule_restart(struct chain_method *m)
{
	uint64_t now = rf_fencer_now_ms();

	m->restart_delay_ms = rf_restart_wait_ms(m->restart_delay_ms, now - m->started_ms);
	m->restart_at_ms = now + m->restart_delay_ms;
}

void rf_method_restart(struct chain_method *m)
{
	int rc;

	m->restart_at_ms = 0;
	m->hello_received = false;
	rc = rf_method_start(m);
	if (rc) {
		rf_method_schedule_restart(m);
		fprintf(stderr,
			"ringfence-fencer: chain: Failed to restart the fencer process for the "
			"%s fence: %s. Retrying in %u ms.\n",
			m->name, rf_error_text(-rc), m->restart_delay_ms);
		return;
	}
	fprintf(stderr,
		"ringfence-fencer: chain: Restarted the fencer process for the %s fence.\n",
		m->name);
}

bool rf_method_send(struct chain_method *m, const struct rf_fence_request *q)
{
	if (!rf_method_is_alive(m) ||
	    send(m->fd, q, sizeof(*q), MSG_DONTWAIT | MSG_NOSIGNAL) != (ssize_t)sizeof(*q))
		return false;
	if (rf_fencer_has(m->can, RF_CAP_MAPS_DEVICE) && q->verb == RF_FENCE_GRANT)
		m->unrevoked_epoch = q->epoch;
	return true;
}

void rf_method_record_reply(struct chain_method *m, const struct rf_fence_reply *r)
{
	bool is_drained;

	if (r->verb != RF_FENCE_REVOKE || !rf_fencer_has(m->can, RF_CAP_MAPS_DEVICE))
		return;
	is_drained = r->result == RF_FENCE_OK || r->result == RF_FENCE_STALE;
	if (is_drained && (!r->epoch || r->epoch >= m->unrevoked_epoch))
		m->unrevoked_epoch = 0;
	else if (!is_drained && !r->epoch && !m->unrevoked_epoch)
		/*
		 * Blocking this host's writes failed at startup, so writes from an earlier run
		 * of the daemon may still be in flight. Their epoch is unknown, so set
		 * unrevoked_epoch to 1, which counts as older than any later epoch.
		 */
		m->unrevoked_epoch = 1;
}
