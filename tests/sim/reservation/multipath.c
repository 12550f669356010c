/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the disks of a LUN, udev, multipathd and the multipath device. This file replaces
 * paths.c, path_guard.c, multipath.c and the kernel's side of hold.h in
 * fence/fencer/reservation.
 *
 * A reload activates every disk that is not held, whatever the fencer has asked of multipathd.
 * It misses only a new disk that udev is still processing (path_discovery() in
 * libmultipath/discovery.c).
 */
#include <errno.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "fence/fencer/reservation/hold.h"
#include "fence/fencer/reservation/multipath.h"
#include "fence/fencer/reservation/path_guard.h"
#include "world.h"

#define GUARD_POLL_US (200 * MS)
#define UDEV_POLL_US (100 * MS)
#define UDEV_DELAY_US (60 * SECOND)

static uint64_t last_diskseq;

static void log_in(struct path *p)
{
	p->nexus = (unsigned)target_login(&lun, p->host->number, p->group);
}

void paths_begin(struct host *h)
{
	last_diskseq = h->number ? last_diskseq : 0;
	for_each_path (p, h) {
		const unsigned i = (unsigned)(p - h->path);

		*p = (struct path){
			.host = h, .minor = i, .group = mix.shares_group && i ? i - 1 : i};
		log_in(p);
	}
	paths_boot(h);
}

void paths_boot(struct host *h)
{
	for_each_path (p, h) {
		*p = (struct path){.host = h,
				   .nexus = p->nexus,
				   .group = p->group,
				   .minor = p->minor,
				   .diskseq = ++last_diskseq,
				   .cut = p->cut,
				   .is_offline = p->cut,
				   .is_in_map = true};
		if (h->boots && (mix.forgets_sessions || one_in(2)) && array_has_room())
			log_in(p);
	}
}

static void activate(struct path *p)
{
	p->is_in_map = true;
	/* multipathd restores its setting no_path_retry with the first path. */
	p->is_new = p->is_failed = p->host->fails_without_path = false;
	writers_wake(p->host);
}

static void on_guard_poll(void *host, uint64_t arg)
{
	struct host *h = host;

	(void)arg;
	if (h->paused_until > now || h->frozen_until > now)
		schedule_event(GUARD_POLL_US, on_guard_poll, h, 0);
	else if (h->has_guard)
		for_each_path (p, h)
			p->is_failed |= p->is_guarded;
}

void reload_map(void *host, uint64_t arg)
{
	struct host *h = host;

	(void)arg;
	trace("host %u: its map is reloaded", h->number + 1);
	for_each_path (p, h)
		if (!p->is_held && !p->is_offline && !p->is_new)
			activate(p);
	schedule_event(rng_below(&sim_rng, GUARD_POLL_US), on_guard_poll, h, 0);
}

static void on_session_failure(void *path, uint64_t arg)
{
	struct path *p = path;

	(void)arg;
	p->is_offline = p->cut;
}

void path_cut(struct path *p)
{
	trace("host %u: path %u is cut", p->host->number + 1, p->minor);
	p->cut = true;
	p->outages++;
	p->is_guarded |= p->host->guards_sessions;
	p->is_failed |= p->is_guarded;
	schedule_event(draw_time(100, SECOND), on_session_failure, p, 0);
}

/* Follows rf_pr_hold_new_path(). */
static void hold_new_disk(struct path *disk)
{
	for_each_path (p, disk->host)
		if (!disk->is_held && !disk->is_offline && (p->is_held || p->lost_diskseq)) {
			trace("host %u: udev holds path %u", p->host->number + 1, disk->minor);
			disk->held_key = p->is_held ? p->held_key : p->lost_key;
			disk->is_held = disk->is_withdrawn = true;
		}
}

/* Runs one round of the udev helper await-key. */
static void on_udev_poll(void *path, uint64_t diskseq)
{
	struct path *p = path;
	const bool is_paused = p->host->frozen_until > now;

	if (p->diskseq != diskseq || !p->is_new)
		return;
	if (!is_paused && !p->is_ready && !p->was_held_by_udev) {
		hold_new_disk(p);
		p->was_held_by_udev = p->is_held;
	}
	if (is_paused || (!p->is_ready && p->host->has_guard && now < p->udev_deadline))
		schedule_event(UDEV_POLL_US, on_udev_poll, p, diskseq);
	else if (p->is_held)
		p->is_new = false;
	else
		activate(p);
}

