/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Timings for who names none. Who follows them are hosts and a network that this command
 * does not see, so it is only bold where it can prove something: disks that are no storage
 * network's, and quick in reading and writing, get the heartbeat and the patience of profile
 * fast. How long a write may be under way follows from no measurement, and a time that is
 * too short there would cost data, not a leadership: grace and in-flight time stay as in san.
 */
#include <stdio.h>

#include "daemon/lib/format/timing.h"
#include "format.h"
#include "ringfence/flight.h"

/* A durable write on a disk that turns takes a revolution, 4 ms and more, and such a disk
 * may repair a sector for seconds. */
#define QUICK_US 3000u

/* A disk behind a link, or behind several paths: how long those take to come back shows on
 * the day when one is lost. */
static const char *behind_links(const struct plan *p)
{
	struct rf_flight f;

	for (unsigned i = 0; i < p->disks; i++)
		if (!rf_flight_of(p->disk[i].path, &f) &&
		    (f.part[RF_FLIGHT_LINK].ms || f.part[RF_FLIGHT_QUEUE].ms))
			return p->disk[i].path;
	return NULL;
}

/* The patience of fast; what no measurement shows is san's. */
static struct rf_timing quick(void)
{
	const struct rf_timing *san = &rf_timing_profiles[RF_PROFILE_SAN].timing;
	struct rf_timing t = rf_timing_profiles[RF_PROFILE_FAST].timing;

	t.grace_ms = san->grace_ms;
	t.inflight_ms = san->inflight_ms;
	return t;
}

bool format_timing_content(const struct plan *p, uint32_t worst_us)
{
	return rf_timing_check(&p->super.timing, worst_us) == RF_TIMING_OK &&
	       (!p->timing_free || worst_us <= QUICK_US);
}

static void say_why(struct plan *p, const char *links, uint32_t worst_us)
{
	static const char slow[] = "those of profile san, for a disk took %.3f ms to answer. "
				   "`ringfence tune` measures for longer and proposes others";
	static const char fine[] =
		"as in profile fast, for the disks answer within %.3f ms; the "
		"grace is that of san. Where another host or the network may "
		"stand still for %u ms: --profile san";
	char why[sizeof(p->timing_why) - sizeof("timings: ")];
	double ms = (double)worst_us / 1000;

	if (links)
		snprintf(why, sizeof(why),
			 "those of profile san, for links to %.100s may need seconds to come "
			 "back. Where they do not: --profile fast",
			 links);
	else if (worst_us > QUICK_US)
		snprintf(why, sizeof(why), slow, ms);
	else
		snprintf(why, sizeof(why), fine, ms,
			 rf_timing_bears_pause_ms(&p->super.timing));
	snprintf(p->timing_why, sizeof(p->timing_why), "timings: %s", why);
}

void format_timing_default(struct plan *p)
{
	uint32_t worst_us = p->read_us > p->write_us ? p->read_us : p->write_us;
	const char *links;

	if (!p->timing_free)
		return;
	links = behind_links(p);
	p->super.timing = links || worst_us > QUICK_US
				  ? rf_timing_profiles[RF_PROFILE_SAN].timing
				  : quick();
	say_why(p, links, worst_us);
}
