/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence timing`, which shows the timings of a quorum area, checks their
 * constraints and computes the worst-case failover time. The timings come from a device or from
 * the daemon.
 */
#include <limits.h>
#include <stdio.h>
#include <string.h>

#include "tools/common/control_client.h"
#include "tools/cli/lib/disk/disk.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/status/status_json.h"
#include "tools/cli/timing_text.h"
#include "tools/common/tool.h"
#include "tools/cli/lib/disk/each_area.h"
#include "tools/cli/outages.h"
#include "tools/cli/lib/format/site.h"
#include "tools/cli/names.h"

#define MEASURE_READS 64u

static bool explain;
static uint32_t rtt_ms;
static bool rtt_given;

static const struct opt opts[] = {
	{"explain", NULL, "Also explain each timing and show each constraint", OPT_FLAG,
	 &explain, NULL},
	{"rtt", "TIME",
	 "Calculate with this network round-trip time; otherwise the measured time is used, or "
	 "1ms if there is none",
	 OPT_MS, &rtt_ms, &rtt_given},
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

/* The origin of a value: a stable word for JSON, and a description for the text output. */
struct origin {
	const char *word, *text;
};

struct timing_report {
	struct rf_timing timing;
	char cluster[RF_NAME_BYTES];
	/* The disk from which the timings were read, or NULL if the daemon reported them. */
	const char *device;
	uint32_t r_us, rtt_us;
	struct origin r_origin, rtt_origin;
	/*
	 * The duration of a past storage stall that does not count as latency; 0 if there was
	 * none.
	 */
	uint32_t stall_us;
	struct timing_site site;
};

static void print_timing_text(const struct timing_report *s, struct json_object *doc)
{
	char text[TIMING_TEXT_BYTES];

	if (s->device)
		printf("Cluster '%s', values from the superblock on %s\n\n", s->cluster,
		       s->device);
	else
		printf("Cluster '%s', values from the local daemon, which read the timings "
		       "from the quorum disks\n\n",
		       s->cluster);
	for (int v = 0; v < RF_DRIFT; v++) {
		const struct timing_parameter *time = &timing_parameters[v];

		snprintf(text, sizeof(text), "%s%s", time->symbol, time->name);
		printf("%-14s %8u ms%s%s\n", text, rf_timing_get(&s->timing, v),
		       explain ? "   " : "", explain ? time->meaning : "");
	}
	printf("%-14s %8.4g %%\n", "epsilon", (double)s->timing.epsilon_ppm / 10000);
	printf("%-14s %8.3f ms   %s\n", "disk latency R", (double)s->r_us / 1000,
	       s->r_origin.text);
	printf("%-14s %8.3f ms   %s\n\n", "network", (double)s->rtt_us / 1000,
	       s->rtt_origin.text);
	for (int rule = RF_TIMING_ZERO; explain && rule < RF_TIMING_RULES; rule++) {
		timing_format_rule(text, rule, &s->timing, s->r_us);
		printf("%-4s %s\n     %s\n",
		       rf_timing_rule_holds(rule, &s->timing, s->r_us) ? "ok" : "NOT", text,
		       rf_timing_rules[rule].reason);
	}
	printf("%sworst failover after a crash, by lease expiry:     %lld ms\n",
	       explain ? "\n" : "", (long long)json_row_number(doc, "failover_expiry_ms"));
	printf("worst failover after a crash, with storage fence:  %lld ms\n",
	       (long long)json_row_number(doc, "failover_target_ms"));
	puts("\nWith a fence at the storage (reservation or target):");
	outages_print(doc);
	if (s->stall_us)
		printf("\nThe quorum disk has stalled for %.1f s since the daemon started. R "
		       "does not include that stall.\n",
		       s->stall_us / 1e6);
}

static struct json_object *build_timing_json(const struct timing_report *s)
{
	struct json_object *doc = out_doc();
	struct derived_timing derived;

	out_text(doc, "cluster", s->cluster);
	out_text(doc, "source", s->device ? "disk" : "daemon");
	out_text(doc, "device", s->device);
	out_timing(doc, &s->timing);
	out_int(doc, "r_us", s->r_us);
	out_text(doc, "r_source", s->r_origin.word);
	out_int(doc, "rtt_ms", (s->rtt_us + 999) / 1000);
	out_int(doc, "rtt_us", s->rtt_us);
	out_text(doc, "rtt_source", s->rtt_origin.word);
	out_failover_times(doc, &s->timing, s->r_us, s->rtt_us);
	out_int_if(doc, "stall_us", s->stall_us, s->stall_us);
	timing_derive(&s->site, &derived);
	outages_add(doc, &(struct outage_inputs){.timing = &s->timing,
						 .disk_us = s->r_us,
						 .path_failover_ms = derived.path_failover_ms,
						 .controller_failover_ms =
							 derived.controller_failover_ms});
	out_timing_rules(doc, &s->timing, s->r_us);
	return doc;
}

/*
 * Selects the network round-trip time: the value of --rtt, otherwise the measured value,
 * otherwise an assumed default.
 */
static void select_network_rtt(struct timing_report *s, uint32_t measured_us)
{
	s->rtt_us = rtt_given ? rtt_ms * 1000 : measured_us ? measured_us : RTT_ASSUMED_US;
	if (rtt_given)
		s->rtt_origin = (struct origin){"option", "set with --rtt"};
	else if (measured_us)
		s->rtt_origin = (struct origin){"heartbeat",
						"highest current heartbeat round-trip time"};
	else
		s->rtt_origin = (struct origin){"assumed", "assumed: nothing was measured"};
}

static int print_timing_report(const struct timing_report *s)
{
	enum rf_timing_rule rule = rf_timing_check(&s->timing, s->r_us);
	struct json_object *doc = build_timing_json(s);
	char text[TIMING_TEXT_BYTES];

	if (tool.json) {
		out_print(doc);
	} else {
		print_timing_text(s, doc);
		json_object_put(doc);
	}
	if (rule == RF_TIMING_OK)
		return 0;
	timing_format_rule(text, rule, NULL, 0);
	return fail(RF_EXIT_NO,
		    "The timing constraint \"%s\" is not met. A healthy leader may lose its "
		    "leadership. Run `ringfence tune` to find suitable timings.",
		    text);
}

static int read_timing_from_disks(int argc, char **argv, struct timing_report *s)
{
	struct disk_set set;
	uint32_t us;
	unsigned i;
	int rc = disk_set_open_available(&set, argc, argv);

	if (rc)
		return rc;
	site_inspect_disks(&s->site, set.disk, set.count);
	s->timing = set.area.super.timing;
	memcpy(s->cluster, set.area.super.cluster_name, sizeof(s->cluster));
	s->device = set.disk[0].path;
	s->r_origin = (struct origin){
		"test-reads",
		"latency of the slowest test read from the quorum disks; writes may be slower"};
	for (i = 0; i < set.count && !rc; i++) {
		rc = disk_measure_latency(&set.disk[i], set.disk[i].base_bytes, MEASURE_READS,
					  &us);
		if (rc)
			rc = disk_fail_io(
				&set.disk[i], rc,
				"Failed to read the device while measuring its latency");
		else if (us > s->r_us)
			s->r_us = us;
	}
	disk_set_close(&set);
	return rc;
}

/*
 * Returns true if the daemon's slowest disk operation was an outage or a path failover, and not
 * the latency of a slow disk. An operation that outlasts the lease is always an outage.
 */
static bool was_storage_stall(const struct status_area *a)
{
	uint32_t ms = a->worst_us / 1000;

	return ms > a->lease_ms || (ms > a->suspect_ms && !(a->health & RF_CTL_HEALTH_MISFIT));
}

static void read_timing_from_area_row(const struct status_area *a, struct timing_report *s)
{
	memset(s, 0, sizeof(*s));
	s->timing = timing_from_area_row(a);
	memcpy(s->cluster, a->cluster, sizeof(s->cluster));
	s->r_origin = (struct origin){"daemon-worst",
				      "slowest disk operation that the daemon has measured"};
	s->r_us = a->worst_us;
	if (!was_storage_stall(a))
		return;
	s->r_us = a->write_us > a->read_us ? a->write_us : a->read_us;
	s->stall_us = s->r_us < a->worst_us ? a->worst_us : 0;
	s->r_origin = (struct origin){"daemon-latest", "latest disk operation of the daemon"};
}

static uint32_t worst_rtt_us(const struct control_status *status, uint32_t area)
{
	uint32_t worst = 0;

	for (unsigned i = 0; i < status->nodes; i++)
		if (status->node[i].area == area && status->node[i].rtt_us > worst)
			worst = status->node[i].rtt_us;
	return worst;
}

static int report_daemon_timings(void)
{
	struct control_status status;
	struct timing_report s;
	unsigned i;
	int rc = control_get_status(&status), one;

	for (i = 0; i < status.areas; i++) {
		if (!disk_is_area_selected(&status, i))
			continue;
		read_timing_from_area_row(&status.area[i], &s);
		site_inspect_area(&s.site, s.cluster, i);
		select_network_rtt(&s, worst_rtt_us(&status, i));
		one = print_timing_report(&s);
		rc = rc ? rc : one;
	}
	control_status_free(&status);
	return rc;
}

static int report_area_timing(int argc, char **argv)
{
	struct timing_report s = {.r_us = 0};
	int rc = disk_use_default_or_daemon(&argc, &argv);

	if (rc)
		return rc;
	if (!argc)
		return report_daemon_timings();
	select_network_rtt(&s, 0);
	rc = read_timing_from_disks(argc, argv, &s);
	return rc ? rc : print_timing_report(&s);
}

static int run_timing(int argc, char **argv)
{
	return each_area_run(report_area_timing, argc, argv, EACH_AREA_OWN_DOCUMENTS);
}

const struct command_handler cmd_timing = {.opts = opts, .run = run_timing};
