/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks whether a device holds data or is in use before it is formatted. Every finding is
 * printed. Data and use have separate overrides. A quorum area that a running node still writes
 * to has none.
 */
#include <blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "daemon/lib/sys/block.h"
#include "daemon/lib/format/signature.h"
#include "daemon/lib/sys/mount_table.h"
#include "format.h"
#include "tools/cli/lib/disk/luns.h"
#include "tools/cli/lib/disk/device_stack.h"
#include "tools/cli/lib/disk/output_file.h"
#include "tools/common/tool.h"

/* Counts the findings of one kind. */
struct obstacles {
	const char
		*option; /* The option that overrides these findings; NULL = there is none. */
	bool is_overridden;
	unsigned count;
};

/* Returns the option with which the running command overwrites data, or NULL. */
static const char *get_overwrite_option(void)
{
	return !strcmp(tool.command, "format")   ? "--force"
	       : !strcmp(tool.command, "change") ? "--overwrite"
						 : NULL;
}

static void report_format_obstacle(const struct disk *d, struct obstacles *found,
				   const char *what, const char *detail)
{
	found->count++;
	if (!found->is_overridden)
		fail(0, "%s: Refusing to overwrite: %s%s.", d->path, what, detail);
	else if (found->option)
		note("%s: Ignored because of %s: %s%s.", d->path, found->option, what, detail);
}

static void report_signature(const struct disk *d, blkid_probe pr, struct obstacles *found)
{
	const char *type = NULL, *offset = "?", *usage = NULL;
	char text[160];

	if (!blkid_probe_lookup_value(pr, "PTTYPE", &type, NULL)) {
		blkid_probe_lookup_value(pr, "PTMAGIC_OFFSET", &offset, NULL);
		snprintf(text, sizeof(text), "%s, signature at byte %s", type, offset);
		report_format_obstacle(d, found, "The device holds a partition table: ", text);
		return;
	}
	if (blkid_probe_lookup_value(pr, "TYPE", &type, NULL))
		return;
	/* check_existing_area() has reported the area to which a guard signature belongs. */
	if (d->found != FOUND_NOTHING && !d->base_bytes && !strcmp(type, RF_GUARD_TYPE))
		return;
	blkid_probe_lookup_value(pr, "SBMAGIC_OFFSET", &offset, NULL);
	blkid_probe_lookup_value(pr, "USAGE", &usage, NULL);
	snprintf(text, sizeof(text), "%s (%s), signature at byte %s", type,
		 usage ? usage : "unknown use", offset);
	report_format_obstacle(d, found, "The device holds data: ", text);
}

static blkid_probe create_blkid_probe(const char *path)
{
	blkid_probe pr = blkid_new_probe_from_filename(path);

	if (!pr)
		return NULL;
	blkid_probe_enable_superblocks(pr, 1);
	blkid_probe_set_superblocks_flags(pr, BLKID_SUBLKS_MAGIC | BLKID_SUBLKS_TYPE |
						      BLKID_SUBLKS_USAGE |
						      BLKID_SUBLKS_BADCSUM);
	blkid_probe_enable_partitions(pr, 1);
	blkid_probe_set_partitions_flags(pr, BLKID_PARTS_MAGIC | BLKID_PARTS_FORCE_GPT);
	return pr;
}

static int check_signatures(const struct disk *d, struct obstacles *found)
{
	blkid_probe pr = create_blkid_probe(d->path);
	int rc;

	if (!pr)
		return fail(RF_EXIT_IO, "%s: Failed to probe for existing signatures: %m",
			    d->path);
	while (!(rc = blkid_do_probe(pr)))
		report_signature(d, pr, found);
	if (rc > 0) {
		blkid_reset_probe(pr);
		rc = blkid_do_safeprobe(pr);
		if (rc == -2)
			report_format_obstacle(
				d, found,
				"The device holds conflicting filesystem, RAID or partition "
				"table signatures. Run wipefs on the device to list them",
				"");
		rc = rc == -1 ? -1 : 0;
	}
	blkid_free_probe(pr);
	return rc ? fail(RF_EXIT_IO,
			 "%s: Failed to read the device while probing for existing signatures.",
			 d->path)
		  : 0;
}

static void check_existing_area(const struct disk *d, struct obstacles *found)
{
	char text[160], when[32] = "?";
	time_t t = (time_t)d->super.created_unix_s;
	struct tm tm;

	if (d->found == FOUND_NOTHING)
		return;
	if (d->found == FOUND_DAMAGED) {
		report_format_obstacle(d, found,
				       "The device holds a corrupt ringfence superblock", "");
		return;
	}
	if (gmtime_r(&t, &tm))
		strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%SZ", &tm);
	snprintf(text, sizeof(text), "cluster '%s', %u nodes, %u volumes, created %s",
		 d->super.cluster_name, d->super.id.nodes, d->super.volumes, when);
	report_format_obstacle(d, found, "The device already holds a quorum area: ", text);
}

