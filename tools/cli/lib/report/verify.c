/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks a quorum area for corrupt and inconsistent records. See report.h.
 *
 * Nodes may write to the area during the check. The check is therefore repeated if it finds a
 * problem, and only the problems that both passes find are reported.
 */
#include "report.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/output.h"
#include "tools/common/tool.h"
#include "verify.h"

#define RECHECK_DELAY_MS 200

static const char *cluster;

static const char *const severity_names[] = {"note", "not-ours", "damaged", "unreadable"};

static void verify_area(const struct disk_set *set, struct findings *out)
{
	verify_disks(set, out);
	verify_records(set, out);
	verify_volumes(set, out);
}

static void verify_area_twice(const struct disk_set *set, struct findings *out)
{
	struct findings first;

	findings_init(&first);
	verify_area(set, &first);
	if (first.count) {
		tool_sleep_ms(RECHECK_DELAY_MS);
		verify_area(set, out);
		findings_keep_common(out, &first);
	}
	free(first.list);
}

static void print_finding(const struct finding *f)
{
	printf("%s: ", severity_names[f->severity]);
	if (f->path)
		printf("%s: ", f->path);
	if (f->offset_bytes != UINT64_MAX)
		printf("%s, byte %" PRIu64 ": ", f->record, f->offset_bytes);
	printf("%s\n    %s\n", f->problem, f->advice);
}

static void add_finding_row(struct json_object *a, const struct finding *f)
{
	struct json_object *o = out_row(a);

	out_text(o, "severity", severity_names[f->severity]);
	out_text(o, "device", f->path);
	out_text(o, "record", f->record[0] ? f->record : NULL);
	out_u64_if(o, "offset_bytes", f->offset_bytes != UINT64_MAX, f->offset_bytes);
	out_text(o, "reason", f->problem);
	out_text(o, "todo", f->advice);
}

static int findings_exit_code(const struct findings *f)
{
	if (f->total[SEV_IO])
		return RF_EXIT_IO;
	if (f->total[SEV_DAMAGE])
		return RF_EXIT_NO;
	return f->total[SEV_FOREIGN] ? RF_EXIT_BAD_VALUE : RF_EXIT_YES;
}

static void print_findings_json(const struct disk_set *set, const struct findings *f)
{
	struct json_object *doc = out_doc(), *a;
	unsigned i;

	out_text(doc, "cluster", set->count ? set->area.super.cluster_name : NULL);
	out_int(doc, "verdict", findings_exit_code(f));
	out_u64(doc, "records", set->count ? record_count(&set->area.super) * set->count : 0);
	out_u64(doc, "damaged", f->total[SEV_DAMAGE]);
	out_u64(doc, "unreadable", f->total[SEV_IO]);
	out_u64(doc, "not_ours", f->total[SEV_FOREIGN]);
	a = out_array(doc, "findings");
	for (i = 0; i < f->count; i++)
		add_finding_row(a, &f->list[i]);
	out_print(doc);
}

static void print_findings(const struct disk_set *set, const struct findings *f)
{
	uint64_t bad = f->total[SEV_DAMAGE] + f->total[SEV_IO] + f->total[SEV_FOREIGN];
	unsigned i;

	if (tool.json) {
		print_findings_json(set, f);
		return;
	}
	for (i = 0; i < f->count; i++)
		print_finding(&f->list[i]);
	if (f->total[0] + bad > f->count)
		printf("... %" PRIu64 " more\n", f->total[0] + bad - f->count);
	if (bad)
		printf("%" PRIu64 " finding%s\n", bad, bad == 1 ? "" : "s");
	else
		printf("good: cluster '%s', %" PRIu64 " records on %u disk%s\n",
		       set->area.super.cluster_name,
		       record_count(&set->area.super) * set->count, set->count,
		       set->count == 1 ? "" : "s");
}

