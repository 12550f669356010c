/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence wipe`, which erases a quorum area and leaves adjacent volume data
 * intact. The superblocks are erased first, so that an interrupted wipe does not leave a
 * partial area that looks valid.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "tools/cli/lib/format/format.h"
#include "tools/cli/lib/fence/node_alive.h"
#include "tools/cli/output.h"
#include "daemon/lib/format/fence_caps.h"
#include "tools/cli/lib/fence/mailbox.h"
#include "tools/common/tool.h"

#define EARLIER_AREAS_BYTES (16ull << 20)

static const char *cluster;
static bool force, ignores_busy, dry_run, yes;

static const struct opt opts[] = {
	{"cluster", "NAME", "Erase the area only if it belongs to this cluster", OPT_TEXT,
	 &cluster, NULL},
	{"force", NULL, "Erase the area even if nodes may be running", OPT_FLAG, &force, NULL},
	{FORMAT_OPT_IGNORE_BUSY(ignores_busy)},
	{"dry-run", NULL, "Show what would be erased without writing anything", OPT_DRY_RUN,
	 &dry_run, NULL},
	{"yes", NULL, "Do not ask for confirmation", OPT_FLAG, &yes, NULL},
	{0},
};

static uint64_t wipeable_area_bytes(const struct disk *d)
{
	uint64_t bytes = d->super.area_strides * d->super.id.stride_bytes;

	/* A truncated image file can be shorter than its area. */
	return bytes < d->size_bytes - d->base_bytes ? bytes : d->size_bytes - d->base_bytes;
}

static int check_no_live_nodes(const struct liveness_report *a)
{
	char nodes[512];
	enum node_liveness worst = a->count[LIVENESS_ALIVE]    ? LIVENESS_ALIVE
				   : a->count[LIVENESS_SILENT] ? LIVENESS_SILENT
							       : LIVENESS_UNREADABLE;

	if (!a->count[worst])
		return 0;
	node_alive_format_list(a, worst, nodes, sizeof(nodes));
	if (force) {
		note(worst == LIVENESS_ALIVE ? "Continuing because of --force, although %s can "
					       "still be seen writing to the quorum area."
					     : "Continuing because of --force, although %s may "
					       "still be running.",
		     nodes);
		return 0;
	}
	if (worst == LIVENESS_ALIVE)
		return fail(RF_EXIT_UNSAFE,
			    "Refusing to wipe a quorum area that is in use by %s. Stop "
			    "ringfenced there first. To erase the area while the daemon is "
			    "running, use --force.",
			    nodes);
	return fail(RF_EXIT_UNSAFE,
		    "Refusing to wipe the quorum area, because %s may still be running: %s and "
		    "did not change for %u ms. The node may have crashed, stalled or lost its "
		    "storage paths. If ringfenced is not running on the node, use --force.",
		    nodes,
		    worst == LIVENESS_SILENT
			    ? "the heartbeat slot on the quorum disk shows no clean shutdown"
			    : "the heartbeat slot on the quorum disk is unreadable",
		    a->watched_ms);
}

static int check_device_not_in_use(const struct disk *d)
{
	int fd;

	if (!d->is_block_device || ignores_busy)
		return 0;
	fd = open(d->path, O_RDONLY | O_EXCL | O_CLOEXEC);
	if (fd < 0 && errno == EBUSY)
		return fail(RF_EXIT_UNSAFE,
			    "%s: Refusing to wipe a device that is in use. It is mounted or "
			    "held by another device. Unmount it, remove its gate with "
			    "`ringfence detach`, or use --ignore-busy.",
			    d->path);
	if (fd >= 0)
		close(fd);
	return 0;
}

static int check_wipe_allowed(const struct disk_set *set)
{
	struct liveness_report *a = check_alloc(malloc(sizeof(*a)));
	unsigned i;
	int rc = 0;

	if (cluster && strcmp(cluster, set->area.super.cluster_name))
		rc = fail(RF_EXIT_BAD_VALUE,
			  "%s: The quorum area belongs to cluster '%s', not '%s'. Nothing was "
			  "written.",
			  set->disk[0].path, set->area.super.cluster_name, cluster);
	for (i = 0; i < set->count && !rc; i++)
		rc = check_device_not_in_use(&set->disk[i]);
	if (!rc && !force && !set->disk[0].area_moved)
		rc = disk_set_check_no_change(set);
	if (!rc && !set->disk[0].area_moved) {
		node_alive_watch(set, a);
		rc = check_no_live_nodes(a);
	}
	free(a);
	return rc;
}

static int fail_erase(const struct disk *d, uint64_t at, int rc)
{
	int code = disk_fail_io(d, rc, "Failed to erase the quorum area at byte %" PRIu64, at);

	return fail(code,
		    "%s: The quorum area may be partly erased. Run the command again when the "
		    "device accepts writes.",
		    d->path);
}

static int erase_range(const struct disk *d, uint64_t from, uint64_t bytes)
{
	void *zeros = disk_alloc_buffer(DISK_READ_MAX);
	uint64_t at = d->base_bytes + from, end = at + bytes;
	int rc = 0;

	while (at < end && !rc) {
		size_t n = end - at < DISK_READ_MAX ? (size_t)(end - at) : DISK_READ_MAX;

		rc = disk_write(d, zeros, n, at);
		if (rc)
			rc = fail_erase(d, at, rc);
		at += n;
	}
	free(zeros);
	return rc;
}

/*
 * Rounds a length down to whole sectors. A truncated image file may end within a sector, and
 * that partial sector is not erased.
 */
static uint64_t round_down_to_sectors(const struct disk *d, uint64_t bytes)
{
	return bytes / d->super.sector_bytes * d->super.sector_bytes;
}

static int verify_area_erased(const struct disk *d)
{
	struct disk again;
	int rc = disk_open(&again, d->path, O_RDONLY);

	if (rc)
		return rc;
	rc = disk_locate(&again, RF_LOCATE_QUICK);
	if (!rc && again.found != FOUND_NOTHING)
		rc = fail(RF_EXIT_IO,
			  "%s: A superblock is still present after the wipe. Another host may "
			  "be writing to the device, or the device may hold an older quorum "
			  "area. Run `ringfence probe` on it.",
			  d->path);
	disk_close(&again);
	return rc;
}

static int wipe_disk(struct disk *d)
{
	uint32_t stride = d->super.id.stride_bytes;
	uint64_t bytes = wipeable_area_bytes(d), copy = rf_geo_backup_super(&d->super);
	int rc = disk_reopen_writable(d, !ignores_busy);

	if (!rc)
		rc = erase_range(d, 0, stride);
	if (!rc && copy + stride <= bytes)
		rc = erase_range(d, copy, stride);
	if (!rc)
		rc = erase_range(d, 0, round_down_to_sectors(d, bytes));
	/*
	 * After `ringfence change`, a header at byte 0 of the device points to the area. Erase
	 * that header too. On a dedicated disk, also erase the earlier areas around this one,
	 * so that `ringfence init` finds the disk empty.
	 */
	if (!rc && d->super.changes) {
		const uint64_t end = MIN(d->size_bytes,
					 MAX(EARLIER_AREAS_BYTES, 4 * (d->base_bytes + bytes)));
		struct disk whole = *d;

		whole.base_bytes = 0;
		rc = erase_range(&whole, 0,
				 d->super.place == RF_PLACE_WHOLE
					 ? round_down_to_sectors(d, end)
					 : stride);
	}
	if (!rc && fsync(d->fd))
		rc = fail_erase(d, d->base_bytes, -errno);
	return rc ? rc : verify_area_erased(d);
}

static void print_wipe_result(const struct disk_set *set)
{
	struct json_object *doc = out_doc(), *a;
	unsigned i;

	out_text(doc, "cluster", set->area.super.cluster_name);
	out_uuid(doc, "area_uuid", rf_super_origin(&set->area.super));
	out_note_change(true);
	a = out_array(doc, "disks");
	for (i = 0; i < set->count; i++) {
		struct json_object *o = out_row(a);

		out_text(o, "device", set->disk[i].path);
		out_u64(o, "from_bytes", set->disk[i].base_bytes);
		out_u64(o, "bytes", wipeable_area_bytes(&set->disk[i]));
		if (!tool.json)
			printf("%s: %s the quorum area of cluster '%s', bytes %" PRIu64
			       " to %" PRIu64 ".\n",
			       set->disk[i].path, dry_run ? "Would erase" : "Erased",
			       set->area.super.cluster_name, set->disk[i].base_bytes,
			       set->disk[i].base_bytes + wipeable_area_bytes(&set->disk[i]) -
				       1);
	}
	out_end(doc);
}

/* Returns true if the slot of any node names a reservation as the fence of a volume. */
static bool has_used_reservations(const struct disk_set *set)
{
	struct rf_slot slot;

	for (uint32_t node = 1; node <= set->area.super.id.nodes; node++) {
		if (!mailbox_read_slot(set, node, &slot))
			continue;
		for (uint32_t v = 0; v < set->area.super.volumes; v++)
			if (rf_fence_has(rf_fence_kinds_get(&slot.fenced, v),
					 RF_CAP_RESERVES_DEVICE))
				return true;
	}
	return false;
}

static int run_wipe(int argc, char **argv)
{
	struct disk_set set;
	unsigned i;
	int rc = disk_set_open_any(&set, argc, argv);

	if (rc)
		return rc;
	rc = check_wipe_allowed(&set);
	if (!rc && has_used_reservations(&set))
		note("Wiping the quorum area does not release the persistent reservation of "
		     "the data device, so other hosts still cannot write to it. Use `ringfence "
		     "remove %s` instead, or see ringfence-reservation(7).",
		     set.area.super.cluster_name);
	if (!rc && !dry_run)
		rc = prompt_for_confirmation(
			yes,
			"Erase the quorum area of cluster '%s' on %u disk%s? Its epochs, "
			"history and committed state will be lost.",
			set.area.super.cluster_name, set.count, set.count == 1 ? "" : "s");
	for (i = 0; i < set.count && !rc && !dry_run; i++)
		rc = wipe_disk(&set.disk[i]);
	if (!rc)
		print_wipe_result(&set);
	disk_set_close(&set);
	return rc;
}

const struct command_handler cmd_wipe = {.opts = opts, .run = run_wipe, .can_change = true};
