/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ringfence tune: measures devices and network, then proposes timings with the
 * inequality that each meets and the failover they give. Writes nothing.
 */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "tools/cli/format/format.h"
#include "measure.h"
#include "tools/cli/output.h"
#include "recommend.h"
#include "tools/cli/status/status_json.h"
#include "tools/cli/timing_text.h"
#include "tools/common/tool.h"
#include "tools/cli/names.h"

static uint32_t for_ms = 10000, grace_ms;
static bool grace_given;

static const struct opt opts[] = {
	{"for", "TIME", "measure for so long; default 10s", OPT_SEC, &for_ms, NULL},
	{"grace", "TIME", "propose with this grace; it cannot be measured", OPT_MS, &grace_ms,
	 &grace_given},
	{0},
};

struct tuning {
	struct rf_timing now, to;
	char now_from[160]; /* where `now` is from */
	uint32_t r_us, rtt_us;
	bool rtt_measured, fits, now_fits;
};

/* ---- the timings in force ---- */

static void now_from_area(void *arg, const union rf_ctl_packet *row)
{
	struct tuning *p = arg;
	const struct rf_ctl_area *a = &row->area;

	if (row->h.kind != RF_CTL_ROW_AREA || p->now_from[0])
		return;
	p->now = json_timing(a);
	snprintf(p->now_from, sizeof(p->now_from), "the area of cluster '%s' (daemon)",
		 a->cluster);
}

static int now_of(struct tuning *p, const struct disk *disk, unsigned disks)
{
	struct rf_ctl_request request = {.verb = RF_CTL_STATUS};

	for (unsigned i = 0; i < disks && !p->now_from[0]; i++) {
		if (disk[i].found != FOUND_GOOD && disk[i].found != FOUND_COPY)
			continue;
		p->now = disk[i].super.timing;
		snprintf(p->now_from, sizeof(p->now_from), "the area on %.120s", disk[i].path);
	}
	if (!disks)
		return control_ask(&request, now_from_area, p);
	if (!p->now_from[0]) {
		rf_timing_profile("san", &p->now);
		snprintf(p->now_from, sizeof(p->now_from), "profile san: no area there yet");
	}
	return 0;
}

/* ---- saying it ---- */

static void add_timing(struct json_object *doc, const char *key, const struct tuning *p,
		       const struct rf_timing *t)
{
	struct json_object *o = out_object(doc, key);

	words_add_timing(o, t);
	words_add_failover(o, t, p->r_us, p->rtt_us);
}

static void add_samples(struct json_object *doc, const char *key, struct samples *s)
{
	struct json_object *o = out_object(doc, key);

	out_int(o, "count", s->count);
	out_int(o, "median_us", samples_quantile(s, 500));
	out_int(o, "p99_us", samples_quantile(s, 990));
	out_int(o, "worst_us", s->worst_us);
}

/* needless: leaders that would have changed for nothing while this was measured, at most. */
static void add_profiles(struct json_object *doc, const struct tuning *p,
			 const struct measured *m)
{
	struct json_object *a = out_array(doc, "profiles"), *o;
	enum rf_profile carried = needless_carried(&m->quiet, p->r_us);

	for (int i = 0; i < RF_PROFILES; i++) {
		struct needless n = needless_with(&rf_timing_profiles[i].timing, &m->quiet);

		o = out_row(a);
		out_text(o, "profile", rf_timing_profiles[i].name);
		out_int(o, "needless", (int64_t)(n.host + n.disk + n.network));
		out_int(o, "host", (int64_t)n.host);
		out_int(o, "disk", (int64_t)n.disk);
		out_int_if(o, "network", m->quiet.peers, (int64_t)n.network);
	}
	out_text(doc, "carried",
		 carried == RF_PROFILES ? NULL : rf_timing_profiles[carried].name);
	out_bool(doc, "felt_by_daemon", m->felt);
}

static struct json_object *doc_of(const struct tuning *p, struct measured *m)
{
	struct json_object *doc = out_doc();

	out_int(doc, "measured_ms", for_ms);
	add_samples(doc, "reads", &m->reads);
	add_samples(doc, "daemon_disk", &m->disk);
	add_samples(doc, "network", &m->rtt);
	out_int(doc, "r_us", p->r_us);
	out_int(doc, "rtt_us", p->rtt_us);
	out_bool(doc, "rtt_measured", p->rtt_measured);
	out_text(doc, "now_source", p->now_from);
	out_bool(doc, "now_fits", p->now_fits);
	out_bool(doc, "fits", p->fits);
	add_timing(doc, "now", p, &p->now);
	add_timing(doc, "proposed", p, &p->to);
	words_add_inequalities(doc, &p->to, p->r_us);
	add_profiles(doc, p, m);
	return doc;
}

static void show_samples(const char *name, struct samples *s)
{
	if (s->count)
		printf("%-28s %6u   median %.3f   p99 %.3f   worst %.3f ms\n", name, s->count,
		       (double)samples_quantile(s, 500) / 1000,
		       (double)samples_quantile(s, 990) / 1000, (double)s->worst_us / 1000);
	else
		printf("%-28s   none\n", name);
}

static long long ms_of(struct json_object *doc, const char *part, const char *key)
{
	struct json_object *o = json_object_object_get(doc, part);

	return (long long)json_object_get_int64(json_object_object_get(o, key));
}

/* What is said of a value: the first rule that it is part of. */
static void meets(char text[TIMING_TEXT_BYTES], enum rf_timing_value v, const struct tuning *p)
{
	for (int rule = RF_TIMING_LEASE; rule < RF_TIMING_RULES; rule++)
		if (rf_timing_rules[rule].left == v || rf_timing_rules[rule].right == v) {
			timing_rule_text(text, rule, &p->to, p->r_us);
			return;
		}
	snprintf(text, TIMING_TEXT_BYTES,
		 "not measured: longest that a write can be under way");
}

