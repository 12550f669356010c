/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Computes and prints the plan of `ringfence format`: the geometry, offsets and timings of the
 * area.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "daemon/lib/area/state_payload.h"
#include "format.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"
#include "tools/cli/timing_text.h"
#include "tools/cli/outages.h"
#include "tools/cli/names.h"

#define MEASURE_READS 64u
#define MEASURE_ROUNDS 3u

static uint32_t largest_sector_bytes(const struct format_plan *p, bool physical)
{
	uint32_t max = 0, v;
	unsigned i;

	for (i = 0; i < p->disks; i++) {
		v = p->disk[i].logical_bytes;
		if (physical && p->disk[i].physical_bytes > v)
			v = p->disk[i].physical_bytes;
		max = MAX(max, v);
	}
	return max;
}

static int plan_sector_sizes(struct format_plan *p)
{
	uint32_t stride = largest_sector_bytes(p, true);

	stride = MAX(stride, RF_STRIDE_MIN);
	if (stride > RF_STRIDE_MAX || (stride & (stride - 1)))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The sector size of %u bytes is not supported. It must be a "
			    "power of two and at most %u.",
			    p->disk[0].path, stride, RF_STRIDE_MAX);
	p->super.id.stride_bytes = stride;
	p->super.sector_bytes = largest_sector_bytes(p, false);
	return 0;
}

/* Converts the --state-bytes value to strides, the allocation unit of the quorum area. */
static int plan_state_size(struct format_plan *p, uint32_t state_bytes)
{
	uint32_t stride = p->super.id.stride_bytes;

	if (state_bytes < RF_STATE_PAYLOAD_MIN || state_bytes > RF_BLOB_USER_MAX)
		return fail(RF_EXIT_BAD_VALUE, "Invalid --state-bytes %u: expected %u to %u.",
			    state_bytes, RF_STATE_PAYLOAD_MIN, RF_BLOB_USER_MAX);
	p->super.state_strides =
		(RF_RECORD_BYTES + RF_BLOB_OVERHEAD_BYTES + state_bytes + stride - 1) / stride;
	return 0;
}

static int plan_disk_offset(struct format_plan *p, unsigned i)
{
	uint32_t stride = p->super.id.stride_bytes;
	uint64_t area = p->super.area_strides * stride;
	uint64_t size = p->disk[i].size_bytes / stride * stride;
	uint64_t head =
		p->super.place == RF_PLACE_START ? roundup(area, DATA_ALIGN_BYTES) : area;
	uint64_t rest = p->super.place == RF_PLACE_WHOLE ? 0 : DATA_ALIGN_BYTES;

	if (size < head + rest)
		return fail(
			RF_EXIT_BAD_VALUE,
			"%s: The device is too small: it has %" PRIu64
			" bytes, but the quorum area needs %" PRIu64
			".%s Use a larger device, or reduce --nodes%s.",
			p->disk[i].path, p->disk[i].size_bytes, head,
			rest ? " The device also needs at least 1 MiB for the volume's data."
			     : "",
			p->pool ? "" : ", --volumes, --history or --state-bytes");
	p->offset_bytes[i] = p->super.place == RF_PLACE_END ? size - area : 0;
	return 0;
}

void format_get_data_range(const struct rf_super *super, uint64_t size_bytes,
			   uint64_t offset_bytes, uint64_t *data_offset_bytes,
			   uint64_t *data_bytes)
{
	uint64_t stride = super->id.stride_bytes;

	if (super->changes) {
		*data_offset_bytes = super->data_offset_bytes;
		*data_bytes = super->data_bytes;
		return;
	}
	if (super->place == RF_PLACE_END)
		*data_bytes = offset_bytes;
	if (super->place != RF_PLACE_START)
		return;
	*data_offset_bytes = roundup(super->area_strides * stride, DATA_ALIGN_BYTES);
	*data_bytes = size_bytes / stride * stride - *data_offset_bytes;
}

