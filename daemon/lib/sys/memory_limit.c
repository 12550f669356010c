/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads cgroup memory limits. The kernel describes the files in Documentation/admin-guide, in
 * cgroup-v2.rst and cgroup-v1/memory.rst.
 */
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "memory_limit.h"
#include "sysfs.h"

struct memory_controller {
	const char *marker; /* The text before the path in /proc/self/cgroup. */
	const char *mount, *usage, *limit[3];
	const char *reclaimable[4]; /* Keys in memory.stat. */
};

/* Version 1 comes first, because a hybrid host has no memory controller in version 2. */
static const struct memory_controller memory_controllers[] = {
	{":memory:",
	 "/sys/fs/cgroup/memory",
	 "memory.usage_in_bytes",
	 {"memory.limit_in_bytes"},
	 {"total_active_file", "total_inactive_file"}},
	{"0::",
	 "/sys/fs/cgroup",
	 "memory.current",
	 {"memory.max", "memory.high"},
	 {"active_file", "inactive_file", "slab_reclaimable"}},
};

static FILE *open_below(const char *directory, const char *name)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s/%s", directory, name);
	return fopen(path, "re");
}

static bool find_memory_cgroup(struct rf_memory_limit *m, const char *root, const char *marker)
{
	FILE *f = open_below(root, "proc/self/cgroup");
	char line[sizeof(m->cgroup)];
	const char *at = NULL;

	if (!f)
		return false;
	while (!at && fgets(line, sizeof(line), f))
		at = strstr(line, marker);
	fclose(f);
	if (!at)
		return false;
	at += strlen(marker);
	snprintf(m->cgroup, sizeof(m->cgroup), "%.*s", (int)strcspn(at, "\n"), at);
	return true;
}

/* Returns the number in a file, or `fallback` if the file is missing or contains "max". */
static uint64_t read_byte_count(const char *directory, const char *name, uint64_t fallback)
{
	char text[32];
	uint64_t bytes;

	return rf_sysfs_read_line(text, sizeof(text), "%s/%s", directory, name) &&
			       sscanf(text, "%" SCNu64, &bytes) == 1
		       ? bytes
		       : fallback;
}

/* Returns the size of the reclaimable caches, or UINT64_MAX if it is unknown. */
static uint64_t sum_reclaimable(const char *directory, const struct memory_controller *c)
{
	FILE *f = open_below(directory, "memory.stat");
	uint64_t sum = 0, bytes;
	char key[64];

	if (!f)
		return UINT64_MAX;
	while (fscanf(f, "%63s %" SCNu64, key, &bytes) == 2)
		for (const char *const *name = c->reclaimable; *name; name++)
			sum += strcmp(key, *name) ? 0 : bytes;
	fclose(f);
	return sum;
}

static bool is_cgroup_tight(struct rf_memory_limit *m, const char *root,
			    const struct memory_controller *c, uint64_t reserve_bytes)
{
	char directory[1024];
	uint64_t bytes;

	snprintf(directory, sizeof(directory), "%s%s%s", root, c->mount, m->cgroup);
	m->limit_bytes = UINT64_MAX;
	for (const char *const *name = c->limit; *name; name++) {
		bytes = read_byte_count(directory, *name, UINT64_MAX);
		m->limit_bytes = MIN(m->limit_bytes, bytes);
	}
	m->used_bytes = read_byte_count(directory, c->usage, 0);
	if (m->used_bytes + reserve_bytes <= m->limit_bytes)
		return false;
	bytes = sum_reclaimable(directory, c);
	m->used_bytes -= MIN(m->used_bytes, bytes);
	return m->used_bytes + reserve_bytes > m->limit_bytes;
}

bool rf_memory_find_tight_limit(struct rf_memory_limit *m, const char *root,
				uint64_t reserve_bytes)
{
	const struct memory_controller *c = memory_controllers;

	while (!find_memory_cgroup(m, root, c->marker))
		if (++c == memory_controllers + sizeof(memory_controllers) / sizeof(*c))
			return false;
	while (!is_cgroup_tight(m, root, c, reserve_bytes)) {
		char *slash = strrchr(m->cgroup, '/');

		if (!slash)
			return false;
		*slash = 0;
	}
	return true;
}
