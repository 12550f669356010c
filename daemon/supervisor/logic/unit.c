/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Classifies the changes of a unit. See unit.h. */
#include <string.h>

#include "unit.h"

enum unit_activity unit_parse_activity(const char *active_state)
{
	static const char *const names[] = {[UNIT_INACTIVE] = "inactive",
					    [UNIT_FAILED] = "failed",
					    [UNIT_ACTIVATING] = "activating",
					    [UNIT_DEACTIVATING] = "deactivating"};

	for (unsigned i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (names[i] && !strcmp(active_state, names[i]))
			return i;
	return strcmp(active_state, "maintenance") ? UNIT_ACTIVE : UNIT_INACTIVE;
}

/*
 * The result alone cannot show a request, because a program can exit with 0 by itself or fail
 * during `systemctl stop`. A requested stop has a job, however, and no bad result yet when the
 * unit leaves the active state.
 */
enum unit_event unit_on_properties(struct unit_state *u, const struct unit_properties *next)
{
	const bool has_left = u->now.activity == UNIT_ACTIVE && next->activity != UNIT_ACTIVE;
	const bool has_bad_result = *next->result && strcmp(next->result, "success");
	const bool is_first = u->now.activity == UNIT_UNKNOWN;
	const bool is_refused =
		u->now.is_condition_met && !next->is_condition_met && !u->own_job && !u->calls;

	u->now = *next;
	if (is_first && unit_is_down(u) && next->has_ended_itself)
		return UNIT_EXITED;
	if (next->activity == UNIT_ACTIVATING || next->activity == UNIT_ACTIVE)
		u->has_completed = false;
	if (!has_left)
		return is_refused ? UNIT_START_REFUSED : UNIT_NO_EVENT;
	return unit_has_job(u) && !has_bad_result ? UNIT_STOP_REQUESTED : UNIT_EXITED;
}

enum unit_event unit_on_job_end(struct unit_state *u, uint32_t job, const char *result)
{
	const bool is_own = u->own_job == job, is_own_start = is_own && u->is_own_start;
	const bool is_active = u->now.activity == UNIT_ACTIVE;

	if (is_own)
		u->own_job = 0;
	if (u->now.job == job)
		u->now.job = 0;
	/* Another job has replaced a cancelled one. A failed reload leaves the unit active. */
	if (strcmp(result, "done"))
		return is_active || !strcmp(result, "canceled") ? UNIT_NO_EVENT
								: UNIT_START_FAILED;
	if (is_active)
		return is_own ? UNIT_NO_EVENT : UNIT_START_REPEATED;
	if (!is_own_start || u->now.activity != UNIT_INACTIVE)
		return UNIT_NO_EVENT;
	u->has_completed = u->now.is_condition_met;
	return u->has_completed ? UNIT_NO_EVENT : UNIT_SKIPPED;
}
