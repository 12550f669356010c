/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates `ringfence fence --wait` in a scenario by passing reads of the slot to the
 * command's real code (tools/cli/lib/fence/node_stopped.c). Once that code reports the node as
 * stopped, the node must not be able to write (oracle 2).
 */
#include <string.h>

#include "tools/cli/lib/fence/node_stopped.h"
#include "daemon/lib/format/timing.h"
#include "scenario.h"

#define POLL_NS (50 * RF_MS_NS)

static struct {
	struct host *host;
	uint64_t incarnation;
	struct node_stopped victim;
	enum node_stopped_method way;
} fenced;

static const char *const method_names[] = {
	[STOP_UNVERIFIED] = "waiting",
	[STOP_CLEAN_EXIT] = "left",
	[STOP_ACKNOWLEDGED] = "answered",
	[STOP_LEASE_EXPIRED] = "expired",
};

static bool read_victim_slot(struct sim *w, struct rf_slot *out)
{
	const uint8_t *cell = disk_cell(w, 0, rf_geo_slot(&w->super, fenced.host->id));

	return rf_slot_decode(cell, &w->super.id, fenced.host->id, out) == RF_RECORD_OK;
}

static void check_victim_fenced(struct sim *w)
{
	struct host *h = fenced.host;

	for (uint32_t v = 0; v < w->super.volumes; v++)
		if (h->incarnation == fenced.incarnation && gate_admits(w, h, v))
			report_violation(
				w, "fence",
				"n%u is reported as fenced, and its gate on vol=%u passes "
				"writes",
				h->id, v);
}

static void poll_victim_slot(void *listener, uint64_t arg)
{
	struct script *s = listener;
	struct sim *w = s->w;
	struct rf_slot slot;

	(void)arg;
	if (fenced.way == STOP_UNVERIFIED && read_victim_slot(w, &slot)) {
		fenced.way = node_stopped_update(&fenced.victim, &slot, w->now, w->now);
		if (fenced.way != STOP_UNVERIFIED && s->transcript)
			fprintf(s->transcript, "  %10.3f  fenced: %s\n", (double)w->now / 1e6,
				method_names[fenced.way]);
	}
	if (fenced.way != STOP_UNVERIFIED)
		check_victim_fenced(w);
	schedule_event(w, w->now + POLL_NS, EV_SCRIPT, 0, 0, 0, 0);
}

void fence_begin(struct script *s, struct host *h)
{
	struct sim *w = s->w;
	struct rf_slot slot;

	fenced.host = h;
	fenced.way = STOP_UNVERIFIED;
	w->script = poll_victim_slot;
	if (!read_victim_slot(w, &slot)) {
		fail(s, "the slot of n%u cannot be read", h->id);
		return;
	}
	fenced.incarnation = slot.incarnation;
	node_stopped_begin(&fenced.victim, &w->super.timing, &slot, 1, w->now);
	schedule_event(w, w->now + POLL_NS, EV_SCRIPT, 0, 0, 0, 0);
}

/* Implements "expect-fenced RESULT", which checks the progress of the command "fence". */
void fence_expect(struct script *s)
{
	const char *want = next_word(s, "waiting, left, answered or expired");

	if (strcmp(method_names[fenced.way], want))
		fail(s, "the fence says %s", method_names[fenced.way]);
}