static uint64_t sum_slot_sequences(const struct disk *d, void *buf)
{
	uint64_t sum = 0;
	uint32_t i;

	for (i = 1; i <= d->super.id.nodes; i++) {
		struct record r = {.kind = RF_KIND_SLOT,
				   .index = i,
				   .offset_bytes = rf_geo_slot(&d->super, i)};

		if (!disk_read_record(d, &r, buf) &&
		    record_check(buf, &d->super, &r) == RF_RECORD_OK)
			sum += record_seq(buf);
	}
	return sum;
}

int format_check_no_live_nodes(const struct disk *d)
{
	uint32_t left_ms = 4 * d->super.timing.heartbeat_ms;
	uint64_t first;
	void *buf;
	int rc = 0;

	if (d->found != FOUND_GOOD && d->found != FOUND_COPY)
		return 0;
	note("%s: Watching the existing quorum area for %u ms to verify that no node uses it.",
	     d->path, left_ms);
	buf = disk_alloc_buffer(RF_STRIDE_MIN);
	first = sum_slot_sequences(d, buf);
	for (; left_ms && !rc; left_ms -= left_ms < 50 ? left_ms : 50) {
		tool_sleep_ms(50);
		if (sum_slot_sequences(d, buf) != first)
			rc = fail(RF_EXIT_UNSAFE,
				  "%s: Refusing to overwrite the quorum area of cluster '%s', "
				  "even with --force, because a running node writes to it. "
				  "Stop ringfenced on all nodes first. `ringfence slots %s` "
				  "lists the nodes.",
				  d->path, d->super.cluster_name, d->path);
	}
	free(buf);
	return rc;
}

static bool is_swap_device(const struct stat *dev)
{
	FILE *f = fopen("/proc/swaps", "re");
	char line[512], path[256];
	struct stat st;
	bool found = false;

	while (f && !found && fgets(line, sizeof(line), f))
		found = sscanf(line, "%255s", path) == 1 && *path == '/' && !stat(path, &st) &&
			S_ISBLK(st.st_mode) && st.st_rdev == dev->st_rdev;
	if (f)
		fclose(f);
	return found;
}

static bool find_device_holder(const struct stat *dev, char *user, size_t bytes)
{
	struct rf_block_iter holders;
	struct rf_block block;
	bool found;

	if (rf_block_find(&block, "/sys", dev->st_rdev))
		return false;
	rf_block_iter_begin(&holders, &block, RF_BLOCK_HOLDERS);
	found = rf_block_iter_next(&holders);
	if (found)
		snprintf(user, bytes, "%s", rf_block_name(&holders.block));
	/* If the list is unreadable, is_opened_exclusively() still detects a holder. */
	rf_block_iter_end(&holders);
	return found;
}

/*
 * Returns true if another user has claimed the device exclusively. This also detects mounts,
 * swap, device-mapper, md and partitions that are in use.
 */
static bool is_opened_exclusively(const char *path)
{
	int fd = open(path, O_RDONLY | O_EXCL | O_CLOEXEC);

	if (fd < 0)
		return errno == EBUSY;
	close(fd);
	return false;
}

static void check_block_device_use(const struct disk *d, struct obstacles *found, bool *in_use)
{
	unsigned before = found->count;
	struct rf_mount_point m = {0};
	char user[256];
	struct stat st;

	if (fstat(d->fd, &st))
		return;
	if (rf_mount_find(st.st_rdev, NULL, &m) > 0)
		report_format_obstacle(d, found, "The device is in use: mounted on ",
				       m.directory);
	if (is_swap_device(&st))
		report_format_obstacle(d, found, "The device is in use as swap", "");
	if (find_device_holder(&st, user, sizeof(user)))
		report_format_obstacle(d, found,
				       "The device is in use by another block device: ", user);
	*in_use = is_opened_exclusively(d->path);
	if (*in_use && found->count == before)
		report_format_obstacle(
			d, found, "The device is in use: ",
			"another program has opened it or one of its partitions exclusively");
}

static void check_image_file_use(const struct disk *d, struct obstacles *found)
{
	char loop[64];
	struct stat st;

	if (!fstat(d->fd, &st) && output_file_find_loop(&st, loop, sizeof(loop)))
		report_format_obstacle(
			d, found, "The image file is in use as the backing file of ", loop);
}

