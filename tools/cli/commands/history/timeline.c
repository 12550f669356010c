/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts the leadership history into wall-clock time spans. The clocks of the hosts can
 * differ or be wrong, so the spans are ordered by epoch and adjusted so that they never
 * overlap.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "timeline.h"
#include "tools/common/tool.h"

#define S_NS 1000000000ull

static void append_span(struct timeline *t, struct time_span s)
{
	if (s.to_ns > s.from_ns)
		t->list[t->count++] = s;
}

/*
 * Returns the first plausible start or end time in the history, searching forward from entry
 * `n`. If there is none, returns the newest timestamp found on the quorum disks.
 */
static uint64_t first_known_time_ns(const struct timeline *t, unsigned n)
{
	for (; n < t->history->count; n++) {
		uint64_t start = history_valid_time_ns(t->history->entry[n].start_unix_ns);
		uint64_t end = history_end_ns(t->history, n);

		if (start || end)
			return start ? start : end;
	}
	return t->all->newest_ns;
}

/* Builds one time span for each leadership and one for each gap without a leader. */
static void build_spans(struct timeline *t)
{
	const struct history *p = t->history;
	uint64_t before = 0;
	unsigned n;

	for (n = 0; n < p->count; n++) {
		const struct rf_history *h = &p->entry[n];
		uint64_t from = history_valid_time_ns(h->start_unix_ns),
			 to = history_end_ns(p, n);
		bool open = !to && n + 1 == p->count;

		if (!from && !before)
			from = first_known_time_ns(t, n);
		if (from < before)
			from = before;
		if (open)
			to = t->all->newest_ns;
		if (before && from > before)
			append_span(t, (struct time_span){.from_ns = before, .to_ns = from});
		if (to <= from)
			to = from + 1;
		append_span(t, (struct time_span){from, to, h->epoch, h->owner, open});
		before = to;
	}
}

static void compute_time_range(struct timeline *t)
{
	uint64_t margin;

	t->from_ns = t->count ? t->list[0].from_ns : t->all->newest_ns;
	t->to_ns = t->count ? t->list[t->count - 1].to_ns : t->from_ns;
	margin = (t->to_ns - t->from_ns) / 50 + S_NS / 10;
	t->from_ns -= t->from_ns > margin ? margin : 0;
	t->to_ns += margin;
}

static void assign_lanes(struct timeline *t)
{
	bool used[RF_NODES_MAX + 1] = {false};
	uint32_t i;

	for (i = 0; i < t->history->count; i++)
		used[t->history->entry[i].owner] = true;
	for (i = 1; i <= t->all->nodes; i++)
		if (used[i] || t->all->host[i][0])
			t->lane[t->lanes++] = i;
}

static int compare_durations(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return (x > y) - (x < y);
}

static void compute_change_statistics(struct timeline *t, uint64_t *us)
{
	unsigned n, count = t->history->count;

	for (n = 0; n < count; n++)
		us[n] = history_change_us(&t->history->entry[n]);
	qsort(us, count, sizeof(*us), compare_durations);
	if (!count)
		return;
	t->longest_us = us[count - 1];
	t->median_us = us[count / 2];
}

void timeline_build(struct timeline *t, const struct history_set *all, const struct history *p)
{
	uint64_t *us = check_alloc(calloc(p->count + 1, sizeof(*us)));

	*t = (struct timeline){.history = p, .all = all};
	t->list = check_alloc(calloc(2 * (size_t)p->count + 1, sizeof(*t->list)));
	build_spans(t);
	compute_time_range(t);
	assign_lanes(t);
	compute_change_statistics(t, us);
	free(us);
}

void timeline_free(struct timeline *t)
{
	free(t->list);
}

uint64_t timeline_step_ns(const struct timeline *t, unsigned count)
{
	static const uint32_t steps_s[] = {
		1,      2,      5,       10,      15,      30,       60,       120,   300,
		600,    900,    1800,    3600,    7200,    10800,    21600,    43200, 86400,
		172800, 604800, 1209600, 2592000, 7776000, 31536000, 315360000};
	uint64_t span = t->to_ns - t->from_ns;
	size_t i = 0;

	if (span < count * (S_NS / 2))
		return S_NS / 10 * (span < count * (S_NS / 10) ? 1 : 5);
	while (i + 1 < sizeof(steps_s) / sizeof(steps_s[0]) &&
	       span / (steps_s[i] * S_NS) > count)
		i++;
	return steps_s[i] * S_NS;
}

void timeline_format_tick(char text[32], uint64_t unix_ns, uint64_t step_ns)
{
	time_t s = (time_t)(unix_ns / S_NS);
	const char *format = "%H:%M";
	struct tm tm;

	if (step_ns < 60 * S_NS)
		format = "%H:%M:%S";
	if (step_ns >= 86400 * S_NS || (s % 86400 == 0 && step_ns >= 60 * S_NS))
		format = "%Y-%m-%d";
	if (!gmtime_r(&s, &tm) || !strftime(text, 24, format, &tm))
		snprintf(text, 32, "?");
	if (step_ns < S_NS)
		snprintf(text + strlen(text), 8, ".%u", (unsigned)(unix_ns / 100000000 % 10));
}

void timeline_format_duration(char text[32], uint64_t us)
{
	if (us < 10000)
		snprintf(text, 32, "%.1f ms", (double)us / 1e3);
	else if (us < 1000000)
		snprintf(text, 32, "%.0f ms", (double)us / 1e3);
	else if (us < 60000000)
		snprintf(text, 32, "%.2f s", (double)us / 1e6);
	else
		snprintf(text, 32, "%.1f min", (double)us / 6e7);
}
