/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Chooses the disks of the new quorum area and its offset on each disk. On a new disk, the area
 * starts at byte 0. On an existing quorum disk, the new area must not overlap the old one. It
 * is placed before the old area if it fits there, and otherwise after it. While a former area
 * can still receive writes, the space beyond both areas is preferred.
 */
#include "change.h"
#include "daemon/lib/area/device_id.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

int placement_absolute_path(char to[RF_NOTICE_PATH_BYTES], const char *path)
{
	char *cwd = *path == '/' ? NULL : get_current_dir_name();
	int n = snprintf(to, RF_NOTICE_PATH_BYTES, "%s%s%s", cwd ? cwd : "", cwd ? "/" : "",
			 path);

	free(cwd);
	return *path && n < (int)RF_NOTICE_PATH_BYTES
		       ? 0
		       : fail(RF_EXIT_BAD_VALUE,
			      "Invalid path '%s': the length must be 1 to %u bytes.", path,
			      RF_NOTICE_PATH_BYTES - 1);
}

static int resolve_disk_paths(struct change *c)
{
	const struct rf_area *from = &c->redirect.old_area;
	char *list, *rest;
	unsigned n = 0;
	int rc = 0;

	if (!c->request->disks) {
		memcpy(c->path, from->location.path, sizeof(c->path));
		return __builtin_popcount(from->present) == change_old_super(c)->disk_count
			       ? 0
			       : fail(RF_EXIT_IO,
				      "Not all %u quorum disks are available. Specify all of "
				      "them, or list the disks for the new area with --disks.",
				      change_old_super(c)->disk_count);
	}
	if (strpbrk(c->request->disks, ";\n"))
		return fail(RF_EXIT_BAD_VALUE,
			    "Invalid --disks '%s': separate the devices with commas.",
			    c->request->disks);
	rest = list = check_alloc(strdup(c->request->disks));
	while (rest && n < RF_DISKS_MAX && !rc) {
		const char *one = next_list_item(&rest);

		rc = placement_absolute_path(c->path[n++], one);
	}
	if (!rc && (rest || n % 2 == 0))
		rc = fail(RF_EXIT_USAGE, "Invalid --disks '%s': expected 1, 3 or 5 devices.",
			  c->request->disks);
	free(list);
	c->plan.super.disk_count = (uint8_t)n;
	return rc;
}

static bool holds_this_area(const struct change *c, const struct disk *d)
{
	return (d->found == FOUND_GOOD || d->found == FOUND_COPY) &&
	       rf_uuid_equal(rf_super_origin(&d->super), c->plan.super.origin);
}

static int check_existing_disk(const struct disk *d)
{
	if (d->super.place == RF_PLACE_END)
		return fail(
			RF_EXIT_UNSAFE,
			"%s: A change writes a new quorum area next to the current one. The "
			"current area is at the end of a volume, where there is no space for a "
			"new area. Move the area to other devices with --disks.",
			d->path);
	return 0;
}

/*
 * Fails if a disk of the old quorum area has a different device identity than the one recorded
 * in its superblock. Such a disk may be a clone, and the change would then disable the clone
 * while the nodes keep using the original.
 */
static int check_old_disk_identities(const struct rf_area *from)
{
	char id[RF_DEVICE_ID_BYTES];
	struct rf_super s;
	uint64_t base;

	rf_for_each_disk (&from->store, from->present, d) {
		rf_device_id(id, from->fd[d]);
		if (rf_locate_confirm_area(from->fd[d], &from->location, &s, &base) &&
		    !rf_device_has_id(from->fd[d], id, s.device_id))
			return fail(RF_EXIT_UNSAFE,
				    "%s: This is not the device on which the quorum area was "
				    "formatted. It may be a clone or a snapshot. If it "
				    "permanently replaces the original device, run `ringfence "
				    "repair --accept-identity`.",
				    from->location.path[d]);
	}
	return 0;
}

static int check_new_disk(struct change *c, const struct disk *d, bool *in_use)
{
	int rc;

	for (uint32_t v = 0; v < change_old_super(c)->volumes; v++)
		if (disk_has_id(d, c->old_volumes[v].device_id))
			return fail(RF_EXIT_UNSAFE,
				    "%s: This device holds the data of volume '%s' and cannot "
				    "become a quorum disk.",
				    d->path, c->old_volumes[v].name);
	rc = format_check_device(d, c->plan.overrides, in_use);
	return rc ? rc : format_check_no_live_nodes(d);
}

static int open_planned_disk(struct change *c, unsigned i)
{
	struct disk *d = &c->plan.disk[i];
	int rc = disk_open(d, c->path[i], O_RDONLY);

	if (rc)
		return rc;
	c->plan.disks++;
	if (d->logical_bytes > RF_STRIDE_MIN)
		return fail(
			RF_EXIT_BAD_VALUE,
			"%s: `ringfence change` does not support sectors larger than %u bytes.",
			d->path, RF_STRIDE_MIN);
	for (const struct disk *other = c->plan.disk; other < d; other++)
		if (disk_is_same(d, other))
			return fail(
				RF_EXIT_BAD_VALUE,
				"%s and %s are the same device. List each device only once.",
				other->path, d->path);
	rc = disk_locate(d, RF_LOCATE_INSPECT);
	return rc                      ? rc
	       : holds_this_area(c, d) ? check_existing_disk(d)
				       : check_new_disk(c, d, &c->plan.in_use[i]);
}

