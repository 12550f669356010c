/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A note on the in-flight time for the choice of a grace time; see inflight_note.h. */
#include "inflight_note.h"
#include "ringfence/flight.h"
#include "tools/common/tool.h"

void flight_note(const struct disk *disk, unsigned disks, uint32_t grace_ms)
{
	struct rf_flight f, worst = {.ms = 0};
	const char *path = NULL;
	char time[32], cause[RF_FLIGHT_TEXT_BYTES];

	for (unsigned i = 0; i < disks; i++)
		if (!rf_flight_of(disk[i].path, &f) && f.ms > worst.ms) {
			worst = f;
			path = disk[i].path;
		}
	if (worst.ms <= grace_ms)
		return;
	if (rf_flight_is_unbounded(&worst)) {
		const char *remedy = rf_flight_explain_unbounded(&worst, cause, sizeof(cause));

		note("fence = gate alone is unsafe on %s, because %s. %s", path, cause, remedy);
		return;
	}
	rf_flight_time(worst.ms, time, sizeof(time));
	note("for fence = gate: Linux may hold a write for %s on %s, but the grace time is %u "
	     "ms. Other nodes wait that long before they take over from an unresponsive host. "
	     "Run `ringfence doctor` for the settings that shorten this time",
	     time, path, grace_ms);
}
