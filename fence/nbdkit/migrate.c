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

#define WAIT_S 2 /* for another thread that looks: its disk may hang */

struct successor {
	struct rf_area area;
	struct rf_area *before; /* never freed: a read may hang in it */
};

static pthread_mutex_t looking = PTHREAD_MUTEX_INITIALIZER;

struct rf_area *rf_area_now(struct rf_target *t)
{
	struct rf_area *a = atomic_load(&t->successor);

	return a ? a : &t->area;
}

static bool open_from(const struct rf_area *now, struct rf_area *a, uint64_t successor)
{
	char err[512];

	a->way.successor = successor;
	for (unsigned i = 0; i < now->disks; i++)
		rf_area_add(a, now->disk[i].path, err, sizeof(err));
	if (rf_area_open(a, err, sizeof(err)) == 0)
		return rf_uuid_same(a->origin, now->origin);
	if (a->way.routed)
		nbdkit_error(
			"%s; attach the new quorum disks here, or link them in " RF_DISK_LINKS,
			err);
	return false;
}

/* Other threads may still use the descriptors: those stay, and lead nowhere. */
static void let_go(struct rf_area *a)
{
	int nowhere = open("/dev/null", O_RDONLY | O_CLOEXEC);

	for (unsigned i = 0; i < a->disks && nowhere >= 0; i++)
		if (a->disk[i].fd >= 0)
			dup3(nowhere, a->disk[i].fd, O_CLOEXEC);
	if (nowhere >= 0)
		close(nowhere);
}

static void renew(struct rf_target *t)
{
	struct successor *s = calloc(1, sizeof(*s));

	if (!s)
		return;
	s->before = rf_area_now(t);
	if (open_from(s->before, &s->area, 0) && s->area.changes > s->before->changes) {
		nbdkit_debug("the area has moved to %s", s->area.disk[0].path);
		atomic_store(&t->successor, &s->area);
		let_go(s->before);
		return;
	}
	rf_area_close(&s->area);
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

bool rf_area_reached(struct rf_target *t, uint64_t area)
{
	struct rf_area proposed = {.known = false};
	bool all;

	if (rf_uuid_short(rf_area_now(t)->id.area) != area)
		rf_area_renew(t);
	if (rf_uuid_short(rf_area_now(t)->id.area) == area)
		return true;
	all = open_from(rf_area_now(t), &proposed, area) &&
	      rf_uuid_short(proposed.id.area) == area;
	for (unsigned i = 0; i < proposed.disks; i++)
		all &= proposed.disk[i].fd >= 0;
	rf_area_close(&proposed);
	return all;
}

void rf_claim_now(struct rf_target *t, uint32_t volume, const struct rf_owner *o,
		  bool need_open, struct rf_claim_read *out)
{
	struct rf_area *a;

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
