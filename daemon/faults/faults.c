/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What is wrong with a volume, see faults.h. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "faults.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/node/daemon.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/timing.h"
#include "leaderless.h"

#define HICCUP_MS 2000u

/* ---- of this node in an area ---- */

uint32_t rf_tell_within_ms(const struct member *p)
{
	uint32_t ms = p->area.super.timing.suspect_ms;

	return ms > HICCUP_MS ? ms : HICCUP_MS;
}

static bool fence_fails(const struct managed *m)
{
	return m->unfit_text[0] || m->fence_silent;
}

static bool fruitless(const struct member *p)
{
	struct rf_core_wait w;

	for (uint32_t v = 0; v < p->area.super.volumes; v++) {
		rf_core_wait(rf_node_core(p->node), v, &w);
		if (w.why == RF_WAIT_HOOK_FAILS || w.why == RF_WAIT_GATE_FAILS)
			return true;
	}
	return false;
}

/* Return the health bits that describe the fences of all volumes in this area. */
static uint32_t get_fence_health(const struct member *p)
{
	const struct daemon *d = p->daemon;
	uint32_t health = 0;

	for (const struct managed *m = d->managed; m < d->managed + d->config.volumes; m++) {
		if (m->member == p && fence_fails(m))
			health |= RF_CTL_HEALTH_FENCE;
		if (m->member == p && rf_unsafe_text(m))
			health |= RF_CTL_HEALTH_UNSAFE;
	}
	return health;
}

/* Without a look at each volume. */
static uint32_t health_of(const struct member *p)
{
	struct rf_core_self self;
	uint32_t health;

	rf_core_self(rf_node_core(p->node), &self);
	health = self.health & ~(RF_HEALTH_FENCE | RF_HEALTH_UNSAFE); /* these are a beat old */
	if (p->misfit)
		health |= RF_CTL_HEALTH_MISFIT;
	if (p->pulse_said)
		health |= RF_CTL_HEALTH_STILL;
	if (p->unheard[0])
		health |= RF_CTL_HEALTH_UNHEARD;
	if (p->other_key_until_ns > rf_boot_ns())
		health |= RF_CTL_HEALTH_KEY;
	if (p->single_path.text[0])
		health |= RF_CTL_HEALTH_SINGLE_PATH;
	if (p->daemon->helper_died)
		health |= RF_CTL_HEALTH_HELPER;
	return health;
}

uint32_t rf_health_of(const struct member *p)
{
	uint32_t health = health_of(p);

	if (fruitless(p))
		health |= RF_CTL_HEALTH_FRUITLESS;
	return health | get_fence_health(p);
}

/* ---- nobody leads ---- */

void rf_why_leaderless(struct rf_core_wait *w, const struct daemon *d, uint32_t volume)
{
	const struct managed *m = &d->managed[volume];

	rf_core_wait(rf_node_core(m->member->node), m->number, w);
	if (w->why == RF_WAIT_ABSTAINS && (m->unfit || rf_unsafe_is_refused(m)))
		w->why = RF_WAIT_FENCE;
}

static void kept_by_group(char *text, size_t bytes, const struct daemon *d,
			  const struct managed *m)
{
	const struct rf_config_volume *by = &d->config.volume[m->group.kept_by - d->managed];

	snprintf(text, bytes, "it is led together with %s (group %s), which this node %s",
		 by->name, by->group,
		 m == m->group.first ? "cannot take now" : "does not lead");
}

void rf_leaderless_text(char *text, size_t bytes, const struct daemon *d, uint32_t volume,
			bool lasting)
{
	const struct managed *m = &d->managed[volume];
	const struct rf_waiting_about about = {
		.volume = m->number,
		.driver = m->driver[0] ? m->driver : d->config.volume[volume].fence,
		.unfit = m->unfit ? m->unfit_text : NULL,
		.priority = d->config.volume[volume].priority,
		.now_ns = rf_loop_clock_ns(),
		.unix_ns = rf_unix_ns(),
		.lasting = lasting,
	};
	struct rf_core_wait w;

	rf_core_wait(rf_node_core(m->member->node), m->number, &w);
	if (w.why == RF_WAIT_ABSTAINS && m->device_missing[0]) {
		snprintf(text, bytes, "waiting for storage: %.170s", m->device_missing);
		return;
	}
	if (w.why == RF_WAIT_ABSTAINS && !m->unfit && rf_unsafe_is_refused(m)) {
		snprintf(text, bytes, "the fence is unsafe: %.178s", rf_unsafe_text(m));
		return;
	}
	if (w.why == RF_WAIT_ABSTAINS && m->group.kept_by && !m->unfit && !m->abstains) {
		kept_by_group(text, bytes, d, m);
		return;
	}
	rf_waiting_text(text, bytes, rf_node_core(m->member->node), &about);
}