/*
 * Returns the offset beyond which no area before the current one can receive a write (rule
 * OLD_SPACE). The result is 0 if none can, and UINT64_MAX if the change must wait.
 *
 * The record locates only the preceding area. Any earlier area that is still busy is before
 * the current one, because the last change has applied this function too. The new area can thus
 * avoid a wait if the timer that its daemons start lasts at least as long as the running one.
 */
static uint64_t find_end_of_busy_space(struct change *c)
{
	const struct rf_change_record *last = &c->redirect.record;
	struct rf_old_leases old;
	uint64_t offset = 0;

	if (!node_acks_is_former_area_busy(c, &c->redirect.old_area))
		return 0;
	rf_migrate_read_leases(&c->redirect.old_area.store, RF_ALL_DISKS, &old);
	if (c->request->offline || old.quiesce_ms < last->settle_ms ||
	    !rf_uuid_equal(last->from.area, change_old_super(c)->predecessor))
		return UINT64_MAX;
	for (unsigned d = 0; d < RF_DISKS_MAX; d++)
		offset = MAX(offset, last->from.offset_bytes[d]);
	/* No node writes the backup superblock, except to repair it in its first block. */
	return roundup(offset + last->from.copy_bytes + RF_STRIDE_MIN,
		       c->plan.super.id.stride_bytes);
}

static int choose_area_offset(struct change *c, unsigned i, uint64_t busy_end)
{
	const struct disk *d = &c->plan.disk[i];
	const uint64_t stride = c->plan.super.id.stride_bytes,
		       bytes = change_area_bytes(&c->plan.super);
	uint64_t first = holds_this_area(c, d) ? stride : 0, end = d->size_bytes, used,
		 used_end, before, after;
	struct rf_super current_super;

	c->place[i] = holds_this_area(c, d) ? d->super.place : RF_PLACE_WHOLE;
	if (c->place[i] == RF_PLACE_START && c->old_volumes[0].data_offset_bytes < end)
		end = c->old_volumes[0].data_offset_bytes;
	used = used_end = end = end / stride * stride;
	if (rf_locate_confirm_area(d->fd, &c->redirect.old_area.location, &current_super,
				   &used))
		used_end = (used + change_area_bytes(&current_super) + stride - 1) / stride *
			   stride;
	before = used > first ? used - first : 0;
	after = end > used_end ? end - used_end : 0;
	if (bytes > before && bytes > after)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: Not enough space for the new quorum area: it needs %" PRIu64
			    " KiB, but only %" PRIu64
			    " KiB are free. Choose other devices with --disks, or reduce "
			    "--history. Each history entry takes %" PRIu64 " KiB.",
			    d->path, bytes >> 10, (before > after ? before : after) >> 10,
			    stride * c->plan.super.volumes >> 10);
	if (busy_end && bytes <= after && busy_end <= end - bytes) {
		before = 0;
		used_end = MAX(used_end, busy_end);
	} else if (busy_end == UINT64_MAX || (busy_end && holds_this_area(c, d))) {
		c->reuses_busy_space = true;
	}
	c->plan.offset_bytes[i] = bytes <= before                 ? first
				  : c->place[i] == RF_PLACE_START ? end - bytes
								  : used_end;
	return holds_this_area(c, d) ? 0 : format_check_blank(&c->plan, i, RF_PLACE_WHOLE);
}

int placement_plan(struct change *c)
{
	uint32_t state = rf_blob_user_max(rf_geo_payload_bytes(change_old_super(c)));
	int rc = check_old_disk_identities(&c->redirect.old_area);
	uint64_t busy_end;

	rc = rc ? rc : resolve_disk_paths(c);
	c->plan.overrides.data = c->request->overwrites;
	for (unsigned i = 0; i < c->plan.super.disk_count && !rc; i++)
		rc = open_planned_disk(c, i);
	rc = rc ? rc
		: format_plan_geometry(&c->plan,
				       c->request->has_state ? c->request->state_bytes : state);
	if (!rc && !c->request->offline &&
	    rf_blob_user_max(rf_geo_payload_bytes(&c->plan.super)) < state)
		return fail(RF_EXIT_UNSAFE,
			    "--state-bytes cannot be reduced while daemons run, because a "
			    "leader could save more application state during the change than "
			    "the new limit allows. Stop all daemons and use --offline.");
	busy_end = rc ? 0 : find_end_of_busy_space(c);
	for (unsigned i = 0; i < c->plan.disks && !rc; i++)
		rc = choose_area_offset(c, i, busy_end);
	rc = rc ? rc : node_acks_check_lagging(c);
	return rc ? rc : format_plan_timing(&c->plan);
}
