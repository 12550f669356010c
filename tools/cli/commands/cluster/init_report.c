/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Shows the plan of `ringfence init` as text or JSON. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/block.h"
#include "init_plan.h"
#include "tools/cli/names.h"
#include "tools/cli/outages.h"
#include "tools/cli/output.h"
#include "tools/cli/platform.h"
#include "tools/cli/timing_text.h"

#define TITLE_COLUMNS 13
#define TEXT_COLUMNS 66u
/* ringfence-reservation(7) has the settings that give these times. */
#define SHORT_PATH_FAILOVER_MS 4000u
#define SHORT_PING_MS 2000u

/* Prints one item of the plan, and wraps its text beside the title. */
__attribute__((format(printf, 2, 3))) static void print_plan_item(const char *title,
								  const char *format, ...)
{
	char text[1024];
	va_list ap;

	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	for (const char *line = text; *line; title = "") {
		const char *end = line + strlen(line);

		if (strlen(line) > TEXT_COLUMNS)
			end = memrchr(line, ' ', TEXT_COLUMNS + 1) ?: strchrnul(line, ' ');
		install_print("%-*s%.*s", TITLE_COLUMNS, title, (int)(end - line), line);
		line = end + strspn(end, " ");
	}
}

static void report_planned_hosts(const struct init_plan *p, struct json_object *plan)
{
	struct json_object *rows = out_array(plan, "hosts");

	for (uint32_t i = 0; i < p->members.count; i++) {
		const struct member *m = &p->members.member[i];
		struct json_object *row = out_row(rows);

		out_text(row, "name", m->name);
		out_text(row, "address", m->address);
		print_plan_item(i ? "" : "Hosts", "%s at %s%s", m->name, m->address,
				i ? "" : " (this host)");
	}
	out_bool(plan, "multicast", p->has_multicast);
	print_plan_item("Heartbeats", "UDP port %u, by unicast%s", p->port,
			p->has_multicast ? " and multicast" : "");
}

static void report_planned_lun(const char *title, const struct lun *lun,
			       struct json_object *row)
{
	char size[32], paths[32] = "";
	struct rf_transport transport;

	rf_transport_of(lun->disk.path, &transport);
	if (transport.links)
		snprintf(paths, sizeof(paths), ", %u path%s", transport.links,
			 transport.links == 1 ? "" : "s");
	out_text(row, "path", lun->shared_path);
	out_int(row, "size_bytes", (int64_t)lun->disk.size_bytes);
	out_int_if(row, "paths", transport.links, transport.links);
	print_plan_item(title, "%s (%s%s)", lun->disk.path,
			out_value(json_object_object_get(row, "size_bytes"), OUT_BYTES, size,
				  sizeof(size)),
			paths);
}

static void report_data_contents(const struct init_plan *p, struct json_object *row)
{
	const char *type = *p->contents ? p->contents : NULL;

	out_text(row, "contents", type);
	if (type)
		print_plan_item("", "The device contains %s, which is kept.%s", type,
				p->has_unchecked_host
					? " Make sure that no other host has mounted it, "
					  "because not all hosts could be asked."
					: " No host of the cluster has mounted it.");
	else if (p->facts.has_quorum_disk)
		print_plan_item("", "Nothing is written to this device.");
}