int format_plan_geometry(struct format_plan *p, uint32_t state_bytes)
{
	int rc = plan_sector_sizes(p);

	if (!rc)
		rc = plan_state_size(p, state_bytes);
	if (!rc)
		p->super.area_strides = rf_geo_strides(&p->super);
	return rc;
}

int format_plan_layout(struct format_plan *p)
{
	/*
	 * At this point, state_strides still holds the --state-bytes value in bytes.
	 * format_plan_geometry() converts it to strides, the allocation unit of the quorum
	 * area.
	 */
	int rc = format_plan_geometry(p, p->super.state_strides);
	unsigned i;

	for (i = 0; i < p->disks && !rc; i++)
		rc = plan_disk_offset(p, i);
	if (!rc)
		format_get_data_range(&p->super, p->disk[0].size_bytes, p->offset_bytes[0],
				      &p->data_offset_bytes, &p->data_bytes);
	return rc;
}

int format_validate_timing(const struct rf_timing *t, uint32_t worst_us)
{
	enum rf_timing_rule rule = rf_timing_check(t, worst_us);
	char rule_text[TIMING_TEXT_BYTES], numbers[TIMING_TEXT_BYTES];

	if (rule == RF_TIMING_OK)
		return 0;
	timing_format_rule(rule_text, rule, NULL, 0);
	timing_format_rule(numbers, rule, t, worst_us);
	return fail(RF_EXIT_BAD_VALUE,
		    "Invalid timings: the rule '%s' is violated (%s). Choose another "
		    "--profile, or change a timing that appears in the rule. See "
		    "ringfence-timing(7) for the rules.",
		    rule_text, numbers);
}

static int measure_format_reads(struct format_plan *p, unsigned disk)
{
	uint32_t best = UINT32_MAX, us;
	int rc;

	for (unsigned i = 0; i < MEASURE_ROUNDS && !format_is_latency_acceptable(p, best);
	     i++) {
		rc = disk_measure_latency(&p->disk[disk], p->offset_bytes[disk], MEASURE_READS,
					  &us);
		if (rc)
			return disk_fail_io(&p->disk[disk], rc,
					    "Failed to read at byte %" PRIu64,
					    p->offset_bytes[disk]);
		best = us < best ? us : best;
	}
	p->read_us = MAX(p->read_us, best);
	return 0;
}

int format_plan_timing(struct format_plan *p)
{
	int rc = 0;

	for (unsigned i = 0; i < p->disks && !rc; i++)
		rc = measure_format_reads(p, i);
	if (rc)
		return rc;
	format_choose_default_timing(p);
	return format_validate_timing(&p->super.timing, p->read_us);
}

static void add_plan_disks(const struct format_plan *p, struct json_object *doc)
{
	struct json_object *a = out_array(doc, "disks");
	uint64_t area = p->super.area_strides * p->super.id.stride_bytes;
	unsigned i;

	for (i = 0; i < p->disks; i++) {
		struct json_object *o = out_row(a);
		const struct disk *d = &p->disk[i];

		out_text(o, "device", d->path);
		out_int(o, "index", i);
		out_text(o, "identity", d->device_id[0] ? d->device_id : NULL);
		out_u64(o, "size_bytes", d->size_bytes);
		out_int(o, "logical_sector_bytes", d->logical_bytes);
		out_int(o, "physical_sector_bytes", d->physical_bytes);
		out_u64(o, "area_offset_bytes", p->offset_bytes[i]);
		out_u64(o, "area_end_bytes", p->offset_bytes[i] + area);
	}
}

static void add_plan_volumes(const struct format_plan *p, struct json_object *doc)
{
	struct json_object *a = out_array(doc, "volume");
	uint32_t v;

	for (v = 0; v < p->super.volumes; v++) {
		struct json_object *o = out_row(a);
		bool is_on_disk = !v && p->super.place != RF_PLACE_WHOLE;

		out_int(o, "index", v);
		out_text(o, "name", p->names[v]);
		out_uuid(o, "uuid", p->uuids[v]);
		out_text(o, "device", is_on_disk ? p->disk[0].path : NULL);
		out_u64(o, "data_offset_bytes", is_on_disk ? p->data_offset_bytes : 0);
		out_u64(o, "data_bytes", is_on_disk ? p->data_bytes : 0);
	}
}

