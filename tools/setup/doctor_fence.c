/* SPDX-License-Identifier: GPL-2.0-or-later */
/* doctor: does what others count with hold for the fence of this host? */
#include <errno.h>
#include <string.h>

#include "doctor.h"
#include "daemon/format/fenced.h"
#include "daemon/format/names.h"
#include "ringfence/error.h"
#include "tools/fencing/mailbox.h"
#include "ringfence/flight.h"
#include "tools/tool.h"
#include "tools/disk/worker.h"

/* ---- what binds each host must be what the others count with ---- */

struct host {
	uint32_t node, fenced;
	char name[RF_HOST_BYTES];
};

/* Those that take part in the volume, as their slots say. */
static unsigned hosts_of(const struct disk_set *set, uint32_t volume,
			 struct host host[RF_NODES_MAX])
{
	struct rf_slot s;
	unsigned n = 0;

	for (uint32_t i = 1; i <= set->super.id.nodes; i++) {
		if (!mailbox_slot(set, i, &s) || s.state != RF_SLOT_JOINED)
			continue;
		host[n].node = i;
		host[n].fenced = rf_fenced_get(&s.fenced, volume);
		memcpy(host[n].name, s.host, sizeof(host[n].name));
		n += host[n].fenced != RF_FENCED_UNKNOWN;
	}
	return n;
}

/* The first that another one cannot stop, if there is any. */
static bool differ(const struct host *host, unsigned n, unsigned *leader, unsigned *hangs)
{
	for (*leader = 0; *leader < n; ++*leader)
		for (*hangs = 0; *hangs < n; ++*hangs)
			if (host[*leader].fenced != host[*hangs].fenced &&
			    !rf_fenced_stops(host[*leader].fenced, host[*hangs].fenced))
				return true;
	return false;
}

static void compare(const struct disk_set *set, const char *name, uint32_t volume)
{
	static struct host host[RF_NODES_MAX];
	unsigned n = hosts_of(set, volume, host), a, b;

	for (unsigned i = 0; i < n; i++)
		doctor_say(DOCTOR_PASS, "fence", name, NULL, "node %u (%s): %s", host[i].node,
			   host[i].name, rf_fenced_word(host[i].fenced));
	if (differ(host, n, &a, &b))
		doctor_say(DOCTOR_WARN, "fence", name, "configure the same fence on every host",
			   "should node %u hang (%s), node %u (%s) cannot stop its writes",
			   host[b].node, rf_fenced_word(host[b].fenced), host[a].node,
			   rf_fenced_word(host[a].fenced));
}

/* ---- A4: how long may a write be under way below a gate? ---- */

/* Each cause that alone is longer than the grace, the longest first. */
static void causes(struct rf_flight *f, uint32_t grace_ms, enum verdict verdict)
{
	char text[RF_FLIGHT_TEXT_BYTES], advice[RF_FLIGHT_TEXT_BYTES];

	for (;;) {
		enum rf_flight_cause c = rf_flight_longest(f);

		if (f->part[c].ms <= grace_ms)
			return;
		rf_flight_say(f, c, text, sizeof(text));
		rf_flight_advise(f, c, advice, sizeof(advice));
		doctor_say(verdict, "grace", NULL, advice, "%s", text);
		f->part[c].ms = 0;
	}
}

/* Rule HELD; gate-flight may say otherwise. */
static const char *what_follows(const struct rf_super *super, enum verdict verdict)
{
	if (verdict != DOCTOR_FAIL)
		return "others wait as long when this host falls silent";
	return super->compat & RF_COMPAT_HELD ? "this node does not campaign"
					      : "others take over all the same";
}

/* Without end no grace is long enough, and a write of last week can still land. */
static void flight(const struct rf_config_volume *v, const char *device,
		   const struct rf_super *super)
{
	uint32_t grace_ms = super->timing.grace_ms;
	struct rf_flight f;
	char time[32];
	int rc = rf_flight_of(device, &f);

	if (rc) {
		doctor_say(DOCTOR_SKIP, "grace", v->name, NULL,
			   "how long a write may be held below %s: %s", device,
			   rf_error_text(-rc));
		return;
	}
	rf_flight_time(f.ms, time, sizeof(time));
	if (f.ms > grace_ms) {
		enum verdict verdict = f.ms == RF_FLIGHT_EVER ? DOCTOR_FAIL : DOCTOR_WARN;

		doctor_say(
			verdict, "grace", v->name,
			"shorter limits as below, a grace as long (`ringfence format "
			"--grace`), or fence = reservation, gate",
			"the kernel may hold a write for %s below %s, the grace is %u ms: %s",
			time, device, grace_ms, what_follows(super, verdict));
		causes(&f, grace_ms, verdict);
	} else if (f.untold[0]) {
		doctor_say(DOCTOR_SKIP, "grace", v->name, NULL,
			   "no setting of this kernel bounds how long %s holds a write",
			   f.untold);
	} else {
		doctor_say(DOCTOR_PASS, "grace", v->name, NULL,
			   "a write is held for at most %s below %s, the grace is %u ms", time,
			   device, grace_ms);
	}
}

/* What comes late is refused at the storage, if that has a fence, too. */
static bool gate_alone(const struct rf_config_volume *v)
{
	return rf_config_fence(v, RF_FENCE_AT_GATE) && !rf_config_fence(v, RF_FENCE_AT_STORAGE);
}

void doctor_fences(struct doctor *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++) {
		const struct rf_config_volume *v = &d->config.volume[i];
		struct rf_volume_desc desc;
		uint32_t number;

		if (!d->area[v->area].good)
			continue;
		if (disk_set_volume(&d->area[v->area].set, v->name, &desc, &number))
			compare(&d->area[v->area].set, v->name, number);
		for (uint32_t k = 0; gate_alone(v) && k < v->devices; k++) {
			const char *device = rf_config_device(&d->config, v, k);

			worker_doing(device, "looking how long it may hold a write");
			flight(v, device, &d->area[v->area].set.super);
		}
	}
}