static void report_planned_storage(const struct init_plan *p, struct json_object *plan)
{
	struct json_object *data = out_object(plan, "data"),
			   *rows = out_array(plan, "quorum_disks");

	report_planned_lun("Data", &p->data, data);
	report_data_contents(p, data);
	for (unsigned i = 0; i < p->quorum_disks; i++)
		report_planned_lun(i ? "" : "Quorum disk", &p->quorum[i], out_row(rows));
	out_text(plan, "placement", p->facts.has_quorum_disk ? "whole" : "start");
	if (p->shared_area)
		print_plan_item("",
				"The volume is added to the existing quorum area, while the "
				"services keep running.");
	else
		print_plan_item("", "No data was found. The quorum area will use %s.",
				p->facts.has_quorum_disk ? "the whole device"
							 : "the start of the data device");
	out_text(plan, "quorum", quorum_rule_name(p->format.super.quorum));
	if (!p->is_pool && !p->shared_area)
		print_plan_item("Quorum rule", "The last running host can lead alone.");
	out_text(plan, "fence", p->fence->list);
	print_plan_item("Fence", "%s: %s", p->fence->list,
			p->is_pool && p->fence->has_reservation
				? "The array refuses the writes of an evicted host."
			: p->is_pool ? "NOT ENFORCED: An evicted host can still write. LVM "
				       "refuses this fence."
				     : p->fence->protection);
	if (p->fence->has_reservation && !p->facts.has_gate_module && !p->is_pool)
		print_plan_item(
			"", "There is no gate, because dm-flakey is not usable on this host.");
}

/* Reports what is known about the array. Returns how long the fence waits for old writes. */
static uint32_t report_planned_array(const struct init_plan *p, struct json_object *plan)
{
	static struct array_probe summary;
	const struct fence_facts *facts = &p->facts;
	const struct hypervisor *hypervisor = platform_find_hypervisor("/sys");
	struct json_object *rows;
	const char *title = "Array";
	uint32_t wait_ms;

	if (!p->fence->has_reservation && !rf_array_find_defect(&facts->array))
		return 0;
	summary = facts->probe;
	wait_ms = array_summarize(&summary, &facts->array, p->format.super.timing.grace_ms);
	rows = out_array(plan, "array");
	for (unsigned i = 0; i < summary.findings; i++) {
		const struct array_finding *f = &summary.finding[i];
		bool has_advice = f->verdict == DOCTOR_WARN && *f->advice;

		/* Of the probe's own findings, only the warnings with a remedy matter here. */
		if (i < facts->probe.findings && !has_advice)
			continue;
		json_object_array_add(rows, json_object_new_string(f->text));
		print_plan_item(title, "%s.%s%s%s", f->text, has_advice ? " " : "",
				has_advice ? f->advice : "", has_advice ? "." : "");
		if (i == facts->probe.findings && !facts->array.test.is_done &&
		    *facts->untested_reason)
			print_plan_item("", "%s.", facts->untested_reason);
		title = "";
	}
	if (hypervisor && hypervisor->advice && !facts->array.is_iscsi && !facts->array.is_nvme)
		print_plan_item("", "This host is a guest of %s. %s", hypervisor->name,
				hypervisor->advice);
	out_bool(plan, "array_tested", facts->array.test.is_done);
	return wait_ms;
}

