/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Determines how long this host's kernel can delay a write to a block device, given the
 * device's file name. See ringfence/flight.h.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "daemon/lib/sys/block.h"
#include "transport.h"
#include "walk.h"

struct target_list {
	char *text;
	size_t bytes, used;
};

/* Append a line for a dm target, unless its type is already listed. Returns 0 or -errno. */
static int list_dm_target(void *ctx, const char *type, const char *parameters)
{
	struct target_list *list = ctx;

	for (const char *line = list->text; *line; line = strchr(line, '\n') + 1)
		if (!strncmp(line, type, strlen(type)) && line[strlen(type)] == ' ')
			return 0;
	/*
	 * Keep only the start of a multipath table's arguments. The caller needs only the
	 * feature queue_if_no_path, which is listed near the start.
	 */
	list->used += (size_t)snprintf(list->text + list->used, list->bytes - list->used,
				       "%s %.512s\n", type,
				       strcmp(type, "multipath") ? "" : parameters);
	return list->used < list->bytes ? 0 : -E2BIG;
}

static int read_dm_table(__u32 major, __u32 minor, char *text, size_t bytes)
{
	struct target_list list = {.text = text, .bytes = bytes};

	text[0] = 0;
	return rf_dm_visit_targets(makedev(major, minor), RF_DM_TABLE, list_dm_target, &list);
}

static int stat_block_device(const char *path, struct stat *st)
{
	if (stat(path, st))
		return -errno;
	return S_ISBLK(st->st_mode) ? 0 : -ENOTBLK;
}

int rf_transport_of(const char *path, struct rf_transport *t)
{
	struct stat st;
	int rc = stat_block_device(path, &st);

	memset(t, 0, sizeof(*t));
	if (rc)
		return rc;
	return rf_transport_find("/sys", major(st.st_rdev), minor(st.st_rdev), read_dm_table,
				 t);
}

static int find_inflight_by_path(const char *path, struct stat *st, struct rf_flight *f)
{
	int rc = stat_block_device(path, st);

	memset(f, 0, sizeof(*f));
	if (rc)
		return rc;
	return rf_flight_find("/sys", major(st->st_rdev), minor(st->st_rdev), read_dm_table, f);
}

int rf_flight_of(const char *path, struct rf_flight *f)
{
	struct stat st;

	return find_inflight_by_path(path, &st, f);
}

/*
 * Return true if dm-ringfence submits writes in the root cgroup, which exempts them from I/O
 * limits. Module versions before 1.3 do not, and lack the module parameter that reports this.
 */
static bool module_uses_root_cgroup(void)
{
	char value[8];

	return rf_walk_read_attribute(value, sizeof(value),
				      "/sys/module/dm_ringfence/parameters", "root_cgroup") &&
	       *value == 'Y';
}

int rf_flight_below_gate(const char *path, bool is_flakey, struct rf_flight *f)
{
	struct stat st;
	int r = find_inflight_by_path(path, &st, f);

	if (!r)
		rf_flight_find_throttle("/sys", major(st.st_rdev), minor(st.st_rdev),
					!is_flakey && module_uses_root_cgroup(), f);
	return r;
}
