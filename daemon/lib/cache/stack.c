/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Walks the stack of a block device. See stack.h. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "stack.h"

int rf_stack_scan_all(struct rf_stack_scan *scan)
{
	const int rc = rf_mounts_load(&scan->mounts);

	return rf_loop_devices_load(&scan->loops, &scan->mounts) ?: rc;
}

int rf_stack_scan_devices(struct rf_stack_scan *scan)
{
	scan->mounts = (struct rf_mounts){};
	return rf_loop_devices_load(&scan->loops, NULL);
}

void rf_stack_scan_free(struct rf_stack_scan *scan)
{
	rf_loop_devices_free(&scan->loops);
	rf_mounts_free(&scan->mounts);
}

struct walk_state {
	const struct rf_stack_walk *walk;
	bool is_on_paths; /* The only holder of a path is the map at which the walk started. */
	int error;
};

static void note_walk_error(struct walk_state *s, int rc)
{
	if (!s->error && rc != -ENOENT)
		s->error = rc;
}

static bool has_device_node(const struct rf_stack_device *d)
{
	struct stat st;

	return d->link == RF_STACK_GIVEN ||
	       (!stat(d->path, &st) && S_ISBLK(st.st_mode) && st.st_rdev == d->number);
}

static int call_visitor(const struct rf_stack_walk *w, struct rf_stack_device *d)
{
	int rc;

	d->fd = -1;
	if (w->access != RF_STACK_SYSFS && !has_device_node(d))
		return 0;
	if (w->access == RF_STACK_OPEN && (d->fd = open(d->path, O_RDONLY | O_CLOEXEC)) < 0)
		return errno == ENXIO || errno == ENODEV || errno == ENOMEDIUM ? 0 : -errno;
	rc = w->visit(d, w->ctx);
	if (d->fd >= 0)
		close(d->fd);
	return rc;
}

static void walk_device(struct walk_state *s, struct rf_stack_device *d);

static void walk_linked_device(struct walk_state *s, const struct rf_stack_device *origin,
			       const struct rf_block *block, enum rf_stack_link link)
{
	char path[NAME_MAX + sizeof("/dev/")];
	struct rf_stack_device d = {.block = block,
				    .path = path,
				    .name = rf_block_name(block),
				    .number = rf_block_number(block),
				    .link = link,
				    .origin = origin};

	if (!d.number) {
		note_walk_error(s, errno == ENODEV ? 0 : -errno);
		return;
	}
	/* Equal paths in two mount namespaces can make a loop device seem to be on itself. */
	for (; origin; origin = origin->origin)
		if (origin->number == d.number)
			return;
	snprintf(path, sizeof(path), "/dev/%s", d.name);
	for (char *slash = path; (slash = strchr(slash, '!'));)
		*slash = '/';
	walk_device(s, &d);
}

/* Returns the number of devices that have the relation to `d`. */
static unsigned walk_related_devices(struct walk_state *s, const struct rf_stack_device *d,
				     enum rf_block_relation relation, enum rf_stack_link link)
{
	struct rf_block_iter related;

	rf_block_iter_begin(&related, d->block, relation);
	while (rf_block_iter_next(&related))
		walk_linked_device(s, d, &related.block, link);
	note_walk_error(s, rf_block_iter_end(&related));
	return related.count;
}

static void walk_loop_devices(struct walk_state *s, struct rf_stack_device *d)
{
	const struct rf_stack_scan *scan = s->walk->scan;
	struct rf_block block;

	rf_each_loop_device (&scan->loops, l)
		if (rf_loop_device_is_on(l, &scan->mounts, d->number) &&
		    !rf_block_find(&block, "/sys", l->number)) {
			block.depth = d->block->depth + 1;
			walk_linked_device(s, d, &block, RF_STACK_LOOP);
			d->loops++;
		}
}

static void walk_device(struct walk_state *s, struct rf_stack_device *d)
{
	if (s->walk->is_excluded && s->walk->is_excluded(d))
		return;
	if (!d->block->is_missing) {
		if (!s->is_on_paths)
			d->holders =
				walk_related_devices(s, d, RF_BLOCK_HOLDERS, RF_STACK_HOLDER);
		d->has_partitions =
			walk_related_devices(s, d, RF_BLOCK_PARTITIONS, RF_STACK_PARTITION);
		if (s->walk->scan)
			walk_loop_devices(s, d);
	}
	note_walk_error(s, call_visitor(s->walk, d));
}

static int start_walk(struct walk_state *s, const char *path)
{
	struct rf_block block = {.is_missing = true};
	struct rf_stack_device d = {.block = &block, .path = path, .name = ""};
	struct stat st;

	if (stat(path, &st))
		return errno == ENOENT ? 0 : -errno;
	if (S_ISBLK(st.st_mode)) {
		d.number = st.st_rdev;
		note_walk_error(s, rf_block_find(&block, "/sys", d.number));
	}
	if (!block.is_missing)
		d.name = rf_block_name(&block);
	if (!s->is_on_paths)
		walk_device(s, &d);
	else if (!block.is_missing)
		walk_related_devices(s, &d, RF_BLOCK_SLAVES, RF_STACK_PATH);
	return s->error;
}

int rf_stack_visit(const struct rf_stack_walk *walk, const char *path)
{
	return start_walk(&(struct walk_state){.walk = walk}, path);
}

int rf_stack_visit_paths(const struct rf_stack_walk *walk, const char *path)
{
	return start_walk(&(struct walk_state){.walk = walk, .is_on_paths = true}, path);
}

/* kpartx gives its maps this prefix (dm_addmap() in kpartx/devmapper.c). */
bool rf_stack_is_partition(const struct rf_stack_device *d)
{
	return d->link == RF_STACK_PARTITION ||
	       (d->link == RF_STACK_HOLDER &&
		rf_block_matches(d->block, "dm/uuid", "part[0-9]*"));
}