/* ---- a volume ---- */

static const struct {
	uint32_t health; /* any of these */
	const char *cause, *text;
} kinds[RF_TROUBLES] = {
	[RF_TROUBLE_LEADERLESS] = {0, "none", NULL}, /* the reason */
	[RF_TROUBLE_FENCE] = {0, "fence", NULL},
	[RF_TROUBLE_DISK] = {RF_HEALTH_WRITE_FAILING | RF_HEALTH_READ_FAILING |
				     RF_CTL_HEALTH_STILL,
			     "quorum-disk", NULL},
	[RF_TROUBLE_WENT_BACK] = {RF_HEALTH_WENT_BACK, "disk-put-back",
				  "the quorum disks show older records than were written: see "
				  "DISKS THAT WERE PUT BACK in ringfence-protocol(7)"},
	[RF_TROUBLE_STOPPED] = {RF_HEALTH_STOPPED, "stopped",
				"this node obeyed a stop order: find out why, then restart "
				"ringfenced here"},
	[RF_TROUBLE_UNSAFE] = {0, "unsafe-fence", NULL},
	[RF_TROUBLE_UNDRAINED] = {RF_HEALTH_UNDRAINED, "undrained",
				  "writes hang below a gate that was told to shut: look at "
				  "the device and its paths; others wait for the lease"},
	[RF_TROUBLE_SERVICE] = {0, "service-fails",
				"[health] leader-command fails on this leader: run it by hand"},
	[RF_TROUBLE_BARRED] = {RF_HEALTH_BARRED, "barred",
			       "the health command of this node fails, so it does not "
			       "campaign: run it by hand"},
	[RF_TROUBLE_DAMAGED] = {RF_HEALTH_DAMAGED, "damaged-record",
				"a record on the quorum disks cannot be read: `ringfence "
				"status` names it, and what mends it"},
	[RF_TROUBLE_SILENT] = {0, "node-silent", NULL},
	[RF_TROUBLE_SINGLE_PATH] = {RF_CTL_HEALTH_SINGLE_PATH, "single-path", NULL},
	[RF_TROUBLE_UNHEARD] = {RF_CTL_HEALTH_UNHEARD, "no-multicast", NULL},
	[RF_TROUBLE_KEY] = {RF_CTL_HEALTH_KEY, "other-key",
			    "datagrams of a node are refused, for it has another key: "
			    "`ringfence status` names it, and the file to copy"},
	[RF_TROUBLE_MISFIT] = {RF_CTL_HEALTH_MISFIT, "timing-misfit",
			       "the quorum disks are slower than the timings allow: "
			       "`ringfence tune`"},
	[RF_TROUBLE_HELPER] = {RF_CTL_HEALTH_HELPER, "helper-died",
			       "a process that helps ringfenced died: the log names what is "
			       "not done any more; restart ringfenced when it suits"},
	[RF_TROUBLE_MAINTENANCE] = {RF_HEALTH_MAINTENANCE, "maintenance", NULL},
};

const char *rf_trouble_word(enum rf_trouble trouble)
{
	return kinds[trouble].cause;
}

/* Why nobody leads is said once: by the trouble that is the reason, if one is. */
static bool explained(enum rf_wait_why why, uint32_t troubles)
{
	static const uint8_t by[RF_WAIT_COUNT] = {
		[RF_WAIT_STOPPED] = RF_TROUBLE_STOPPED,
		[RF_WAIT_BARRED] = RF_TROUBLE_BARRED,
		[RF_WAIT_WENT_BACK] = RF_TROUBLE_WENT_BACK,
		[RF_WAIT_DAMAGED] = RF_TROUBLE_DAMAGED,
		[RF_WAIT_DISK] = RF_TROUBLE_DISK,
		[RF_WAIT_DRAIN] = RF_TROUBLE_UNDRAINED,
		[RF_WAIT_FENCE] = RF_TROUBLE_FENCE,
		[RF_WAIT_GATE_FAILS] = RF_TROUBLE_FENCE,
	};

	if (why == RF_WAIT_FENCE && troubles >> RF_TROUBLE_UNSAFE & 1)
		return true;
	return troubles >> by[why] & 1; /* RF_TROUBLE_LEADERLESS, 0, is not there yet */
}

