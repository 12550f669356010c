/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements hurry.h. */
#include <sys/param.h>

#include "hurry.h"

#define HURRY_MS 10000
/* A standby may take over within this time after the service has stopped on the leader. */
#define ELECTION_MS 3000
/*
 * A unit of Type=simple is active before its program has begun to initialize. The warm-up takes
 * half as long as the start, within these limits.
 */
#define WARM_UP_MIN_MS 500
#define WARM_UP_MAX_MS 2000

bool service_is_in_a_hurry(const struct service *s)
{
	const struct machine *m = s->m;
	/* The monitor must see the progress of a start well before that start times out. */
	const long long limit_ms = MIN(HURRY_MS, s->context.service.start_timeout_ms / 4);
	const long long start_ms = m->since_ms - s->volume->role_ms;

	if (m->state == RF_RUN_STARTING || m->state == RF_RUN_STOPPING)
		return !has_time_come(m->since_ms + limit_ms);
	if (m->state == RF_RUN_RUNNING)
		return start_ms < limit_ms &&
		       !has_time_come(m->since_ms +
				      MIN(MAX(start_ms / 2, WARM_UP_MIN_MS), WARM_UP_MAX_MS));
	return s->volume->role == LEAD_NONE && s->vacated_ms &&
	       !has_time_come(s->vacated_ms + ELECTION_MS);
}