static void add_layout_part(struct json_object *a, const char *name, uint64_t from, uint64_t to)
{
	struct json_object *o = out_row(a);

	out_text(o, "part", name);
	out_u64(o, "offset_bytes", from);
	out_u64(o, "bytes", to - from);
}

static void add_plan_layout(const struct rf_super *s, struct json_object *doc)
{
	struct json_object *a = out_array(doc, "layout");
	uint64_t slots = rf_geo_slot(s, 1), volumes = rf_geo_volume(s, 0);
	uint64_t claims = rf_geo_region(s, 0), history = rf_geo_history(s, 0, 0);
	uint64_t state = rf_geo_state(s, 0, 1, 0), copy = rf_geo_backup_super(s);
	uint64_t locks = rf_super_is_pool(s) ? rf_geo_locks(s, 0, 1) : copy;

	add_layout_part(a, "superblock", 0, slots);
	add_layout_part(a, "slots and mailboxes", slots, volumes);
	add_layout_part(a, "volumes", volumes, claims);
	add_layout_part(a, "claim regions", claims, history);
	add_layout_part(a, "history", history, state);
	add_layout_part(a, "state", state, locks);
	if (rf_super_is_pool(s))
		add_layout_part(a, "lock records", locks, copy);
	add_layout_part(a, "superblock copy", copy, copy + s->id.stride_bytes);
}

static struct json_object *build_format_plan_json(const struct format_plan *p)
{
	const struct rf_super *s = &p->super;
	struct json_object *doc = out_doc();
	uint32_t r_us = p->write_us > p->read_us ? p->write_us : p->read_us;

	out_text(doc, "cluster", s->cluster_name);
	if (p->pool) {
		out_text(doc, "pool", p->pool);
		out_int(doc, "lock_buckets", s->lock_buckets);
	}
	out_uuid(doc, "cluster_uuid", s->id.cluster);
	out_uuid(doc, "area_uuid", s->id.area);
	out_int(doc, "nodes", s->id.nodes);
	out_bitmap(doc, "voters", s->voters, s->id.nodes, 1);
	out_int(doc, "volumes", s->volumes);
	out_text(doc, "reserve", area_place_name(s->place));
	out_text(doc, "quorum", quorum_rule_name(s->quorum));
	out_int(doc, "stride_bytes", s->id.stride_bytes);
	out_int(doc, "sector_bytes", s->sector_bytes);
	out_u64(doc, "area_bytes", s->area_strides * s->id.stride_bytes);
	out_int(doc, "history", s->history);
	out_int(doc, "state_bytes", rf_geo_payload_bytes(s));
	out_int(doc, "state_max_bytes", rf_blob_user_max(rf_geo_payload_bytes(s)));
	out_timing(doc, &s->timing);
	if (p->is_timing_automatic)
		out_text(doc, "timing_reason", p->timing_reason);
	if (p->is_timing_derived)
		out_format(doc, "timing_reason", "%s %s %s", p->derived.reason[REASON_SUSPECT],
			   p->derived.reason[REASON_LEASE],
			   p->derived.reason[REASON_IN_FLIGHT]);
	out_int(doc, "measured_read_us", p->read_us);
	out_int_if(doc, "measured_write_us", p->write_us, p->write_us);
	out_failover_times(doc, &s->timing, r_us, RTT_ASSUMED_US);
	outages_add(doc, &(struct outage_inputs){
				 .timing = &s->timing,
				 .is_pool = p->pool,
				 .disk_us = r_us,
				 .path_failover_ms = p->derived.path_failover_ms,
				 .controller_failover_ms = p->derived.controller_failover_ms});
	add_plan_disks(p, doc);
	add_plan_volumes(p, doc);
	add_plan_layout(s, doc);
	return doc;
}