static void report_planned_timing(const struct init_plan *p, struct json_object *plan,
				  uint32_t array_wait_ms)
{
	const struct format_plan *f = &p->format;
	struct outage_inputs in = {.timing = &f->super.timing,
				   .is_pool = p->is_pool,
				   .disk_us = f->read_us,
				   .path_failover_ms = f->derived.path_failover_ms,
				   .controller_failover_ms = f->derived.controller_failover_ms,
				   .waits_for_lease = !p->fence->has_reservation};
	struct json_object *timing = out_object(plan, "timing"),
			   *reasons = out_array(plan, "timing_reasons");

#define X(value, member, option, name, symbol, meaning) \
	out_int(timing, #member, in.timing->member);
	TIMING_TIMES(X)
#undef X
	if (p->shared_area)
		print_plan_item("Timings", "The volume uses the timings of the quorum area.");
	else if (!f->is_timing_derived)
		print_plan_item("Timings", "The profile %s was requested.", p->profile);
	for (unsigned i = 0; f->is_timing_derived && i < TIMING_REASONS; i++) {
		json_object_array_add(reasons, json_object_new_string(f->derived.reason[i]));
		print_plan_item(i ? "" : "Timings", "%s", f->derived.reason[i]);
	}
	if (p->fence->has_reservation)
		in.fence_wait_ms = array_wait_ms;
	else if (p->fence->has_gate)
		in.fence_wait_ms = p->facts.inflight_ms;
	outages_add(plan, &in);
}

/*
 * Returns true if the LUN has several iSCSI paths, and a failed one stops I/O for long. Shorter
 * timeouts also fail the paths during a controller failover, so the queueing must outlast one.
 */
static bool has_slow_iscsi_failover(const struct lun *lun, uint32_t controller_failover_ms)
{
	struct rf_transport t;

	rf_transport_of(lun->disk.path, &t);
	return t.is_multipath && t.links > 1 && t.initiators &&
	       t.initiator[0].kind == RF_INITIATOR_ISCSI_NAME && !t.has_unknown_timeout &&
	       t.link_failure_ms > SHORT_PATH_FAILOVER_MS &&
	       t.queue_ms >= controller_failover_ms;
}

/*
 * Returns true unless the plan has every LUN that this host has from the array's vendor.
 * multipath.conf(5) cannot set fast_io_fail_tmo for one LUN, so the others would get it too.
 */
static bool has_other_luns_of_vendor(const struct init_plan *p)
{
	const struct rf_array *data = &p->facts.array;
	struct rf_block_iter disks;
	bool has_other = false;

	rf_block_iter_begin_disks(&disks, "/sys", "sd");
	while (!has_other && rf_block_iter_next(&disks)) {
		struct rf_array disk = {0}, quorum = {0};

		has_other = rf_array_describe(&disk, "/sys", rf_block_number(&disks.block)) ||
			    (!strncmp(disk.name, data->name, strcspn(data->name, " ")) &&
			     strcmp(disk.wwid, data->wwid));
		for (unsigned i = 0; has_other && i < p->quorum_disks; i++)
			has_other = rf_array_describe(
					    &quorum, "/sys",
					    rf_block_device_number(p->quorum[i].disk.path)) ||
				    strcmp(disk.wwid, quorum.wwid);
	}
	return rf_block_iter_end(&disks) || has_other;
}

/* Offers shorter iSCSI timeouts if the array responds within a tenth of the shorter ping. */
static void report_shorter_timeouts(const struct init_plan *p, struct json_object *plan)
{
	const uint32_t read_us = p->format.read_us;
	const bool is_offered =
		has_slow_iscsi_failover(&p->data, p->format.derived.controller_failover_ms) &&
		read_us && read_us <= SHORT_PING_MS * 1000 / 10 && !has_other_luns_of_vendor(p);

	out_bool(plan, "shorter_timeouts_offered", is_offered);
	if (is_offered)
		print_plan_item(
			"Optional",
			"Shorter iSCSI timeouts would reduce the outage of a failed path to %u "
			"s. The fastest test read took %.1f ms. With these timeouts, a path "
			"fails if the array is silent for %u s, so multipath must queue I/O. "
			"See SHORTER TIMEOUTS in ringfence-reservation(7).",
			SHORT_PATH_FAILOVER_MS / 1000, read_us / 1000.0, SHORT_PING_MS / 1000);
}

void init_report_plan(const struct init_plan *p)
{
	struct json_object *plan = out_object(install.doc, "plan");

	out_text(plan, "volume", p->is_pool ? NULL : p->volume);
	out_text(plan, "pool", p->is_pool ? p->volume : NULL);
	out_int(plan, "nodes", p->format.super.id.nodes);
	if (p->is_pool)
		print_plan_item("Cluster", "%s, with the pool %s for up to %u hosts",
				p->cluster, p->volume, p->format.super.id.nodes);
	else
		print_plan_item("Cluster", "%s, with the volume %s", p->cluster, p->volume);
	if (!p->existing)
		report_planned_hosts(p, plan);
	report_planned_storage(p, plan);
	report_planned_timing(p, plan, report_planned_array(p, plan));
	report_shorter_timeouts(p, plan);
	if (tool.json || tool.quiet)
		return;
	putchar('\n');
	outages_print(plan);
	puts(p->is_pool ? "A lock fails over only when another host requests it.\n"
			: "After a failover, the service also needs time to start.\n");
}