static int accept_verified_disk(struct disk_set *set)
{
	struct disk *d = &set->disk[set->count];

	if (d->found == FOUND_NOTHING)
		return disk_check_usable(d);
	if (d->found == FOUND_DAMAGED)
		return RF_EXIT_NO; /* The caller reports the corrupt superblock. */
	if (cluster && strcmp(cluster, d->super.cluster_name))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The quorum area belongs to cluster '%s', not '%s'. Check the "
			    "device path.",
			    d->path, d->super.cluster_name, cluster);
	if (!disk_set_add(set))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s (cluster '%s') and %s (cluster '%s') hold different quorum "
			    "areas. Specify only the disks of one area.",
			    d->path, d->super.cluster_name, set->disk[0].path,
			    set->area.super.cluster_name);
	return 0;
}

/* Adds a finding for a device that could not be added to the disk set. */
static void add_unusable_disk_finding(struct findings *out, const struct disk *d, int rc)
{
	struct record r = {.kind = RF_KIND_SUPERBLOCK};
	struct finding *f;

	if (rc == RF_EXIT_NO && d->is_unsupported) {
		finding_add(out, NULL, SEV_DAMAGE, -1, NULL,
			    "Use a newer ringfence. Do not repair or replace the disk.",
			    "The quorum area has features that this release does not support.");
	} else if (rc == RF_EXIT_NO) {
		finding_add(out, NULL, SEV_DAMAGE, -1, NULL,
			    "Nodes cannot use this disk without a superblock. Save a copy of "
			    "the device before you change it. If the other quorum disks form a "
			    "majority, replace it with `ringfence repair --replace`.",
			    "%s, and no valid backup superblock was found",
			    record_verdict_text(d->verdict));
	} else {
		finding_add(out, NULL, rc == RF_EXIT_BAD_VALUE ? SEV_FOREIGN : SEV_IO, -1, NULL,
			    "The other disks were checked without this device. Check the "
			    "device and its path.",
			    "%s",
			    rc == RF_EXIT_BAD_VALUE
				    ? "The device is not a disk of this quorum area."
				    : "Failed to read the device.");
	}
	f = &out->list[out->count - 1];
	f->path = d->path;
	if (rc != RF_EXIT_NO)
		return;
	record_name(f->record, &r);
	f->offset_bytes = d->verdict_at_bytes;
}

static int open_disk_to_verify(struct disk_set *set, struct findings *unusable,
			       const char *path)
{
	struct disk *d = &set->disk[set->count];
	int rc = disk_open(d, path, O_RDONLY);

	if (!rc) {
		rc = disk_locate(d, RF_LOCATE_INSPECT);
		if (!rc)
			rc = accept_verified_disk(set);
		if (rc)
			disk_close(d);
	}
	if (rc)
		add_unusable_disk_finding(unusable, d, rc);
	return rc;
}

/*
 * Opens all devices and adds a finding for each unusable device. Returns the exit code for the
 * first unusable device, or 0.
 */
static int open_disks_to_verify(struct disk_set *set, struct findings *unusable, int argc,
				char **argv)
{
	int i, rc, first = 0;

	*set = (struct disk_set){.count = 0};
	for (i = 0; i < argc; i++) {
		rc = open_disk_to_verify(set, unusable, argv[i]);
		first = first ? first : rc;
	}
	return first;
}

int report_verify(const char *wanted_cluster, int count, char **disks)
{
	struct findings f, unusable;
	struct disk_set set;
	int rc;

	cluster = wanted_cluster;
	findings_init(&f);
	findings_init(&unusable);
	rc = open_disks_to_verify(&set, &unusable, count, disks);
	if (set.count)
		verify_area_twice(&set, &f);
	findings_append(&f, &unusable);
	if (set.count || rc == RF_EXIT_NO)
		print_findings(&set, &f);
	if (set.count)
		rc = findings_exit_code(&f);
	disk_set_close(&set);
	free(unusable.list);
	free(f.list);
	return rc;
}
