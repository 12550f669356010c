/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses the default timings of `ringfence format` from the measured disk latency, unless they
 * are derived for a SAN (derive.h). Also warns if the kernel may delay a write for longer than
 * the grace period, which is the extra time that nodes wait after a lease has expired.
 *
 * The command cannot measure the other hosts or the network. It therefore uses the short
 * heartbeat and timeouts of the profile "fast" only for local disks with fast reads and writes.
 *
 * The grace period and the maximum in-flight time of a write always come from the slower
 * profile "san". A measurement cannot give an upper limit for them. If they were too short, the
 * result would be data loss, not just an unnecessary failover.
 */
#include <stdio.h>

#include "daemon/lib/format/timing.h"
#include "format.h"
#include "ringfence/flight.h"
#include "site.h"
#include "tools/common/tool.h"

/*
 * This latency limit excludes rotating disks. Their durable writes take one revolution, which
 * is at least 4 ms, and they can spend seconds on recovering a sector.
 */
#define FAST_DISK_US 3000u

/* Sets the timings of the plan, but keeps the value of --drift. */
static void set_default_timing(struct format_plan *p, struct rf_timing t)
{
	t.epsilon_ppm = p->super.timing.epsilon_ppm;
	p->super.timing = t;
}

void format_derive_timing(struct format_plan *p, const struct timing_site *site)
{
	struct timing_site local;

	if (!p->is_timing_automatic ||
	    (!site && !site_inspect_disks(&local, p->disk, p->disks)))
		return;
	timing_derive(site ? site : &local, &p->derived);
	set_default_timing(p, p->derived.timing);
	p->is_timing_automatic = false;
	p->is_timing_derived = true;
}

/*
 * Returns the timings of the profile "fast", with the grace and in-flight times of the profile
 * "san".
 */
static struct rf_timing fast_disk_timing(void)
{
	const struct rf_timing *san = &rf_timing_profiles[RF_PROFILE_SAN].timing;
	struct rf_timing t = rf_timing_profiles[RF_PROFILE_FAST].timing;

	t.grace_ms = san->grace_ms;
	t.inflight_ms = san->inflight_ms;
	return t;
}

bool format_is_latency_acceptable(const struct format_plan *p, uint32_t worst_us)
{
	return rf_timing_check(&p->super.timing, worst_us) == RF_TIMING_OK &&
	       (!p->is_timing_automatic || worst_us <= FAST_DISK_US);
}

static void explain_default_timing(struct format_plan *p, uint32_t worst_us)
{
	char *text = p->timing_reason;
	const size_t bytes = sizeof(p->timing_reason);
	double ms = (double)worst_us / 1000;

	if (worst_us > FAST_DISK_US)
		snprintf(text, bytes,
			 "Using the timings of profile san (long timeouts), because a disk "
			 "took %.3f ms to respond. Run `ringfence tune` for a longer "
			 "measurement and a recommendation.",
			 ms);
	else
		snprintf(
			text, bytes,
			"Using the timings of profile fast (short timeouts), because the disks "
			"respond within %.3f ms. For safety, the waits for delayed writes "
			"(--grace and --in-flight) keep the longer values of profile san. If a "
			"host or the network can stall for %u ms, use --profile san.",
			ms, rf_timing_tolerated_pause_ms(&p->super.timing));
}

void format_choose_default_timing(struct format_plan *p)
{
	uint32_t worst_us = p->read_us > p->write_us ? p->read_us : p->write_us;

	if (!p->is_timing_automatic)
		return;
	set_default_timing(p, worst_us > FAST_DISK_US
				      ? rf_timing_profiles[RF_PROFILE_SAN].timing
				      : fast_disk_timing());
	explain_default_timing(p, worst_us);
}

void warn_about_inflight_time(const struct disk *disk, unsigned disks, uint32_t grace_ms)
{
	struct rf_flight f, worst = {.ms = 0};
	const char *path = NULL;
	char time[32], cause[RF_FLIGHT_TEXT_BYTES];

	for (unsigned i = 0; i < disks; i++)
		if (!rf_flight_of(disk[i].path, &f) && f.ms > worst.ms) {
			worst = f;
			path = disk[i].path;
		}
	if (worst.ms <= grace_ms || site_has_storage_fence(path))
		return;
	if (rf_flight_is_unbounded(&worst)) {
		const char *remedy = rf_flight_explain_unbounded(&worst, cause, sizeof(cause));

		note("fence = gate alone is unsafe on %s, because %s. A delayed write of a "
		     "previous leader could reach the disk after a failover. %s",
		     path, cause, remedy);
		return;
	}
	rf_flight_time(worst.ms, time, sizeof(time));
	note("With fence = gate alone, Linux may delay a write for %s on %s, but the grace "
	     "period is "
	     "%u ms. Other nodes wait for the longer of these two times before they take over "
	     "from an unresponsive host, so a failover takes longer. This does not apply to "
	     "`fence = reservation, gate` or `fence = target`.",
	     time, path, grace_ms);
}
