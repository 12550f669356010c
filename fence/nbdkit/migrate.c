/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * An area that is changed while the target serves. Latches, connections and names stay: only
 * the place changes at which a newer epoch is looked up. To stay too long is safe, since a
 * sealed area lets nobody in; to go too early is not (rule FOUNDED).
 */
#include "plugin.h"

#include <fcntl.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#define NBDKIT_API_VERSION 2
#include <nbdkit-plugin.h>

#include "daemon/lib/area/redirect.h"

#define WAIT_S 2 /* for another thread that looks: its disk may hang */

struct successor {
	struct rf_served_area served;
	struct rf_served_area *before; /* never freed: a read may hang in it */
};

static pthread_mutex_t looking = PTHREAD_MUTEX_INITIALIZER;

struct rf_served_area *rf_area_now(struct rf_target *t)
{
	struct rf_served_area *a = atomic_load(&t->successor);

	return a ? a : &t->initial;
}

static bool open_from(const struct rf_area *now, struct rf_served_area *a, uint64_t successor)
{
	char err[512];

	if (rf_served_open(a, &now->disks, successor, err, sizeof(err)) == 0)
		return rf_uuid_same(rf_super_origin(&a->area.super),
				    rf_super_origin(&now->super));
	if (a->area.is_redirected)
		nbdkit_error(
			"%s; attach the new quorum disks here, or link them in " RF_DISK_LINKS,
			err);
	return false;
}

/* Other threads may still use the descriptors: those stay, and lead nowhere. */
static void let_go(struct rf_served_area *a)
{
	int nowhere = open("/dev/null", O_RDONLY | O_CLOEXEC);
	uint32_t present;

	if (nowhere < 0)
		return;
	pthread_mutex_lock(&a->lock);
	present = a->area.present;
	pthread_mutex_unlock(&a->lock);
	rf_each_disk (&a->area.store, present, d)
		dup3(nowhere, a->area.fd[d], O_CLOEXEC);
	close(nowhere);
}

static void renew(struct rf_target *t)
{
	struct successor *s = calloc(1, sizeof(*s));

	if (!s)
		return;
	s->before = rf_area_now(t);
	if (open_from(&s->before->area, &s->served, 0) &&
	    s->served.area.super.changes > s->before->area.super.changes) {
		nbdkit_debug("the area has moved to %s", s->served.area.disks.disk[0]);
		atomic_store(&t->successor, &s->served);
		let_go(s->before);
		return;
	}
	rf_area_close(&s->served.area);
	free(s);
}

void rf_area_renew(struct rf_target *t)
{
	const struct timespec until = {.tv_sec = time(NULL) + WAIT_S};

	if (pthread_mutex_timedlock(&looking, &until) != 0)
		return;
	renew(t);
	pthread_mutex_unlock(&looking);
}

static uint64_t short_area_id(const struct rf_served_area *a)
{
	return rf_uuid_short(a->area.super.id.area);
}

bool rf_area_reached(struct rf_target *t, uint64_t area)
{
	struct rf_served_area proposed;
	bool all;

	if (short_area_id(rf_area_now(t)) != area)
		rf_area_renew(t);
	if (short_area_id(rf_area_now(t)) == area)
		return true;
	all = open_from(&rf_area_now(t)->area, &proposed, area) &&
	      short_area_id(&proposed) == area &&
	      __builtin_popcount(proposed.area.present) == proposed.area.super.disk_count;
	rf_area_close(&proposed.area);
	return all;
}

void rf_claim_now(struct rf_target *t, uint32_t volume, const struct rf_owner *o,
		  bool need_open, struct rf_claim_read *out)
{
	struct rf_served_area *a;

	do {
		a = rf_area_now(t);
		if (o)
			rf_claim_read(a, volume, o, need_open, out);
		else
			rf_claim_look(a, volume, out);
		if (out->moved && out->disks_whole < out->majority)
			rf_area_renew(t);
	} while (a != rf_area_now(t));
}