/* The next node behind this one that lived and gives no sign; 0 = none. */
static uint32_t lost(const struct member *p, uint32_t node)
{
	struct rf_core_peer peer;

	while (++node <= p->area.super.id.nodes) {
		rf_core_peer(rf_node_core(p->node), node, &peer);
		if (node != p->daemon->config.node && peer.lost)
			return node;
	}
	return 0;
}

uint32_t rf_area_troubles(const struct member *p)
{
	uint32_t health = health_of(p), troubles = 0;
	struct rf_core_self self;

	rf_core_self(rf_node_core(p->node), &self);
	for (uint32_t t = 0; t < RF_TROUBLES; t++)
		if (health & kinds[t].health)
			troubles |= 1u << t;
	if (self.disks_bad)
		troubles |= 1u << RF_TROUBLE_DISK;
	if (lost(p, 0))
		troubles |= 1u << RF_TROUBLE_SILENT;
	return troubles;
}

uint32_t rf_volume_troubles(const struct managed *m, uint32_t of_area)
{
	uint32_t troubles = of_area;

	if (!m->member->joined || m->member->halted)
		return 0;
	if (fence_fails(m))
		troubles |= 1u << RF_TROUBLE_FENCE;
	if (rf_unsafe_text(m))
		troubles |= 1u << RF_TROUBLE_UNSAFE;
	if (m->service_fails)
		troubles |= 1u << RF_TROUBLE_SERVICE;
	if (m->leaderless != RF_WAIT_NOTHING && !explained(m->leaderless, troubles))
		troubles |= 1u << RF_TROUBLE_LEADERLESS;
	return troubles;
}

uint32_t rf_troubles(const struct daemon *d, uint32_t volume)
{
	const struct managed *m = &d->managed[volume];

	return rf_volume_troubles(m, rf_area_troubles(m->member));
}

/* Of a longer one the end. */
static void device(struct rf_account *a, const char *path)
{
	size_t n = strlen(path), most = sizeof(a->device) - 1;

	snprintf(a->device, sizeof(a->device), "%.*s", (int)most,
		 n > most ? path + n - most : path);
}

static void of_fence(struct rf_account *a, const struct daemon *d, uint32_t volume)
{
	const struct rf_config_volume *v = &d->config.volume[volume];
	const struct managed *m = &d->managed[volume];

	device(a, v->device);
	for (uint32_t i = 0; i < v->settings; i++)
		if (!strcmp(v->setting[i].key, "uri"))
			device(a, v->setting[i].value);
	if (m->unfit_text[0])
		snprintf(a->text, sizeof(a->text), "%s; %s", m->unfit_text, m->unfit_then);
	else
		snprintf(a->text, sizeof(a->text),
			 "no answer from %s, or its fencer does not answer; writes may hang: "
			 "look at %s, and if that works, restart ringfenced",
			 a->device,
			 rf_fencer_has(m->can, RF_CAP_USES_SERVER)
				 ? "ringfence-target.service there"
				 : "the device");
}

static void describe_unsafe(struct rf_account *a, const struct daemon *d, uint32_t volume)
{
	const struct managed *m = &d->managed[volume];
	const char *text = rf_unsafe_text(m);
	size_t length = strlen(text);

	device(a, d->config.volume[volume].device);
	if (text == m->unsafe[RF_UNSAFE_MISMATCH]) { /* it states its own consequence */
		snprintf(a->text, sizeof(a->text), "%s", text);
		return;
	}
	snprintf(a->text, sizeof(a->text), "%.*s. %s",
		 (int)(length - (text[length - 1] == '.')), text,
		 rf_unsafe_is_refused(m)
			 ? "Until then, this node does not campaign"
			 : "Until then, a stale write can reach the volume after a failover");
}

