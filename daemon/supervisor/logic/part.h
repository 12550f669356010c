/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Decides when the devices of a volume, or the filesystems or addresses of a service, change.
 */
#ifndef RF_DAEMON_SUPERVISOR_LOGIC_PART_H
#define RF_DAEMON_SUPERVISOR_LOGIC_PART_H

#include "daemon/service/steps/steps.h"

enum part_state {
	PART_DOWN,
	PART_STARTING,
	PART_UP,
	PART_STOPPING,
	PART_DIRTY, /* A start or a stop has failed, so the next step is a stop. */
};

enum part_action { PART_KEEP, PART_START, PART_STOP };

struct part {
	enum part_state state;
	bool is_outdated;   /* The part is up, and its start must be repeated. */
	bool is_updating;   /* That start runs. The part counts as up meanwhile. */
	long long stop_ms;  /* The time of the first attempt of the current stop; 0 = none. */
	long long retry_ms; /* The earliest time of the next attempt to stop. */
	unsigned stops;     /* Counts the attempts of the current or the last stop. */
	char text[RF_STEP_TEXT_BYTES]; /* The last failure, or the warning of the last stop. */
};

/* The conditions under which a part may change. */
struct part_goal {
	bool is_wanted;
	bool may_start, may_stop;
};

/* Returns the next step, and records that it has begun. */
enum part_action part_step(struct part *p, struct part_goal goal, long long now_ms);
/* Records the result of that step. Returns true if a start has failed. */
bool part_finish(struct part *p, enum rf_step_result result, const char *text,
		 long long now_ms);
/* Takes over a part that an earlier process has left. */
void part_adopt(struct part *p, enum rf_part_state observed);

static inline bool part_is_current(const struct part *p)
{
	return p->state == PART_UP && !p->is_outdated && !p->is_updating;
}

#endif
