/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Derives the times, phases and end of a leadership from the history entries. See history.h. */
#include "daemon/lib/format/names.h"
#include "daemon/lib/sys/clock.h"
#include "history.h"
#include "tools/cli/names.h"

/*
 * The on-disk format was introduced in November 2026, so an earlier timestamp must come from a
 * wrong clock.
 */
#define OLDEST_NS (1793491200ull * 1000000000)
#define DAY_NS (86400ull * 1000000000)

uint64_t history_valid_time_ns(uint64_t unix_ns)
{
	uint64_t now = rf_unix_ns();

	if (unix_ns < OLDEST_NS)
		return 0;
	/*
	 * Reject a timestamp that is more than one day in the future. Skip this check if the
	 * local clock is itself implausibly early.
	 */
	return now < OLDEST_NS || unix_ns < now + DAY_NS ? unix_ns : 0;
}

uint32_t history_phase_us(const struct rf_history *h, enum history_phase p)
{
	const uint32_t us[PHASE_COUNT] = {h->suspect_us, h->prevote_us, h->claim_us,
					  h->exclude_us, h->open_us,    h->reconcile_us};

	return us[p];
}

uint64_t history_change_us(const struct rf_history *h)
{
	uint64_t sum = 0;
	int p;

	for (p = 0; p < PHASE_COUNT; p++)
		sum += history_phase_us(h, p);
	return sum;
}

static bool has_next_entry(const struct history *p, unsigned n)
{
	return n + 1 < p->count;
}

uint64_t history_end_ns(const struct history *p, unsigned n)
{
	uint64_t began, end = history_valid_time_ns(p->entry[n].end_unix_ns), next;

	if (!has_next_entry(p, n))
		return end;
	next = history_valid_time_ns(p->entry[n + 1].start_unix_ns);
	/*
	 * Use the recorded end time only if it precedes the start of the next leader. A leader
	 * that was paused records its end time when it resumes, which can be much later.
	 */
	if (!next || (end && end <= next))
		return end;
	/*
	 * The leader recorded no usable end time, for example because it crashed. Estimate it
	 * as the next leader's start time minus the duration of the leader change.
	 */
	began = history_change_us(&p->entry[n + 1]) * 1000;
	return next > began ? next - began : 0;
}

bool history_is_leading(const struct history *p, unsigned n)
{
	const struct rf_history *h = &p->entry[n];

	return !has_next_entry(p, n) && !h->end_unix_ns && p->is_epoch_readable &&
	       p->epoch.epoch == h->epoch && p->epoch.state == RF_EPOCH_CLAIMED;
}

const char *history_end_reason(const struct history *p, unsigned n)
{
	const struct rf_history *h = &p->entry[n];

	if (h->end_unix_ns)
		return rf_cause_name(rf_cause_is_health(h->end_reason) ? h->end_reason
								       : h->end_cause);
	if (history_is_leading(p, n))
		return "leads";
	return has_next_entry(p, n) ? "no-word" : "unknown";
}

void history_add_change(struct json_object *o, const struct rf_history *h)
{
	static const char *const keys[PHASE_COUNT] = {"suspect_us", "prevote_us",
						      "claim_us",   "exclude_us",
						      "open_us",    "reconcile_us"};
	char methods[FLAG_NAMES_BYTES];
	int i;

	out_int(o, "change_us", (int64_t)history_change_us(h));
	for (i = 0; i < PHASE_COUNT; i++)
		out_int(o, keys[i], history_phase_us(h, i));
	out_text(o, "excluded_by", format_exclusion_methods(methods, h->excluded_by));
}
