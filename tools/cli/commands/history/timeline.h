/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the timeline model and the SVG output of `ringfence timeline`. */
#ifndef RF_TOOLS_CLI_COMMANDS_HISTORY_TIMELINE_H
#define RF_TOOLS_CLI_COMMANDS_HISTORY_TIMELINE_H

#include <stdio.h>

#include "tools/cli/lib/history/history.h"

/*
 * Describes a period of wall-clock time for one volume. An owner of 0 means that the volume had
 * no leader.
 */
struct time_span {
	uint64_t from_ns, to_ns;
	uint64_t epoch;
	uint32_t owner;
	bool is_ongoing; /* True if the quorum disks contain no end time for this leadership. */
};

struct timeline {
	const struct history *history;
	const struct history_set *all;
	/* The wall-clock range of the time axis. to_ns is always greater than from_ns. */
	uint64_t from_ns, to_ns;
	unsigned count;
	struct time_span *list;
	unsigned lanes;
	/*
	 * The node ID for each row of the timeline. Every node that has ever joined the cluster
	 * or been leader gets a row.
	 */
	uint32_t lane[RF_NODES_MAX];
	/* The duration of the longest leader change that is shown. */
	uint64_t longest_us;
	uint64_t median_us;
};

void timeline_build(struct timeline *t, const struct history_set *all, const struct history *p);
void timeline_free(struct timeline *t);
/*
 * Returns the interval between ticks, in nanoseconds, that gives about `count` ticks on the
 * time axis.
 */
uint64_t timeline_step_ns(const struct timeline *t, unsigned count);
/* Formats a tick label in UTC as HH:MM, HH:MM:SS or a date, depending on the tick interval. */
void timeline_format_tick(char text[32], uint64_t unix_ns, uint64_t step_ns);
/* Formats a duration with a suitable unit, such as "41 ms" or "1.88 s". */
void timeline_format_duration(char text[32], uint64_t us);

/* Writes one SVG image with the timelines of all volumes. Returns 0 or -errno. */
int timeline_write_svg(FILE *f, const struct disk_set *set, const struct history_set *all);

#endif
