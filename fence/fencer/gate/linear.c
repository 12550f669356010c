/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates, closes and removes the linear maps through which a service writes to its LUNs. A
 * closed map has an error table and never works again, so a filesystem that could not be
 * unmounted cannot write its stale cache in a later epoch.
 *
 * A map claims its LUN exclusively (open_table_device() in drivers/md/dm.c), which would
 * prevent a mount of the LUN itself. It therefore exists only while a service has asked for it.
 */
#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/block.h"
#include "fence/fencer/params.h"
#include "instance.h"
#include "local.h"
#include "ringfence/error.h"

/* A REVOKE waits this long for the I/O of all maps, and the shorter time for each further map.
 */
#define REVOKE_MS 2000u
#define REVOKE_MS_MIN 50u
#define CLOSE_COMMAND_MS 4000u
/* `ringfence grow` can replace the inactive table before it becomes live. */
#define CLOSE_ATTEMPTS 3u

/* Return 1 and store the size if the map passes I/O, 0 if it is closed or absent, or -errno. */
static int read_open_map(const char *name, uint64_t *sectors)
{
	struct rf_dm_table live;
	int r = rf_dm_get_table(name, &live), is_open = 0;

	*sectors = 0;
	for (unsigned i = 0; !r && i < live.target_count; i++) {
		is_open |= strcmp(live.target[i].type, "error") != 0;
		*sectors += live.target[i].sectors;
	}
	return r == -ENXIO ? 0 : r ?: is_open;
}

/*
 * Give a map an error table. The kernel swaps tables only when no I/O is in flight, so a live
 * error table proves the drain. Returns 0, or -errno with a message in `reply`.
 */
static int close_map(const char *name, uint32_t limit_ms, struct rf_fence_reply *reply)
{
	uint64_t sectors;
	int state = read_open_map(name, &sectors), r = 0;

	for (unsigned n = 0; state > 0 && !r && n < CLOSE_ATTEMPTS; n++) {
		struct rf_dm_table table = {0};

		rf_dm_table_add(&table, sectors, "error", "%s", "");
		r = rf_dm_preload(name, &table) ?: rf_dm_swap_visible_table(name, limit_ms);
		state = read_open_map(name, &sectors);
	}
	if (!state)
		return 0;
	r = state < 0 ? state : r ?: -EAGAIN;
	if (r == -ETIMEDOUT)
		rf_reply_set_text(reply,
				  "%.70s: Failed to close the map, because I/O is in flight. "
				  "Check the device and its paths",
				  name);
	else
		rf_reply_set_text(reply, "%.70s: Failed to close the map: %s", name,
				  rf_error_text(-r));
	return r;
}

static int report_unreadable(const char *path, int error, struct rf_fence_reply *reply)
{
	if (error == ENOENT)
		return 0;
	rf_reply_set_text(reply, "%.80s: Failed to read the maps of the service: %s", path,
			  rf_error_text(error));
	return -error;
}

/* A service writes the name before it creates the map, so an empty file has no map yet. */
static int close_listed_map(const char *directory, const char *file, uint64_t end_ms,
			    struct rf_fence_reply *reply)
{
	const uint64_t now_ms = rf_fencer_now_ms();
	char path[PATH_MAX], name[RF_GATE_NAME_BYTES];
	int count, error;
	FILE *f;

	snprintf(path, sizeof(path), "%s/%s", directory, file);
	f = fopen(path, "re");
	if (!f)
		return report_unreadable(path, errno, reply);
	count = fscanf(f, "%127s", name);
	error = ferror(f) ? errno : 0;
	fclose(f);
	if (count != 1)
		return error ? report_unreadable(path, error, reply) : 0;
	return close_map(name,
			 end_ms > now_ms + REVOKE_MS_MIN ? (uint32_t)(end_ms - now_ms)
							 : REVOKE_MS_MIN,
			 reply);
}

static int is_map_file(const struct dirent *entry)
{
	return !fnmatch("*.map", entry->d_name, 0);
}

static void linear_serve(void *state, const struct rf_fence_request *request,
			 struct rf_fence_reply *reply)
{
	const uint64_t end_ms = rf_fencer_now_ms() + REVOKE_MS;
	const char *directory = state;
	struct dirent **file = NULL;
	int count = scandir(directory, &file, is_map_file, alphasort);
	int r = count < 0 ? report_unreadable(directory, errno, reply) : 0;

	(void)request;
	for (int i = 0; i < count; i++) {
		const int closed = close_listed_map(directory, file[i]->d_name, end_ms, reply);

		if (closed)
			r = closed;
		free(file[i]);
	}
	free(file);
	reply->result = r ? RF_FENCE_FAILED : RF_FENCE_OK;
	reply->error = -r;
}

static int linear_start(void **state, char *const *params, char *err, size_t err_bytes)
{
	const char *directory = "";
	struct rf_param table[] = {{.key = "map", .path = &directory, .required = true},
				   {.key = NULL}};
	int rc = rf_params_parse("reservation", table, NULL, params, err, err_bytes);

	*state = rc ? NULL : strdup(directory);
	return rc ?: *state ? 0 : -ENOMEM;
}

/* The maps stay open when the fencer exits, because the next fencer may continue the epoch. */
const struct rf_driver rf_driver_linear_gate = {
	.start = linear_start,
	.serve = linear_serve,
	.stop = free,
};

static int create_map(const char *name, const char *device, struct rf_fence_reply *reply)
{
	const dev_t number = rf_block_device_number(device);
	struct rf_dm_table table = {0};
	struct rf_block block;

	if (!number || rf_block_find(&block, "/sys", number)) {
		rf_reply_set_text(reply, "%.100s is not a block device. Run `ringfence doctor`",
				  device);
		return -ENOTBLK;
	}
	rf_dm_table_add(&table, rf_block_read_u64(&block, "size"), "linear", "%u:%u 0",
			major(number), minor(number));
	return rf_dm_load(name, "", &table, false, reply->text, sizeof(reply->text));
}

int rf_linear_gate_command(char *const *args, struct rf_fence_reply *reply)
{
	unsigned count = 0;

	while (args[count])
		count++;
	if (count == 3 && !strcmp(args[0], "create"))
		return create_map(args[1], args[2], reply);
	if (count == 2 && !strcmp(args[0], "close"))
		return close_map(args[1], CLOSE_COMMAND_MS, reply);
	if (count == 2 && !strcmp(args[0], "remove"))
		return rf_dm_remove(args[1], reply->text, sizeof(reply->text));
	rf_reply_set_text(reply, "Invalid arguments. Use --map create NAME DEVICE, --map close "
				 "NAME or --map remove NAME");
	return -EINVAL;
}