/* The session of a new disk may be new to the array, or may still have its registration. */
static void replace_disk(struct path *p)
{
	if (p->is_held) {
		p->lost_diskseq = p->diskseq;
		p->lost_key = p->held_key;
	}
	p->diskseq = ++last_diskseq;
	p->is_new = true;
	p->is_in_map = p->is_held = p->is_withdrawn = p->is_guarded = false;
	p->needs_fail = p->sends_flushes = false;
	p->host->has_new_disk = true;
	fencer_wake(p->host);
	p->is_ready = p->was_held_by_udev = false;
	p->udev_deadline = now + UDEV_DELAY_US;
	schedule_event(draw_time(MS, 20 * MS), on_udev_poll, p, p->diskseq);
}

void path_restore(void *path, uint64_t is_new_disk)
{
	struct path *p = path;

	is_new_disk &= !mix.array.nvme && !p->lost_diskseq;
	p->cut = p->is_offline = false;
	p->errors++;
	if ((mix.forgets_sessions || (is_new_disk && one_in(2))) && array_has_room())
		log_in(p);
	trace("host %u: path %u is back as nexus %u%s", p->host->number + 1, p->minor, p->nexus,
	      is_new_disk ? " with a new disk" : "");
	if (is_new_disk)
		replace_disk(p);
	else if (p->is_in_map && !p->is_guarded)
		activate(p);
}

/* The following functions list the disks. */

static struct path *find_disk(const struct rf_pr_blockdev *disk)
{
	struct path *p = &running->host->path[disk->minor];

	return p->diskseq == disk->diskseq ? p : NULL;
}

static struct rf_pr_blockdev describe_disk(const struct path *p, bool has_map)
{
	return (struct rf_pr_blockdev){.name = {'s', 'd', (char)('a' + p->minor)},
				       .major = DISK_MAJOR,
				       .minor = p->minor,
				       .diskseq = p->diskseq,
				       .map = has_map && !mix.array.nvme ? MAP_NUMBER : 0,
				       .is_nvme = mix.array.nvme,
				       .errors = mix.array.nvme ? 0 : p->errors,
				       .is_offline = p->is_offline};
}

static int append_disk(const struct path *p, bool has_map, struct rf_pr_blockdev *node,
		       int count)
{
	for (int i = 0; i < count; i++)
		if (node[i].minor == p->minor)
			return count;
	node[count] = describe_disk(p, has_map);
	return count + 1;
}

int rf_pr_find_blockdevs(const char *sysfs, uint32_t major, uint32_t minor,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], char *err,
			 size_t err_bytes)
{
	int count = 0;

	(void)sysfs, (void)major, (void)minor;
	for_each_path (p, running->host)
		if (p->is_in_map)
			count = append_disk(p, true, node, count);
	if (!count && err_bytes)
		*err = 0;
	return count ?: -ENODEV;
}

int rf_pr_find_withdrawn(dev_t device, const char *wwid, struct rf_pr_blockdev *node, int count)
{
	(void)device, (void)wwid;
	for_each_path (p, running->host)
		if (p->is_withdrawn)
			count = append_disk(p, true, node, count);
	return count;
}

int rf_pr_find_same_wwid(const char *sysfs, const char *wwid,
			 struct rf_pr_blockdev node[RF_PR_PATHS_MAX], int count)
{
	(void)sysfs, (void)wwid;
	for_each_path (p, running->host)
		count = append_disk(p, false, node, count);
	return count;
}

int rf_pr_find_lost_holds(dev_t device, const char *wwid, struct rf_pr_blockdev *node)
{
	int count = 0;

	(void)device, (void)wwid;
	for_each_path (p, running->host)
		if (p->lost_diskseq) {
			node[count] = describe_disk(p, false);
			node[count++].diskseq = p->lost_diskseq;
		}
	return count;
}

bool rf_pr_is_withdrawn(const struct rf_pr_blockdev *disk)
{
	const struct path *p = &running->host->path[disk->minor];

	return find_disk(disk) ? p->is_withdrawn : p->lost_diskseq == disk->diskseq;
}

struct rf_pr_nexus rf_pr_read_nexus(const char *sysfs, const struct rf_pr_blockdev *disk)
{
	(void)sysfs;
	if (mix.array.nvme || mix.hides_ports)
		return (struct rf_pr_nexus){0};
	return (struct rf_pr_nexus){1, 1 + running->host->path[disk->minor].group};
}

/* The following functions are the operations of a hold. */

static void run_hold_operation(void)
{
	pass_boundary(true);
	fiber_sleep(draw_time(100, 10 * MS));
}

/* A reload waits for the requests in flight. */
static int withdraw_disks(void *host, const struct rf_pr_blockdev *const disk[], unsigned count)
{
	(void)host;
	if (mix.array.nvme)
		return -EOPNOTSUPP;
	run_hold_operation();
	running->host->is_suspended = true;
	while (running->host->in_flight)
		fiber_sleep(20 * MS);
	running->host->is_suspended = false;
	for (unsigned i = 0; i < count; i++) {
		struct path *p = find_disk(disk[i]);

		if (p) {
			p->host->fails_without_path &= !p->is_in_map;
			p->is_withdrawn = true;
			p->is_in_map = false;
		}
	}
	pass_boundary(true);
	return 0;
}

