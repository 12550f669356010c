/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence tune`, which measures disk and network latency and proposes timings
 * with their constraints and failover times. The command does not write to any device.
 */
#include <limits.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>

#include "tools/cli/lib/format/format.h"
#include "measure.h"
#include "tools/cli/output.h"
#include "recommend.h"
#include "tools/cli/lib/status/status_json.h"
#include "tools/cli/timing_text.h"
#include "tools/common/tool.h"
#include "tools/cli/lib/disk/each_area.h"
#include "tools/cli/lib/format/site.h"
#include "tools/cli/names.h"

static uint32_t duration_ms = 10000, grace_ms;
static bool grace_given;

static const struct opt opts[] = {
	{"for", "TIME", "Measure for this duration; default 10s", OPT_SEC, &duration_ms, NULL},
	{"grace", "TIME",
	 "Use this grace period in the proposed timings; it is the longest time that a write "
	 "can "
	 "stay in flight in the drivers and the transport",
	 OPT_MS, &grace_ms, &grace_given},
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

struct tuning {
	struct rf_timing current, proposed;
	/*
	 * Text for the user that names the source of the cluster's current timings: the local
	 * daemon, a quorum disk, or the built-in defaults.
	 */
	char current_source[PATH_MAX + 64];
	const char *source_word; /* The same source as a stable word for JSON. */
	bool is_unformatted;     /* True if no measured device has a quorum area. */
	uint32_t r_us, rtt_us;
	bool rtt_measured, fits, current_fits;
	bool is_san; /* If this is false, `derived` is zero. */
	struct timing_site site;
	struct derived_timing derived;
};

static void take_area_timing(struct tuning *p, const struct status_area *a, uint32_t index)
{
	p->current = timing_from_area_row(a);
	p->is_san = site_inspect_area(&p->site, a->cluster, index);
	snprintf(p->current_source, sizeof(p->current_source),
		 "The local daemon reported the timings of cluster '%s'.", a->cluster);
	p->source_word = "daemon";
}

static int query_current_timing(struct tuning *p)
{
	struct control_status s;
	int rc = control_get_status(&s);

	for (unsigned i = 0; i < s.areas && !p->source_word; i++)
		if (disk_is_area_selected(&s, i))
			take_area_timing(p, &s.area[i], i);
	control_status_free(&s);
	return rc;
}

static int read_current_timing(struct tuning *p, const struct disk *disk, unsigned disks)
{
	for (unsigned i = 0; i < disks && !p->current_source[0]; i++) {
		if (disk[i].found != FOUND_GOOD && disk[i].found != FOUND_COPY)
			continue;
		p->current = disk[i].super.timing;
		snprintf(p->current_source, sizeof(p->current_source),
			 "The timings were read from %s.", disk[i].path);
		p->source_word = "disk";
	}
	if (!disks)
		return query_current_timing(p);
	p->is_san = site_inspect_disks(&p->site, disk, disks);
	if (!p->current_source[0]) {
		p->is_unformatted = true;
		rf_timing_profile("san", &p->current);
		snprintf(p->current_source, sizeof(p->current_source),
			 "These are the defaults of the timing profile san, because the device "
			 "has no quorum area.");
		p->source_word = "profile";
	}
	return 0;
}

static void add_timing_object(struct json_object *doc, const char *key, const struct tuning *p,
			      const struct rf_timing *t)
{
	struct json_object *o = out_object(doc, key);

	out_timing(o, t);
	out_failover_times(o, t, p->r_us, p->rtt_us);
}

static void add_sample_statistics(struct json_object *doc, const char *key, struct samples *s)
{
	struct json_object *o = out_object(doc, key);

	out_int(o, "count", s->count);
	out_int_if(o, "median_us", s->count, samples_quantile(s, 500));
	out_int_if(o, "p99_us", s->count, samples_quantile(s, 990));
	out_int_if(o, "worst_us", s->count, s->worst_us);
}

/*
 * Adds to the JSON output an estimate of false failovers for each timing profile. A false
 * failover is one that the measured delays would have caused on healthy nodes. The JSON key
 * "needless" holds the total, which is an upper limit.
 */
static void add_profile_estimates(struct json_object *doc, const struct tuning *p,
				  const struct measurement *m)
{
	struct json_object *a = out_array(doc, "profiles"), *o;
	enum rf_profile recommended =
		recommend_profile(&m->stalls, MAX(p->r_us, p->derived.stall_ms * 1000));

	for (int i = 0; i < RF_PROFILES; i++) {
		struct false_failovers n =
			estimate_false_failovers(&rf_timing_profiles[i].timing, &m->stalls);

		o = out_row(a);
		out_text(o, "profile", rf_timing_profiles[i].name);
		out_int(o, "needless", (int64_t)(n.host + n.disk + n.network));
		out_int(o, "host", (int64_t)n.host);
		out_int(o, "disk", (int64_t)n.disk);
		out_int_if(o, "network", m->stalls.has_peers, (int64_t)n.network);
	}
	out_text(doc, "carried",
		 recommended == RF_PROFILES ? NULL : rf_timing_profiles[recommended].name);
	out_bool(doc, "felt_by_daemon", m->from_daemon);
}

static struct json_object *build_tuning_json(const struct tuning *p, struct measurement *m)
{
	struct json_object *doc = out_doc();

	out_int(doc, "measured_ms", duration_ms);
	add_sample_statistics(doc, "reads", &m->reads);
	add_sample_statistics(doc, "daemon_disk", &m->disk);
	add_sample_statistics(doc, "network", &m->rtt);
	out_int(doc, "r_us", p->r_us);
	out_int(doc, "rtt_us", p->rtt_us);
	out_bool(doc, "rtt_measured", p->rtt_measured);
	out_text(doc, "now_source", p->source_word);
	out_bool(doc, "now_fits", p->current_fits);
	out_int_if(doc, "path_failover_ms", p->derived.path_failover_ms,
		   p->derived.path_failover_ms);
	out_bool(doc, "fits", p->fits);
	add_timing_object(doc, "now", p, &p->current);
	add_timing_object(doc, "proposed", p, &p->proposed);
	out_timing_rules(doc, &p->proposed, p->r_us);
	add_profile_estimates(doc, p, m);
	return doc;
}

static void print_sample_statistics(const char *name, struct samples *s)
{
	if (s->count)
		printf("%-28s %6u   median %.3f   p99 %.3f   worst %.3f ms\n", name, s->count,
		       (double)samples_quantile(s, 500) / 1000,
		       (double)samples_quantile(s, 990) / 1000, (double)s->worst_us / 1000);
	else
		printf("%-28s   none\n", name);
}

static long long get_nested_ms(struct json_object *doc, const char *part, const char *key)
{
	return json_row_number(json_object_object_get(doc, part), key);
}

/*
 * Formats the explanation that is printed next to a proposed timing value. This is the first
 * constraint that involves the value, or a fixed description if there is no such constraint.
 */
static void describe_timing_constraint(char text[TIMING_TEXT_BYTES], enum rf_timing_value v,
				       const struct tuning *p)
{
	for (int rule = RF_TIMING_LEASE; rule < RF_TIMING_RULES; rule++)
		if (rf_timing_rules[rule].left == v || rf_timing_rules[rule].right == v) {
			timing_format_rule(text, rule, &p->proposed, p->r_us);
			return;
		}
	snprintf(
		text, TIMING_TEXT_BYTES,
		"The grace period is not measured. It must cover the longest time that a write "
		"can be in flight.");
}

static void print_timing_comparison(struct json_object *doc, const struct tuning *p)
{
	char text[TIMING_TEXT_BYTES];

	printf("%-16s %12s %12s\n", "", "current", "proposed");
	for (int v = 0; v < RF_DRIFT; v++) {
		describe_timing_constraint(text, v, p);
		printf("%-16s %9u ms %9u ms   %s\n", timing_parameters[v].option,
		       rf_timing_get(&p->current, v), rf_timing_get(&p->proposed, v), text);
	}
	printf("worst failover after a crash\n%-16s %9lld ms %9lld ms\n%-16s %9lld ms %9lld "
	       "ms\n",
	       "  lease expiry", get_nested_ms(doc, "now", "failover_expiry_ms"),
	       get_nested_ms(doc, "proposed", "failover_expiry_ms"), "  storage fence",
	       get_nested_ms(doc, "now", "failover_target_ms"),
	       get_nested_ms(doc, "proposed", "failover_target_ms"));
}

static const struct out_col profile_cols[] = {
	{"PROFILE", "profile", 0, 0},    {"TOTAL", "needless", 0, true},
	{"HOST", "host", 0, true},       {"DISK", "disk", 0, true},
	{"NETWORK", "network", 0, true},
};

/*
 * Prints how many failovers each timing profile would have caused without a real fault. Also
 * prints which events the measurement did not cover, because a short measurement can miss rare
 * delays.
 */
static void print_profile_estimates(struct json_object *doc, const struct tuning *p,
				    const struct measurement *m)
{
	const char *recommended =
		json_object_get_string(json_object_object_get(doc, "carried"));

	printf("Maximum number of unnecessary failovers that the measured delays could "
	       "cause,\nfor each timing profile and source of delay:\n");
	out_table(json_object_object_get(doc, "profiles"), profile_cols,
		  OUT_COLUMN_COUNT(profile_cols));
	if (p->is_san)
		printf("On a SAN, use the proposed timings below instead of a profile.\n");
	else if (recommended)
		printf("Recommended profile: ringfence %s --profile %s ...\n",
		       p->is_unformatted ? "format" : "change", recommended);
	else
		printf("No profile tolerates the measured delays.\n");
	if (!m->from_daemon)
		printf("The daemon is not running on this host, so this command measured its "
		       "own scheduling delays.\nThe daemon runs at real-time priority and may "
		       "see shorter delays.\n");
	if (!m->stalls.has_peers)
		printf("No peer heartbeats were received, so the network was not measured. The "
		       "'flash' timing\nprofile is never recommended without a network "
		       "measurement.\n");
	printf("The estimate covers only events during the measurement. To include bond or "
	       "spanning tree\n"
	       "reconvergence, path failover, VM migration or backups, measure on every host "
	       "while they\n"
	       "occur (for example, with --for 1h).\n\n");
}

static void print_tuning_text(const struct tuning *p, struct measurement *m)
{
	struct json_object *doc = build_tuning_json(p, m);

	printf("Measured for %.1f s\n", (double)duration_ms / 1000);
	print_sample_statistics("device reads", &m->reads);
	print_sample_statistics("daemon disk operations", &m->disk);
	print_sample_statistics("network round trips", &m->rtt);
	printf("The proposed timings assume these round-trip times:\n  disk %.3f ms (up to %u "
	       "times "
	       "the worst measured), network %.3f ms (%s)\n\n",
	       (double)p->r_us / 1000, RECOMMEND_HEADROOM, (double)p->rtt_us / 1000,
	       p->rtt_measured ? "the worst measured" : "assumed: nothing was measured");
	print_profile_estimates(doc, p, m);
	if (p->is_san) {
		puts("The proposal is based on these defaults, and is longer where the "
		     "measurement requires it:");
		for (unsigned i = 0; i < TIMING_REASONS; i++)
			printf("  %s\n", p->derived.reason[i]);
		putchar('\n');
	}
	printf("Current timings: %s\n", p->current_source);
	print_timing_comparison(doc, p);
	printf("\nSet the timings with:\n  ringfence %s",
	       p->is_unformatted ? "format" : "change");
	for (int v = 0; v < RF_DRIFT; v++)
		printf(" --%s %ums", timing_parameters[v].option,
		       rf_timing_get(&p->proposed, v));
	if (disk_volume)
		printf(" --volume %s\n", disk_volume);
	else
		printf(" ...\n");
	json_object_put(doc);
}

static void propose_san_timing(struct tuning *p, const struct measurement *m, uint32_t worst_us)
{
	timing_derive(&p->site, &p->derived);
	/* A path failover does not take longer under load, so it needs no headroom. */
	p->r_us = MAX(worst_us, MIN(p->r_us, p->derived.stall_ms * 1000));
	p->fits = recommend_san_timing(&p->proposed, &p->derived.timing, &p->current,
				       &m->stalls, p->r_us);
}

static int recommend_and_report(struct tuning *p, struct measurement *m)
{
	uint32_t worst =
		m->reads.worst_us > m->disk.worst_us ? m->reads.worst_us : m->disk.worst_us;

	if (!worst)
		return fail(RF_EXIT_CANNOT_TELL,
			    "No disk latency was measured, because the daemon has not joined a "
			    "cluster. Specify a device to measure.");
	if (grace_given)
		p->current.grace_ms = grace_ms;
	p->r_us = recommend_disk_rtt_us(worst);
	p->rtt_measured = m->rtt.count != 0;
	p->rtt_us = p->rtt_measured ? m->rtt.worst_us : RTT_ASSUMED_US;
	if (p->is_san)
		propose_san_timing(p, m, worst);
	else
		p->fits = recommend_timing(&p->proposed, &p->current, p->r_us, p->rtt_us);
	p->current_fits = rf_timing_check(&p->current, p->r_us) == RF_TIMING_OK;
	if (tool.json)
		out_print(build_tuning_json(p, m));
	else
		print_tuning_text(p, m);
	if (!p->fits)
		return fail(RF_EXIT_NO, "The disk is too slow for any valid timings. Use a "
					"faster device for the quorum area.");
	if (!p->current_fits)
		note("The current timings are too short for the measured latency. A healthy "
		     "leader may lose its leadership. Apply the proposed timings with "
		     "`ringfence change`.");
	return 0;
}

static int tune_area(int argc, char **argv)
{
	struct disk disk[RF_DISKS_MAX];
	struct tuning p = {.r_us = 0};
	struct measurement m = {.from_daemon = false};
	unsigned opened = 0;
	int rc = disk_use_default_or_daemon(&argc, &argv);

	while (!rc && opened < (unsigned)argc) {
		rc = disk_open(&disk[opened], argv[opened], O_RDONLY);
		if (!rc)
			rc = disk_locate(&disk[opened++], RF_LOCATE_QUICK);
	}
	if (!rc)
		rc = read_current_timing(&p, disk, opened);
	if (!rc)
		rc = measure_latencies(&m, disk, opened, duration_ms);
	if (!rc)
		rc = recommend_and_report(&p, &m);
	if (!rc)
		warn_about_inflight_time(disk, opened, p.proposed.grace_ms);
	measure_free(&m);
	while (opened)
		disk_close(&disk[--opened]);
	return rc;
}

static int run_tune(int argc, char **argv)
{
	return each_area_run(tune_area, argc, argv, EACH_AREA_AT_ONCE);
}

const struct command_handler cmd_tune = {.opts = opts, .run = run_tune};
