/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements hurry.h. */
#include "hurry.h"

#define HURRY_MS 3000
/* A unit of Type=simple is active before its program has begun to initialize. */
#define WARM_UP_MS 500

bool service_is_in_a_hurry(const struct service *s)
{
	const struct machine *m = s->m;

	if (m->state == RF_RUN_STARTING || m->state == RF_RUN_STOPPING)
		return !has_time_come(m->since_ms + HURRY_MS);
	return m->state == RF_RUN_RUNNING && m->since_ms < s->volume->role_ms + HURRY_MS &&
	       !has_time_come(m->since_ms + WARM_UP_MS);
}