static int restore_disk(void *host, const struct rf_pr_blockdev *disk)
{
	struct path *p;

	(void)host;
	run_hold_operation();
	p = find_disk(disk);
	if (!p || !p->is_withdrawn)
		return 0;
	if (p->is_held || (p->is_offline && !p->is_in_map))
		return p->is_held ? -EBUSY : -ENXIO;
	trace("host %u: path %u returns to the map", p->host->number + 1, p->minor);
	p->is_withdrawn = false;
	activate(p);
	pass_boundary(true);
	return 0;
}

static int claim_disk(void *host, const struct rf_pr_blockdev *disk, uint64_t key)
{
	struct path *p;

	(void)host;
	run_hold_operation();
	p = find_disk(disk);
	if (!p || p->is_offline)
		return -ENXIO;
	if (p->is_in_map || p->is_held)
		return -EBUSY;
	trace("host %u: holds path %u", p->host->number + 1, p->minor);
	counters.holds++;
	p->is_held = true;
	p->held_key = key;
	pass_boundary(true);
	return 0;
}

static int find_claim(void *host, const struct rf_pr_blockdev *disk, uint64_t *key)
{
	const struct path *p = &running->host->path[disk->minor];

	(void)host;
	*key = find_disk(disk) ? p->held_key : p->lost_key;
	return find_disk(disk) ? p->is_held : p->lost_diskseq == disk->diskseq;
}

static int unclaim_disk(void *host, const struct rf_pr_blockdev *disk)
{
	struct path *p = &running->host->path[disk->minor];

	(void)host;
	run_hold_operation();
	trace("host %u: ends the hold of path %u", p->host->number + 1, p->minor);
	if (find_disk(disk))
		p->is_held = false;
	else if (p->lost_diskseq == disk->diskseq)
		p->lost_diskseq = 0;
	pass_boundary(true);
	return 0;
}

static const struct rf_pr_hold_ops hold_ops = {.withdraw = withdraw_disks,
					       .restore = restore_disk,
					       .claim = claim_disk,
					       .find_claim = find_claim,
					       .unclaim = unclaim_disk};
const struct rf_pr_holds rf_pr_kernel_holds = {.ops = &hold_ops};

int rf_pr_multipath_set_queueing(dev_t map, bool is_queueing)
{
	(void)map;
	if (running->host->fails_without_path == is_queueing)
		trace("host %u: sets queueing to %d", running->host->number + 1, is_queueing);
	running->host->fails_without_path = !is_queueing;
	fail_writes_without_path(running->host);
	return 0;
}

/* The following functions implement path_guard.h. Its state outlasts a fencer process. */

struct rf_pr_guard *rf_pr_guard_create(void)
{
	running->host->has_guard = true;
	return (struct rf_pr_guard *)running->host;
}

void rf_pr_guard_watch(struct rf_pr_guard *g, const struct rf_pr_watch *w)
{
	((struct host *)g)->guards_sessions = w->guards_sessions;
	for (unsigned i = 0; i < w->count; i++) {
		struct path *p = find_disk(w->path[i]);

		if (!p)
			continue;
		p->is_ready = (w->path[i]->map || !w->lacks_key[i]) && !p->is_withdrawn;
		if (!w->path[i]->map)
			continue;
		p->is_guarded |=
			(w->guards_sessions && p->cut) || (w->needs_fail[i] && !p->needs_fail);
		p->is_failed |= p->is_guarded;
		p->needs_fail = w->needs_fail[i];
	}
}

struct rf_pr_guard_state rf_pr_guard_get_state(struct rf_pr_guard *g,
					       const struct rf_pr_blockdev *disk)
{
	const struct path *p = &((struct host *)g)->path[disk->minor];

	return (struct rf_pr_guard_state){.outages = p->outages,
					  .is_failed = p->is_guarded,
					  .is_down = p->is_guarded && p->cut};
}

void rf_pr_guard_admit(struct rf_pr_guard *g, const struct rf_pr_blockdev *disk,
		       uint32_t outages)
{
	struct path *p = find_disk(disk);

	(void)g;
	if (!p || !p->is_guarded || p->outages != outages)
		return;
	p->is_guarded = p->needs_fail = false;
	if (p->is_in_map)
		activate(p);
}

void guard_exits(struct host *h)
{
	h->has_guard = h->guards_sessions = h->is_suspended = false;
	for_each_path (p, h)
		p->needs_fail = false;
}

void rf_pr_guard_destroy(struct rf_pr_guard *g)
{
	guard_exits((struct host *)g);
}
