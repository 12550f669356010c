/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the states of a part. See part.h. */
#include <stdio.h>
#include <string.h>

#include "part.h"

/* Killed processes release a filesystem within moments. Any other user may stay for long. */
#define QUICK_RETRY_MS 50
#define QUICK_RETRIES_FOR_MS 1000
#define SLOW_RETRY_MS 1000

static enum part_action begin_part_stop(struct part *p, long long now_ms)
{
	if (!p->stop_ms) {
		p->stop_ms = now_ms;
		p->stops = 0;
		*p->text = 0;
	}
	p->stops++;
	p->state = PART_STOPPING;
	return PART_STOP;
}

enum part_action part_step(struct part *p, struct part_goal goal, long long now_ms)
{
	if (p->is_updating)
		return PART_KEEP;
	if (p->state == PART_DIRTY || (p->state == PART_UP && !goal.is_wanted))
		return goal.may_stop && now_ms >= p->retry_ms ? begin_part_stop(p, now_ms)
							      : PART_KEEP;
	if (!goal.is_wanted || !goal.may_start)
		return PART_KEEP;
	if (p->state == PART_DOWN)
		p->state = PART_STARTING;
	else if (p->state == PART_UP && p->is_outdated)
		p->is_updating = true;
	else
		return PART_KEEP;
	p->is_outdated = false;
	return PART_START;
}

static void finish_part_stop(struct part *p, enum rf_step_result result, long long now_ms)
{
	if (result == RF_STEP_OK) {
		p->state = PART_DOWN;
		p->stop_ms = p->retry_ms = 0;
		return;
	}
	p->state = PART_DIRTY;
	p->retry_ms = now_ms + (now_ms - p->stop_ms < QUICK_RETRIES_FOR_MS ? QUICK_RETRY_MS
									   : SLOW_RETRY_MS);
}

bool part_finish(struct part *p, enum rf_step_result result, const char *text, long long now_ms)
{
	/* A completed stop keeps only the warning that it has killed a process. */
	if (result != RF_STEP_OK || (p->state == PART_STOPPING && !strstr(p->text, "SIGKILL")))
		snprintf(p->text, sizeof(p->text), "%s", text);
	if (p->state == PART_STOPPING) {
		finish_part_stop(p, result, now_ms);
		return false;
	}
	if (result == RF_STEP_OK)
		*p->text = 0;
	/* What has worked before a failed update is still in use. */
	if (!p->is_updating)
		p->state = result == RF_STEP_OK ? PART_UP : PART_DIRTY;
	p->is_updating = false;
	return result != RF_STEP_OK;
}

void part_adopt(struct part *p, enum rf_part_state observed)
{
	*p = (struct part){.state = observed == RF_PART_ABSENT    ? PART_DOWN
				    : observed == RF_PART_WORKING ? PART_UP
								  : PART_DIRTY};
}
