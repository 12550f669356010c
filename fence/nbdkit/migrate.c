/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Switches the NBD server to the new quorum area after `ringfence change`. From then on, the
 * server verifies new epochs in the new area. Epoch locks, connections and export names are not
 * affected.
 *
 * The server must wait until the epochs have been copied to the new area (rule AREA_POPULATED).
 * Any later time is safe, because the change blocks all further elections in the old area.
 */
#include "plugin.h"

#include <fcntl.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "daemon/lib/area/redirect.h"

/*
 * Only one thread at a time checks for a new quorum area. Other threads wait at most this many
 * seconds for it, because it may hang on a disk.
 */
#define WAIT_S 2

struct migrated_area {
	struct rf_served_area served;
	/*
	 * The in-memory state of the quorum area that was in use before the migration. This
	 * memory is never freed, because a hung disk read may still use it.
	 */
	struct rf_served_area *old_area;
};

static pthread_mutex_t migration_lock = PTHREAD_MUTEX_INITIALIZER;

struct rf_served_area *rf_migrate_current_area(struct rf_target *t)
{
	struct rf_served_area *a = atomic_load(&t->new_area);

	return a ? a : &t->initial;
}

static bool open_new_area(const struct rf_area *now, struct rf_served_area *a,
			  uint64_t new_area)
{
	char err[512];

	if (rf_served_open(a, &now->disks, new_area, err, sizeof(err)) == 0)
		return rf_uuid_equal(rf_super_origin(&a->area.super),
				     rf_super_origin(&now->super));
	if (a->area.is_redirected)
		nbdkit_error("%s. Attach the new quorum disks to this host, or create links to "
			     "them in " RF_DISK_LINKS,
			     err);
	return false;
}

/*
 * Releases the disks of the old area. Other threads may still use the file descriptors, so they
 * are redirected to /dev/null instead of being closed.
 */
static void detach_old_disks(struct rf_served_area *a)
{
	int null_fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
	uint32_t present;

	if (null_fd < 0)
		return;
	pthread_mutex_lock(&a->lock);
	present = a->area.present;
	pthread_mutex_unlock(&a->lock);
	rf_for_each_disk (&a->area.store, present, d)
		dup3(null_fd, a->area.fd[d], O_CLOEXEC);
	close(null_fd);
}

static void switch_to_new_area(struct rf_target *t)
{
	struct migrated_area *s = calloc(1, sizeof(*s));

	if (!s)
		return;
	s->old_area = rf_migrate_current_area(t);
	if (open_new_area(&s->old_area->area, &s->served, 0) &&
	    s->served.area.super.changes > s->old_area->area.super.changes) {
		nbdkit_debug("The quorum area has moved to %s.", s->served.area.disks.disk[0]);
		atomic_store(&t->new_area, &s->served);
		detach_old_disks(s->old_area);
		return;
	}
	rf_area_close(&s->served.area);
	free(s);
}

void rf_migrate_refresh_area(struct rf_target *t)
{
	const struct timespec until = {.tv_sec = time(NULL) + WAIT_S};

	if (pthread_mutex_timedlock(&migration_lock, &until) != 0)
		return;
	switch_to_new_area(t);
	pthread_mutex_unlock(&migration_lock);
}

static uint64_t short_area_id(const struct rf_served_area *a)
{
	return rf_uuid_short(a->area.super.id.area);
}

bool rf_migrate_can_reach(struct rf_target *t, uint64_t area)
{
	struct rf_served_area proposed;
	bool all;

	if (short_area_id(rf_migrate_current_area(t)) != area)
		rf_migrate_refresh_area(t);
	if (short_area_id(rf_migrate_current_area(t)) == area)
		return true;
	all = open_new_area(&rf_migrate_current_area(t)->area, &proposed, area) &&
	      short_area_id(&proposed) == area &&
	      __builtin_popcount(proposed.area.present) == proposed.area.super.disk_count;
	rf_area_close(&proposed.area);
	return all;
}

void rf_migrate_read_claim(struct rf_target *t, uint32_t volume, const struct rf_owner *o,
			   bool need_open, struct rf_claim_read *out)
{
	struct rf_served_area *a;

	do {
		a = rf_migrate_current_area(t);
		if (o)
			rf_claim_read(a, volume, o, need_open, out);
		else
			rf_claim_read_facts(a, volume, out);
		if (out->may_have_migrated && out->disks_intact < out->majority)
			rf_migrate_refresh_area(t);
	} while (a != rf_migrate_current_area(t));
}