static const struct out_col plan_pairs[] = {
	{"Cluster", "cluster", 0, 0},
	{"Cluster UUID", "cluster_uuid", 0, 0},
	{"Area UUID", "area_uuid", 0, 0},
	{"Nodes", "nodes", 0, 0},
	{"Voters", "voters", OUT_LIST, 0},
	{"Volumes", "volumes", 0, 0},
	{"Reserve", "reserve", 0, 0},
	{"Quorum rule", "quorum", 0, 0},
	{"Stride", "stride_bytes", OUT_BYTES, 0},
	{"Sector", "sector_bytes", OUT_BYTES, 0},
	{"Area", "area_bytes", OUT_BYTES, 0},
	{"History entries", "history", 0, 0},
	{"State (bytes)", "state_max_bytes", 0, 0},
	{"Heartbeat", "heartbeat_ms", OUT_MS, 0},
	{"Suspect", "suspect_ms", OUT_MS, 0},
	{"Lease", "lease_ms", OUT_MS, 0},
	{"Grace", "grace_ms", OUT_MS, 0},
	{"Hold", "hold_ms", OUT_MS, 0},
	{"Isolation", "isolation_ms", OUT_MS, 0},
	{"Slot timeout", "slot_timeout_ms", OUT_MS, 0},
	{"In-flight", "inflight_ms", OUT_MS, 0},
	{"Drift (ppm)", "epsilon_ppm", 0, 0},
	{"Worst read measured", "measured_read_us", OUT_US, 0},
	{"Worst write measured", "measured_write_us", OUT_US, 0},
	{"Worst failover, expiry of lease awaited", "failover_expiry_ms", OUT_MS, 0},
	{"Worst failover, storage fence used", "failover_target_ms", OUT_MS, 0},
};

static const struct out_col disk_cols[] = {
	{"DISK", "index", 0, true},
	{"DEVICE", "device", 0, 0},
	{"SIZE", "size_bytes", OUT_BYTES, true},
	{"LOGICAL", "logical_sector_bytes", 0, true},
	{"PHYSICAL", "physical_sector_bytes", 0, true},
	{"AREA-FROM", "area_offset_bytes", 0, true},
	{"AREA-TO", "area_end_bytes", 0, true},
	{"IDENTITY", "identity", 0, 0},
};

static const struct out_col volume_cols[] = {
	{"VOLUME", "index", 0, true},
	{"NAME", "name", 0, 0},
	{"DEVICE", "device", 0, 0},
	{"DATA-FROM", "data_offset_bytes", 0, true},
	{"DATA-BYTES", "data_bytes", 0, true},
};

static const struct out_col layout_cols[] = {
	{"PART", "part", 0, 0},
	{"FROM", "offset_bytes", 0, true},
	{"BYTES", "bytes", 0, true},
};

void format_print_plan(const struct format_plan *p)
{
	struct json_object *doc = build_format_plan_json(p);

	if (tool.json) {
		out_print(doc);
		return;
	}
	out_pairs(doc, plan_pairs, OUT_COLUMN_COUNT(plan_pairs));
	puts("\nWith a fence at the storage (reservation or target):");
	outages_print(doc);
	putchar('\n');
	out_table(json_object_object_get(doc, "disks"), disk_cols, OUT_COLUMN_COUNT(disk_cols));
	putchar('\n');
	if (p->pool)
		printf("The area holds the pool %s, with one host lease for each node ID.\n",
		       p->pool);
	else
		out_table(json_object_object_get(doc, "volume"), volume_cols,
			  OUT_COLUMN_COUNT(volume_cols));
	putchar('\n');
	out_table(json_object_object_get(doc, "layout"), layout_cols,
		  OUT_COLUMN_COUNT(layout_cols));
	json_object_put(doc);
}
