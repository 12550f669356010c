/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Estimates the outage for each kind of fault. ringfence-timing(7) has the formulas. */
#include <stdio.h>
#include <sys/param.h>

#include "names.h"
#include "outages.h"
#include "output.h"

#define ROUNDING_MS 100u

static void add_outage(struct json_object *rows, const char *fault, const char *text,
		       bool is_failover, uint64_t ms)
{
	struct json_object *o = out_row(rows);

	out_text(o, "fault", fault);
	out_text(o, "text", text);
	out_bool(o, "failover", is_failover);
	out_int(o, "outage_ms", (int64_t)roundup(ms, ROUNDING_MS));
}

/* A host lease with a fence at the storage does not expire (rule LEASE_KEPT). */
static bool is_stall_fatal(const struct outage_inputs *in, uint32_t ms)
{
	return ms > rf_timing_tolerated_disk_ms(in->timing) &&
	       (!in->is_pool || in->waits_for_lease);
}

/* Describes the part of a failover in which the writes of the failed host may still finish. */
static void add_wait_note(struct json_object *doc, const struct outage_inputs *in)
{
	const struct rf_timing *t = in->timing;
	const char *action = in->is_pool ? "An eviction" : "A failover";

	if (in->fence_wait_ms)
		out_format(doc, "outage_note",
			   "%s includes %s of %.1f s, in which old writes can finish.", action,
			   in->fence_wait_ms == t->grace_ms ? "the grace period" : "a wait",
			   in->fence_wait_ms / 1000.0);
	else if (in->waits_for_lease)
		out_format(doc, "outage_note",
			   "%s includes the lease of %.1f s and the grace period of %.1f s.",
			   action, t->lease_ms / 1000.0, t->grace_ms / 1000.0);
	else
		out_null(doc, "outage_note");
}

uint64_t outages_estimate_takeover_ms(const struct outage_inputs *in)
{
	uint64_t ns =
		in->waits_for_lease
			? rf_timing_failover_expiry_ns(in->timing, in->disk_us, RTT_ASSUMED_US)
			: rf_timing_failover_target_ns(in->timing, in->disk_us, RTT_ASSUMED_US);

	return ns / RF_MS_NS + in->fence_wait_ms;
}

void outages_add(struct json_object *doc, const struct outage_inputs *in)
{
	const struct rf_timing *t = in->timing;
	struct json_object *rows = out_array(doc, "outages");
	uint64_t takeover_ms =
		rf_timing_failover_target_ns(t, in->disk_us, RTT_ASSUMED_US) / RF_MS_NS;
	uint64_t host_ms = outages_estimate_takeover_ms(in);
	/* No suspect timeout follows when a leader gives up (rule GIVEN_UP). */
	uint64_t storage_ms = MAX(host_ms, takeover_ms - t->suspect_ms + t->lease_ms +
						   t->hold_ms + in->fence_wait_ms);
	/* The kernel gives up all paths in the time in which it gives up one. */
	uint64_t reported_ms = takeover_ms - t->suspect_ms + in->path_failover_ms +
			       RF_PATH_POLL_MS + RF_PATH_CONFIRM_MS + in->fence_wait_ms;
	bool is_path_fatal = is_stall_fatal(in, in->path_failover_ms);

	add_outage(rows, "host",
		   in->is_pool ? "A lock holder loses power or freezes"
			       : "The leader loses power or freezes",
		   true, host_ms);
	if (in->path_failover_ms)
		add_outage(rows, "path", "One storage path fails", is_path_fatal,
			   is_path_fatal ? storage_ms : in->path_failover_ms);
	/* No host can write during this stall, so a takeover can only follow it. */
	if (in->controller_failover_ms) {
		bool is_fatal = is_stall_fatal(in, in->controller_failover_ms);

		add_outage(rows, "controller", "A controller of the array fails", is_fatal,
			   in->controller_failover_ms + (is_fatal ? host_ms : 0));
	}
	if (in->path_failover_ms && !in->waits_for_lease)
		storage_ms = MIN(storage_ms, reported_ms);
	/* The locks of a pool are never handed over. */
	if (!in->is_pool)
		add_outage(rows, "storage", "The leader loses all storage paths", true,
			   storage_ms);
	add_outage(rows, "network", "The heartbeat network fails for all hosts", false, 0);
	add_wait_note(doc, in);
}

void outages_print(struct json_object *doc)
{
	static const struct out_col cols[] = {
		{"FAULT", "text", 0, 0},
		{"FAILOVER", "failover", OUT_YESNO, 0},
		{"WRITES STOP FOR UP TO", "outage_ms", OUT_MS_AS_SECONDS, true},
	};
	const char *wait = json_object_get_string(json_object_object_get(doc, "outage_note"));

	out_table(json_object_object_get(doc, "outages"), cols, OUT_COLUMN_COUNT(cols));
	if (wait)
		puts(wait);
}
