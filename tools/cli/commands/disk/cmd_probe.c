/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence probe`, which quickly checks a device for a quorum area. It is designed
 * for udev rules.
 */
#include <blkid.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "daemon/lib/format/signature.h"
#include "tools/cli/lib/disk/disk.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"
#include "tools/cli/names.h"

static bool export_wanted;

static const struct opt opts[] = {
	{"export", NULL, "Print KEY=value lines for udev", OPT_FLAG, &export_wanted, NULL},
	{0},
};

/*
 * Prints one KEY=value property for udev. Replaces whitespace and quotes with '_', because udev
 * would treat them as the end of the value. Other special characters cannot occur, because
 * names from the disk are validated when they are read.
 */
static void print_udev_property(const char *key, const char *value)
{
	printf("%s=", key);
	for (; *value; value++)
		putchar(*value <= ' ' || *value == '"' || *value == '\'' ? '_' : *value);
	putchar('\n');
}

static void print_udev_properties(const struct disk *d)
{
	const struct rf_super *s = &d->super;
	char uuid[37];

	print_udev_property("ID_FS_TYPE", "ringfence_member");
	print_udev_property("ID_FS_USAGE", "raid");
	print_udev_property("ID_FS_VERSION", "1");
	out_uuid_text(uuid, s->id.cluster);
	print_udev_property("ID_FS_UUID", uuid);
	print_udev_property("RINGFENCE_CLUSTER_UUID", uuid);
	out_uuid_text(uuid, rf_super_origin(s));
	print_udev_property("ID_FS_UUID_SUB", uuid);
	print_udev_property("RINGFENCE_AREA_UUID", uuid);
	print_udev_property("ID_FS_LABEL", s->cluster_name);
	print_udev_property("RINGFENCE_CLUSTER", s->cluster_name);
	print_udev_property("RINGFENCE_PLACE", area_place_name(s->place));
	printf("RINGFENCE_NODES=%u\nRINGFENCE_VOLUMES=%u\n", s->id.nodes, s->volumes);
	printf("RINGFENCE_DISK_INDEX=%u\nRINGFENCE_DISK_COUNT=%u\n", s->disk_index,
	       s->disk_count);
	printf("RINGFENCE_AREA_OFFSET=%" PRIu64 "\nRINGFENCE_AREA_BYTES=%" PRIu64 "\n",
	       d->base_bytes, s->area_strides * s->id.stride_bytes);
	if (rf_super_is_pool(s))
		print_udev_property("RINGFENCE_POOL", "1");
	printf("RINGFENCE_DAMAGED=%d\n", d->found == FOUND_COPY);
}

static struct json_object *build_probe_json(const struct disk *d)
{
	const struct rf_super *s = &d->super;
	struct json_object *doc = out_doc();

	out_text(doc, "device", d->path);
	out_text(doc, "cluster", s->cluster_name);
	out_uuid(doc, "cluster_uuid", s->id.cluster);
	out_uuid(doc, "area_uuid", rf_super_origin(s));
	out_text(doc, "reserve", area_place_name(s->place));
	out_int(doc, "nodes", s->id.nodes);
	out_int(doc, "volumes", s->volumes);
	out_bool(doc, "is_pool", rf_super_is_pool(s));
	out_int(doc, "disk_index", s->disk_index);
	out_int(doc, "disk_count", s->disk_count);
	out_u64(doc, "area_offset_bytes", d->base_bytes);
	out_u64(doc, "area_bytes", s->area_strides * s->id.stride_bytes);
	out_bool(doc, "superblock_damaged", d->found == FOUND_COPY);
	return doc;
}

static void print_probe_result(const struct disk *d)
{
	const struct rf_super *s = &d->super;
	char contents[32] = "a pool";

	if (!rf_super_is_pool(s))
		snprintf(contents, sizeof(contents), "%u volumes", s->volumes);
	if (export_wanted)
		print_udev_properties(d);
	else if (tool.json)
		out_print(build_probe_json(d));
	else
		printf("%s: ringfence area of cluster '%s', disk %u of %u, %u nodes, %s, "
		       "at byte %" PRIu64 "%s\n",
		       d->path, s->cluster_name, s->disk_index + 1, s->disk_count, s->id.nodes,
		       contents, d->base_bytes,
		       d->found == FOUND_COPY
			       ? " (one superblock is corrupt, the other is valid)"
			       : "");
}

static int report_probe_result(const struct disk *d)
{
	switch (d->found) {
	case FOUND_GOOD:
	case FOUND_COPY:
		print_probe_result(d);
		return 0;
	case FOUND_DAMAGED:
		return fail(RF_EXIT_BAD_DATA,
			    "%s: The superblock at byte %" PRIu64
			    " is invalid: %s. Run `ringfence verify` on the device.",
			    d->path, d->verdict_at_bytes, record_verdict_text(d->verdict));
	case FOUND_NOTHING:
		break;
	}
	if (!export_wanted)
		note("%s: No ringfence quorum area was found at the start or end of the "
		     "device.",
		     d->path);
	return RF_EXIT_BAD_VALUE;
}

/*
 * Returns true if libblkid finds no filesystem or partition table on the device. Reformatting a
 * device can leave old ringfence records behind, and these must not be reported as a quorum
 * area.
 */
static bool has_no_other_signature(const char *path)
{
	blkid_probe pr = blkid_new_probe_from_filename(path);
	const char *label;
	bool nothing;

	if (!pr)
		return false;
	blkid_probe_enable_superblocks(pr, 1);
	blkid_probe_enable_partitions(pr, 1);
	/*
	 * blkid_do_safeprobe() returns 1 if it finds no signature, 0 if it finds one, and a
	 * negative value if the result is uncertain.
	 */
	nothing = blkid_do_safeprobe(pr) == 1 ||
		  (!blkid_probe_lookup_value(pr, "LABEL", &label, NULL) &&
		   !strcmp(label, RF_GUARD_LABEL));
	blkid_free_probe(pr);
	return nothing;
}

/*
 * Returns true if the device appears to hold a quorum area whose primary superblock was
 * destroyed. Looks for ringfence records at a few offsets near the start only, because udev
 * runs this check on every device.
 */
static bool has_orphaned_records(struct disk *d)
{
	struct rf_disk_header *h = disk_alloc_buffer(RF_STRIDE_MIN);
	bool ours = false;

	for (uint32_t at = RF_STRIDE_MIN; at <= RF_STRIDE_MAX && !ours; at *= 2)
		ours = at + RF_RECORD_BYTES <= d->size_bytes &&
		       !disk_read(d, h, RF_RECORD_BYTES, at) &&
		       rf_get32(h->magic) == RF_DISK_MAGIC;
	free(h);
	return ours && has_no_other_signature(d->path);
}

static int run_probe(int argc, char **argv)
{
	struct disk d;
	int rc = disk_open(&d, argv[0], O_RDONLY);

	(void)argc;
	if (rc)
		return rc;
	/* 11-dm-lvm.rules sets this variable. LVM cannot deactivate an LV while it is open. */
	rc = disk_locate(&d, getenv("DM_LV_NAME") ? RF_LOCATE_NO_GUESS : RF_LOCATE_QUICK);
	if (!rc && d.found == FOUND_NOTHING && has_orphaned_records(&d))
		rc = disk_locate(&d, RF_LOCATE_INSPECT); /* Search for the backup superblock. */
	if (!rc)
		rc = report_probe_result(&d);
	disk_close(&d);
	return rc;
}

const struct command_handler cmd_probe = {.opts = opts, .run = run_probe};