static int refuse_device(const struct disk *d, const struct obstacles *found,
			 const char *action)
{
	if (!found->count || found->is_overridden)
		return 0;
	if (!found->option)
		return fail(RF_EXIT_UNSAFE,
			    "%s: Nothing was written. Use a blank device that is not in use.",
			    d->path);
	return fail(RF_EXIT_UNSAFE, "%s: Nothing was written. To %s, use %s.", d->path, action,
		    found->option);
}

bool format_is_storage_host;

/* All hosts must read the same contents (assumption A5 in ringfence-protocol(7)). */
static int check_device_layers(const struct disk *d)
{
	char text[256];
	struct stat st;

	if (format_is_storage_host || !d->is_block_device)
		return 0;
	if (fstat(d->fd, &st))
		return disk_fail_io(d, -errno, "Failed to examine the device");
	if (!device_stack_is_unsafe(&host_device_stack, major(st.st_rdev), minor(st.st_rdev),
				    text, sizeof(text)))
		return *text ? fail(RF_EXIT_IO, "%s: %s Run this command as root.", d->path,
				    text)
			     : 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s: %s Nothing was written. Use a LUN as the quorum disk.%s", d->path,
		    text,
		    strcmp(tool.command, "init")
			    ? " If the nodes reach the device only through an NBD or iSCSI "
			      "server on this host, add --storage-host."
			    : "");
}

int format_check_device(const struct disk *d, struct format_overrides overrides, bool *in_use)
{
	struct obstacles data = {get_overwrite_option(), overrides.data, 0};
	struct obstacles use = {strcmp(tool.command, "format") ? NULL : "--ignore-busy",
				overrides.busy, 0};
	int rc = check_device_layers(d);

	*in_use = false;
	if (rc)
		return rc;
	if (d->is_block_device)
		check_block_device_use(d, &use, in_use);
	else
		check_image_file_use(d, &use);
	check_existing_area(d, &data);
	rc = check_signatures(d, &data);
	return rc ?: refuse_device(d, &use, "write to this device while it is in use")
		  ?: refuse_device(d, &data, "overwrite this device");
}

/* Fails if the area overlaps data in the range from `offset` to `end`. Returns an exit code. */
static int check_overlap_blank(const struct disk *d, const struct lun_area *area,
			       uint64_t offset, uint64_t end, const char *advice)
{
	const uint64_t from = MAX(offset, area->offset_bytes);
	const uint64_t to = MIN(end, area->offset_bytes + area->bytes);

	return from < to ? lun_check_area_blank(d, &(struct lun_area){from, to - from, false},
						advice)
			 : 0;
}

/*
 * Fails if the new area would destroy the data of a volume of the existing area. --force is
 * needed to replace any area, so it does not imply that this data may be lost too.
 */
static int check_volume_data_spared(const struct format_plan *p, unsigned i,
				    const struct lun_area *area)
{
	static const char advice[] =
		"`ringfence wipe` first. It belongs to the volume of the existing "
		"area. To keep it, give the new area the same size and place";
	const struct disk *d = &p->disk[i];
	uint64_t offset = 0, bytes = 0;

	/* The size of a corrupt area is unknown, so a volume can begin at the first boundary.
	 */
	if (d->found == FOUND_DAMAGED && !d->base_bytes)
		return check_overlap_blank(
			d, area, DATA_ALIGN_BYTES, d->size_bytes,
			"`blkdiscard -z` on that space. It may belong to the volume of the "
			"corrupt "
			"area. To keep it, give the new area the same size and place");
	if ((d->found != FOUND_GOOD && d->found != FOUND_COPY) ||
	    d->super.place == RF_PLACE_WHOLE)
		return 0;
	format_get_data_range(&d->super, d->size_bytes, d->base_bytes, &offset, &bytes);
	/*
	 * A volume that begins elsewhere looks empty, and a dedicated disk is later written
	 * anywhere. The start of the old volume must therefore be blank too.
	 */
	if (!d->super.disk_index && (i || area->is_whole || p->data_offset_bytes != offset)) {
		const int rc = check_overlap_blank(
			d, &(struct lun_area){offset, LUN_BLANK_BYTES, false}, offset,
			MIN(offset + bytes, d->size_bytes), advice);

		if (rc)
			return rc;
	}
	return check_overlap_blank(d, area, offset, offset + bytes, advice);
}

int format_check_blank(const struct format_plan *p, unsigned i, uint8_t place)
{
	const uint64_t bytes = p->super.area_strides * p->super.id.stride_bytes;
	/* `ringfence change` uses all the space before the data of the volume. */
	const struct lun_area area = {p->offset_bytes[i],
				      place == RF_PLACE_START ? p->data_offset_bytes : bytes,
				      place == RF_PLACE_WHOLE};

	return p->overrides.data
		       ? check_volume_data_spared(p, i, &area)
		       : lun_check_area_blank(&p->disk[i], &area, get_overwrite_option());
}
