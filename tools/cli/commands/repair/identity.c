/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence repair --accept-identity`, which records a new device identity (WWID)
 * in the quorum area. Nodes reject a disk whose identity differs from the recorded one, because
 * it may be a snapshot or the wrong LUN. Only the administrator knows whether the difference is
 * intended, for example after a storage migration or a restore.
 *
 * Nodes may keep running, because they check the identity only when they open a disk. They
 * never read a half-written record, because each updated record fits in one sector.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/lib/area/device_id.h"
#include "repair.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"

static bool has_identity_changed(const struct disk *d, const char *recorded_id)
{
	return !rf_device_has_id(d->fd, d->device_id, recorded_id);
}

static int write_identity_record(const struct disk *d, const struct record *r, void *buf)
{
	char name[RECORD_NAME_BYTES];
	int rc = disk_write_record(d, r, buf);

	record_name(name, r);
	return rc ? disk_fail_io(d, rc, "Failed to write %s", name) : 0;
}

/*
 * Writes the current device identity to both superblocks and returns an exit code. The backup
 * is written first, so the primary stays authoritative if the update is interrupted.
 */
static int update_superblock_identity(struct disk *d)
{
	void *buf = disk_alloc_buffer(d->super.id.stride_bytes);
	int rc = 0;

	memcpy(d->super.device_id, d->device_id, sizeof(d->super.device_id));
	for (uint32_t part = 2; part-- > 0 && !rc;) {
		struct record r = {.kind = RF_KIND_SUPERBLOCK,
				   .part = part,
				   .offset_bytes = part ? rf_geo_backup_super(&d->super) : 0};

		rf_super_encode(buf, &d->super, part);
		rc = write_identity_record(d, &r, buf);
	}
	free(buf);
	return rc;
}

/*
 * Returns true if the data of volume 0 is stored on a quorum disk whose device identity has
 * changed. Only the first quorum disk is checked, because `ringfence format` puts volume data
 * on no other.
 */
static bool has_volume_device_changed(const struct disk_set *set, struct rf_volume_desc *desc)
{
	struct record r = {.kind = RF_KIND_VOLUME,
			   .offset_bytes = rf_geo_volume(&set->area.super, 0)};
	void *buf = disk_alloc_buffer(RF_STRIDE_MIN);
	bool moved = false;

	for (unsigned i = 0; i < set->count && !moved; i++)
		moved = set->disk[i].super.disk_index == 0 &&
			!disk_read_record(&set->disk[i], &r, buf) &&
			rf_volume_decode(buf, &set->area.super.id, 0, desc) == RF_RECORD_OK &&
			desc->device_id[0] &&
			has_identity_changed(&set->disk[i], desc->device_id);
	free(buf);
	return moved;
}

/*
 * Writes the new device identity to the volume descriptor on all disks, because a node may read
 * the descriptor from any disk. Returns an exit code.
 */
static int update_volume_identity(const struct disk_set *set, struct rf_volume_desc *desc)
{
	struct record r = {.kind = RF_KIND_VOLUME,
			   .offset_bytes = rf_geo_volume(&set->area.super, 0)};
	void *buf = disk_alloc_buffer(set->area.super.id.stride_bytes);
	int rc = 0;

	for (unsigned i = 0; i < set->count; i++)
		if (set->disk[i].super.disk_index == 0)
			memcpy(desc->device_id, set->disk[i].device_id,
			       sizeof(desc->device_id));
	desc->seq++;
	rf_volume_encode(buf, &set->area.super.id, 0, desc);
	for (unsigned i = 0; i < set->count && !rc; i++)
		rc = write_identity_record(&set->disk[i], &r, buf);
	free(buf);
	return rc;
}

static void report_accepted_disk(struct json_object *list, const struct disk *d, bool dry_run)
{
	struct json_object *o = list ? out_row(list) : NULL;

	if (!o) {
		printf(dry_run ? "%s: Would accept the device identity '%s' in place of '%s'.\n"
			       : "%s: Accepting the device identity '%s' in place of '%s'.\n",
		       d->path, d->device_id, d->super.device_id);
		return;
	}
	out_text(o, "device", d->path);
	out_text(o, "identity", d->device_id);
	out_text(o, "was", d->super.device_id);
}

static int accept_disk_identities(struct disk_set *set, struct json_object *list, bool dry_run,
				  unsigned *accepted)
{
	int rc = 0;

	for (unsigned i = 0; i < set->count && !rc && !dry_run; i++)
		rc = disk_reopen_writable(&set->disk[i], false);
	for (unsigned i = 0; i < set->count && !rc; i++) {
		struct disk *d = &set->disk[i];

		if (!has_identity_changed(d, d->super.device_id))
			continue;
		report_accepted_disk(list, d, dry_run);
		rc = dry_run ? 0 : update_superblock_identity(d);
		out_note_change(dry_run);
		++*accepted;
	}
	return rc;
}

int repair_accept_identity(struct disk_set *set, bool dry_run, bool yes)
{
	struct json_object *doc = NULL, *list = NULL;
	struct rf_volume_desc desc;
	bool moved = has_volume_device_changed(set, &desc);
	bool has_changed = moved;
	unsigned accepted = moved;
	int rc;

	if (moved && !disk_set_is_complete(set))
		return fail(RF_EXIT_BAD_VALUE,
			    "Volume '%s' is stored on one of these devices, so the record that "
			    "describes the volume must be updated on every quorum disk. "
			    "Specify all %u quorum disks.",
			    desc.name, set->area.super.disk_count);
	for (unsigned i = 0; i < set->count; i++)
		has_changed |=
			has_identity_changed(&set->disk[i], set->disk[i].super.device_id);
	rc = prompt_for_confirmation(yes || dry_run || !has_changed,
				     "Have these devices permanently replaced the originals?");
	if (rc)
		return rc;
	if (tool.json) {
		doc = out_doc();
		list = out_array(doc, "accepted");
	}
	rc = accept_disk_identities(set, list, dry_run, &accepted);
	if (!rc && moved && !dry_run)
		rc = update_volume_identity(set, &desc);
	if (doc)
		out_print(doc);
	else if (!rc && !accepted)
		puts("Nothing to accept: The device identities already match the quorum area.");
	return rc;
}