static void show_values(struct json_object *doc, const struct tuning *p)
{
	char text[TIMING_TEXT_BYTES];

	printf("%-16s %12s %12s\n", "", "now", "proposed");
	for (int v = 0; v < RF_DRIFT; v++) {
		meets(text, v, p);
		printf("%-16s %9u ms %9u ms   %s\n", timing_times[v].option,
		       rf_timing_get(&p->now, v), rf_timing_get(&p->to, v), text);
	}
	printf("worst failover after a crash\n%-16s %9lld ms %9lld ms\n%-16s %9lld ms %9lld "
	       "ms\n",
	       "  by expiry", ms_of(doc, "now", "failover_expiry_ms"),
	       ms_of(doc, "proposed", "failover_expiry_ms"), "  at the target",
	       ms_of(doc, "now", "failover_target_ms"),
	       ms_of(doc, "proposed", "failover_target_ms"));
}

static const struct out_col profile_cols[] = {
	{"PROFILE", "profile", 0, 0},    {"NEEDLESS", "needless", 0, true},
	{"HOST", "host", 0, true},       {"DISK", "disk", 0, true},
	{"NETWORK", "network", 0, true},
};

/* Whoever reads this decides for years by what was seen in minutes. */
static void show_profiles(struct json_object *doc, const struct measured *m)
{
	const char *carried = json_object_get_string(json_object_object_get(doc, "carried"));

	printf("Leaders that would have changed for nothing meanwhile, at most, and why\n");
	out_table(json_object_object_get(doc, "profiles"), profile_cols, OUT_N(profile_cols));
	if (carried)
		printf("By this the site carries: ringfence format --profile %s ...\n",
		       carried);
	else
		printf("By this the site carries none of them.\n");
	if (!m->felt)
		printf("No daemon runs here: the host may be quicker for one, which has "
		       "real-time priority.\n");
	if (!m->quiet.peers)
		printf("No peer was heard: nothing is known of the network, and flash is not "
		       "proposed.\n");
	printf("Not seen, unless it happened meanwhile: a bond or spanning tree that "
	       "reconverges, a path\nthat fails over, a virtual machine that migrates, the "
	       "backup at night. Let it happen while\nthis measures (--for 1h), on every "
	       "host.\n\n");
}

static void show_text(const struct tuning *p, struct measured *m)
{
	struct json_object *doc = doc_of(p, m);

	printf("Measured for %.1f s\n", (double)for_ms / 1000);
	show_samples("reads of the devices", &m->reads);
	show_samples("operations of the daemon", &m->disk);
	show_samples("network, to peers", &m->rtt);
	printf("Counted with: disk %.3f ms (%u times the worst), network %.3f ms (%s)\n\n",
	       (double)p->r_us / 1000, PROPOSAL_HEADROOM, (double)p->rtt_us / 1000,
	       p->rtt_measured ? "the worst" : "assumed: nothing was measured");
	show_profiles(doc, m);
	printf("Now: %s\n", p->now_from);
	show_values(doc, p);
	printf("\nTimings are written when an area is formatted:\n  ringfence format");
	for (int v = 0; v < RF_DRIFT; v++)
		printf(" --%s %ums", timing_times[v].option, rf_timing_get(&p->to, v));
	printf(" ...\n");
	json_object_put(doc);
}

/* ---- running ---- */

static int conclude(struct tuning *p, struct measured *m)
{
	uint32_t worst =
		m->reads.worst_us > m->disk.worst_us ? m->reads.worst_us : m->disk.worst_us;

	if (!worst)
		return fail(RF_EXIT_CANNOT_TELL,
			    "nothing was measured: the daemon has not joined; name a device");
	if (grace_given)
		p->now.grace_ms = grace_ms;
	p->r_us = proposal_r_us(worst);
	p->rtt_measured = m->rtt.count != 0;
	p->rtt_us = p->rtt_measured ? m->rtt.worst_us : RTT_ASSUMED_US;
	p->fits = proposal_make(&p->to, &p->now, p->r_us, p->rtt_us);
	p->now_fits = rf_timing_check(&p->now, p->r_us) == RF_TIMING_OK;
	if (tool.json)
		out_print(doc_of(p, m));
	else
		show_text(p, m);
	if (!p->fits)
		return fail(RF_EXIT_NO, "no timings fit a disk as slow as this");
	if (!p->now_fits)
		note("the timings in force do not fit what was measured: leadership may be "
		     "lost "
		     "without a fault");
	return 0;
}

static int run(int argc, char **argv)
{
	struct disk disk[RF_DISKS_MAX];
	struct tuning p = {.r_us = 0};
	struct measured m = {.daemon = false};
	unsigned opened = 0;
	int rc = 0;

	while (!rc && opened < (unsigned)argc) {
		rc = disk_open(&disk[opened], argv[opened], O_RDONLY);
		if (!rc)
			rc = disk_locate(&disk[opened++], false);
	}
	if (!rc)
		rc = now_of(&p, disk, opened);
	if (!rc)
		rc = measure(&m, disk, opened, for_ms);
	if (!rc)
		rc = conclude(&p, &m);
	if (!rc)
		flight_note(disk, opened, p.to.grace_ms);
	measure_free(&m);
	while (opened)
		disk_close(&disk[--opened]);
	return rc;
}

const struct handler cmd_tune = {.opts = opts, .run = run};