/* The first that fails; or, while only the heartbeat stands still, the first. */
static void of_disk(struct rf_account *a, const struct member *p)
{
	uint32_t health = health_of(p), disk = 0;
	struct rf_core_self self;
	const char *how = health & RF_HEALTH_WRITE_FAILING  ? "takes no writes"
			  : health & RF_HEALTH_READ_FAILING ? "cannot be read"
							    : "does not answer";

	rf_core_self(rf_node_core(p->node), &self);
	while (self.disks_bad && !(self.disks_bad >> disk & 1))
		disk++;
	if (!self.disks_bad)
		a->cause = health & RF_CTL_HEALTH_STILL ? "heartbeat" : "disk-errors";
	if (p->area.path[disk] != UINT32_MAX)
		device(a, p->area.disks.disk[p->area.path[disk]]);
	snprintf(
		a->text, sizeof(a->text),
		"quorum disk %s %s%s. Look at the device and its path, then `ringfence verify`",
		a->device, how,
		self.disks_good > self.disks / 2 && self.disks_bad
			? "; enough others are good"
			: "; this node leads no longer than its lease");
}

static void of_silent(struct rf_account *a, const struct member *p)
{
	uint32_t node = lost(p, 0);
	struct rf_core_peer peer;

	rf_core_peer(rf_node_core(p->node), node, &peer);
	device(a, peer.host);
	snprintf(a->text, sizeof(a->text),
		 "node %u (%s)%s gives no sign, on the network or the quorum disks: look at "
		 "that "
		 "host, then at `systemctl status ringfenced` there",
		 node, peer.host, lost(p, node) ? ", and not it alone," : "");
}

static void of_maintenance(struct rf_account *a, const struct member *p)
{
	struct rf_core_self self;
	char until[32] = "its time is over";
	struct tm tm;
	time_t end;

	rf_core_self(rf_node_core(p->node), &self);
	end = (time_t)((self.maintenance->unix_ns / RF_MS_NS + self.maintenance->ms) / 1000);
	if (localtime_r(&end, &tm))
		strftime(until, sizeof(until), "%F %T", &tm);
	snprintf(a->text, sizeof(a->text),
		 "no failover until %s, or until `ringfence maintenance off`: %s", until,
		 self.maintenance->reason);
	for (char *quote = a->text; (quote = strchr(quote, '"'));)
		*quote = '\''; /* it would end msg="..." in the log */
}

static void describe_single_path(struct rf_account *a, const struct member *p)
{
	device(a, p->single_path.device);
	snprintf(a->text, sizeof(a->text), "%s", p->single_path.text);
}

void rf_account(struct rf_account *a, const struct daemon *d, uint32_t volume,
		enum rf_trouble trouble)
{
	const struct managed *m = &d->managed[volume];

	memset(a, 0, sizeof(*a));
	a->cause = kinds[trouble].cause;
	if (trouble == RF_TROUBLE_FENCE) {
		of_fence(a, d, volume);
	} else if (trouble == RF_TROUBLE_UNSAFE) {
		describe_unsafe(a, d, volume);
	} else if (trouble == RF_TROUBLE_DISK) {
		of_disk(a, m->member);
	} else if (trouble == RF_TROUBLE_MAINTENANCE) {
		of_maintenance(a, m->member);
	} else if (trouble == RF_TROUBLE_SINGLE_PATH) {
		describe_single_path(a, m->member);
	} else if (trouble == RF_TROUBLE_SILENT) {
		of_silent(a, m->member);
	} else if (m->stays &&
		   (trouble == RF_TROUBLE_SERVICE || trouble == RF_TROUBLE_BARRED)) {
		snprintf(a->text, sizeof(a->text), "%s. The volume stays here: %s",
			 kinds[trouble].text, m->stays);
	} else if (trouble == RF_TROUBLE_LEADERLESS) {
		int n = snprintf(a->text, sizeof(a->text), "nobody leads: ");

		a->cause = rf_waiting_word(m->leaderless);
		rf_leaderless_text(a->text + n, sizeof(a->text) - (size_t)n, d, volume, false);
		if (!a->text[n])
			snprintf(a->text + n, sizeof(a->text) - (size_t)n,
				 "this node tries again");
	} else {
		device(a,
		       trouble == RF_TROUBLE_UNDRAINED ? d->config.volume[volume].device : "");
		snprintf(a->text, sizeof(a->text), "%s",
			 trouble == RF_TROUBLE_UNHEARD ? m->member->unheard
						       : kinds[trouble].text);
	}
}
