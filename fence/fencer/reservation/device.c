/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements ops.h for a real device. The commands are in device_jobs.c.
 *
 * The path devices stay open, because closing a writable descriptor makes udev probe the
 * device.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <time.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "admission.h"
#include "device.h"
#include "fence/fencer/worker.h"
#include "hold_worker.h"
#include "host_activity.h"
#include "marks.h"
#include "multipath.h"
#include "path_guard.h"
#include "restrict.h"
#include "ringfence/error.h"

/* The description of the array is read again after this time, and when a path appears. */
#define DESCRIPTION_MS 5000u
#define NEW_PATH_WINDOW_MS 60000u
#define PROBE_MS 7000u
#define BRIEF_PROBE_MS 200u
#define POOL_PROBE_MS 3000u /* The other requests of a pool wait for a test of the queues. */

struct rf_pr_dev *rf_pr_dev_create(const char *name, bool (*urgent)(void))
{
	struct rf_pr_dev *d = calloc(1, sizeof(*d));

	if (d) {
		d->name = name;
		d->has_urgent_request = urgent;
		d->array.target = rf_array_find_target("", "", "", false);
	}
	return d;
}

static uint64_t dev_now_ms(void *dev)
{
	(void)dev;
	return (uint64_t)rf_boot_ms();
}

void rf_pr_dev_wait_for_each_path(struct rf_pr_dev *d)
{
	d->waits_for_each_path = true;
}

void rf_pr_dev_use_for_pool(struct rf_pr_dev *d)
{
	d->array.is_pool = true;
}

void rf_pr_dev_set_drain(struct rf_pr_dev *d, enum rf_array_drain drain)
{
	d->array.drain = drain;
}

void rf_pr_dev_set_revision(struct rf_pr_dev *d, const char *revision)
{
	snprintf(d->array.revision, sizeof(d->array.revision), "%s", revision);
}

void rf_pr_dev_expect_new_path(struct rf_pr_dev *d)
{
	d->new_path_until_ms = dev_now_ms(NULL) + NEW_PATH_WINDOW_MS;
}

void rf_pr_dev_free(struct rf_pr_dev *d)
{
	for (unsigned i = 0; i < d->path_count; i++)
		rf_pr_dev_release_path(d->path[i]);
	while (d->aborts) {
		struct rf_pr_dev_path *p = d->aborts;

		d->aborts = p->next;
		rf_pr_dev_release_path(p);
	}
	if (d->guard)
		rf_pr_guard_destroy(d->guard);
	if (d->holds)
		rf_pr_hold_worker_destroy(d->holds);
	if (d->probe)
		rf_pr_queue_probe_destroy(d->probe);
	free(d);
}

static struct rf_pr_dev_path *create_path(const struct rf_pr_dev *d,
					  const struct rf_pr_blockdev *n)
{
	struct rf_pr_dev_path *p = calloc(1, sizeof(*p));

	if (p) {
		p->blockdev = *n;
		if (!n->is_deleted)
			p->condition.nexus = rf_pr_read_nexus("/sys", n);
		p->fd = -1;
		p->is_pool = d->array.is_pool;
		p->job.collected = true;
	}
	return p;
}

/*
 * Update the description of the array. A disk whose identification cannot be read keeps the
 * last description, because it may be in the process of being removed.
 */
static void describe_array(struct rf_pr_dev *d, dev_t device)
{
	uint64_t now_ms = dev_now_ms(NULL);

	if ((!d->described_ms || now_ms - d->described_ms >= DESCRIPTION_MS) &&
	    !rf_array_describe(&d->array, "/sys", device))
		d->described_ms = now_ms;
}

static int list_device_members(struct rf_pr_dev *d, struct rf_pr_blockdev node[RF_PR_PATHS_MAX],
			       char *err, size_t err_bytes)
{
	struct stat st;
	int r = stat(d->name, &st) ? -errno : S_ISBLK(st.st_mode) ? 0 : -ENOTBLK;

	d->number = r ? 0 : st.st_rdev;
	if (r) {
		snprintf(err, err_bytes, "%s: %s", d->name, rf_error_text(-r));
		return r;
	}
	r = rf_pr_find_blockdevs("/sys", major(st.st_rdev), minor(st.st_rdev), node, err,
				 err_bytes);
	for (int i = 0; i < r; i++)
		if (!rf_pr_dev_find_path(d, rf_pr_get_path_id(&node[i])))
			d->described_ms = 0;
	describe_array(d, st.st_rdev);
	if (r > 0)
		d->map = node->map;
	return r;
}

/* The registration of a held path can outlast its disk. Return the new count, or -errno. */
static int append_lost_holds(const struct rf_pr_dev *d, struct rf_pr_blockdev *node, int count)
{
	struct rf_pr_blockdev lost[RF_PR_PATHS_MAX];
	const int found = rf_pr_find_lost_holds(d->number, d->array.wwid, lost);

	for (int i = 0; i < found && count < (int)RF_PR_PATHS_MAX; i++) {
		lost[i].is_offline = lost[i].is_deleted = true;
		node[count++] = lost[i];
	}
	return found < 0 ? found : count;
}

/*
 * Also find new paths, even if multipathd has removed the device with its last path. It cannot
 * create the device again until the path guard has admitted one of them.
 */
static int discover_blockdevs(struct rf_pr_dev *d, struct rf_pr_blockdev node[RF_PR_PATHS_MAX],
			      char *err, size_t err_bytes)
{
	const int r = list_device_members(d, node, err, err_bytes);
	int count;

	if (r < 0 && r != -ENODEV && r != -ENOENT)
		return r;
	count = rf_pr_find_withdrawn(d->number, d->array.wwid, node, r > 0 ? r : 0);
	if (count < 0) {
		snprintf(err, err_bytes, "%s: Failed to list the held paths: %s", d->name,
			 rf_error_text(-count));
		return count;
	}
	if (count && node->map)
		d->map = node->map;
	/* A multipath device without paths does not identify its array. */
	if (count && !d->described_ms)
		describe_array(d, makedev(node->major, node->minor));
	if (d->map && dev_now_ms(NULL) < d->new_path_until_ms)
		count = rf_pr_find_same_wwid("/sys", d->array.wwid, node, count);
	return (d->map ? append_lost_holds(d, node, count) : count) ?: r;
}

/*
 * Record the kernel's current view of a path. Errors on a passive port do not count until the
 * port becomes active, because multipathd's checks of such a port fail all the time.
 */
static void update_condition(const struct rf_pr_dev *d, struct rf_pr_dev_path *p,
			     const struct rf_pr_blockdev *n)
{
	const bool is_changing = d->holds && rf_pr_hold_worker_is_busy(d->holds, n);
	const uint32_t errors = n->is_passive ? p->blockdev.errors : n->errors;
	struct rf_pr_guard_state guard = {0};
	uint64_t key;

	if (d->guard)
		guard = rf_pr_guard_get_state(d->guard, n);
	p->condition.events += n->is_offline || guard.outages != p->outages ||
			       (errors != p->blockdev.errors && !p->has_own_errors) ||
			       errors == RF_PR_ERRORS_UNKNOWN;
	p->has_own_errors &= !p->job.collected;
	p->blockdev.is_offline = n->is_offline;
	p->condition.is_offline = n->is_offline || guard.is_down;
	p->condition.is_deleted = p->blockdev.is_deleted = n->is_deleted;
	p->condition.is_passive = n->is_passive;
	p->condition.is_failed = guard.is_failed;
	p->condition.is_withdrawn =
		is_changing || n->is_deleted || (d->map && rf_pr_is_withdrawn(n));
	p->condition.is_held = p->condition.is_withdrawn && !is_changing &&
			       rf_pr_read_hold(&rf_pr_kernel_holds, n, &key) > 0;
	p->outages = guard.outages;
	p->blockdev.errors = errors;
	p->blockdev.is_passive = n->is_passive;
	p->blockdev.map = n->is_deleted ? 0 : n->map;
}

static int change_holds(struct rf_pr_dev *d, const struct rf_pr_blockdev *path, unsigned count,
			uint64_t key)
{
	if (!d->holds)
		d->holds = rf_pr_hold_worker_create();
	return d->holds ? rf_pr_hold_worker_run(d->holds, path, count, key,
						d->has_urgent_request)
			: -ENOMEM;
}

/* Keep a path that has left the device until its command has ended. */
static unsigned drop_missing_paths(struct rf_pr_dev *d, struct rf_pr_dev_path **current,
				   unsigned n)
{
	for (unsigned i = 0; i < d->path_count; i++) {
		struct rf_pr_dev_path *p = d->path[i];
		unsigned k = 0;

		while (k < n && current[k] != p)
			k++;
		if (k < n)
			continue;
		if (rf_pr_dev_is_path_idle(p) || p->job.type != RF_PR_JOB_COMMAND ||
		    n == RF_PR_PATHS_MAX) {
			rf_pr_dev_release_path(p);
			continue;
		}
		p->condition.is_offline = p->blockdev.is_offline = true;
		current[n++] = p;
	}
	return n;
}

static int dev_list_paths(void *dev, uint64_t id[RF_PR_PATHS_MAX], char *err, size_t err_bytes)
{
	struct rf_pr_blockdev node[RF_PR_PATHS_MAX];
	struct rf_pr_dev_path *current[RF_PR_PATHS_MAX] = {NULL};
	struct rf_pr_dev *d = dev;
	int found = discover_blockdevs(d, node, err, err_bytes);
	unsigned n = 0;

	rf_pr_dev_note_failures(d, node, found < 0 ? 0 : (unsigned)found);
	if (found < 0)
		return found;
	d->sent++; /* A read that began before this listing is outdated. */
	for (int i = 0; i < found; i++) {
		struct rf_pr_dev_path *p = rf_pr_dev_find_path(d, rf_pr_get_path_id(&node[i]));

		p = p ? p : create_path(d, &node[i]);
		if (!p)
			continue;
		update_condition(d, p, &node[i]);
		if (p->fd < 0 && !p->blockdev.is_offline)
			p->fd = rf_pr_dev_open_path(&node[i]);
		current[n++] = p;
	}
	n = drop_missing_paths(d, current, n);
	for (unsigned i = 0; i < n; i++)
		id[i] = rf_pr_get_path_id(&current[i]->blockdev);
	memcpy(d->path, current, sizeof(current));
	d->path_count = n;
	return (int)n;
}

static const struct rf_array *dev_get_array(void *dev)
{
	return &((const struct rf_pr_dev *)dev)->array;
}

const struct rf_pr_blockdev *rf_pr_dev_get_blockdev(const struct rf_pr_dev *d, uint64_t id)
{
	return &rf_pr_dev_find_path(d, id)->blockdev;
}

static struct rf_pr_condition dev_get_condition(void *dev, uint64_t id)
{
	return rf_pr_dev_find_path(dev, id)->condition;
}

static void dev_admit_path(void *dev, uint64_t id)
{
	const struct rf_pr_dev *d = dev;
	const struct rf_pr_dev_path *p = rf_pr_dev_find_path(d, id);

	if (p && d->guard)
		rf_pr_guard_admit(d->guard, &p->blockdev, p->outages);
}

static int dev_hold_paths(void *dev, const uint64_t id[], unsigned count, uint64_t key)
{
	struct rf_pr_dev *d = dev;
	struct rf_pr_blockdev path[RF_PR_PATHS_MAX];

	for (unsigned i = 0; i < count; i++) {
		path[i] = *rf_pr_dev_get_blockdev(d, id[i]);
		path[i].map = d->map;
	}
	/* The group of a hold includes the disks of the LUN that are in no map. */
	if (key)
		rf_pr_dev_expect_new_path(d);
	return d->map ? change_holds(d, path, count, key) : -EOPNOTSUPP;
}

static int dev_release_paths(void *dev, const uint64_t id[], unsigned count)
{
	/* The guard would otherwise fail a path again as soon as it has returned. */
	for (unsigned i = 0; i < count; i++)
		dev_admit_path(dev, id[i]);
	return dev_hold_paths(dev, id, count, 0);
}

int rf_pr_dev_release_all(struct rf_pr_dev *d)
{
	uint64_t id[RF_PR_PATHS_MAX];
	unsigned count = 0;

	for (unsigned i = 0; i < d->path_count; i++)
		if (d->path[i]->condition.is_withdrawn)
			id[count++] = rf_pr_get_path_id(&d->path[i]->blockdev);
	return count ? dev_release_paths(d, id, count) : 0;
}

static void dev_fail_queued_io(void *dev)
{
	const struct rf_pr_dev *d = dev;
	bool has_withdrawn = false;

	for (unsigned i = 0; i < d->path_count; i++) {
		const struct rf_pr_condition *c = &d->path[i]->condition;

		/* A new disk serves no request until multipathd has added it. */
		if (d->path[i]->blockdev.map && !c->is_withdrawn && !c->is_offline &&
		    !c->is_failed)
			return;
		/* The path may have returned since it was listed. */
		has_withdrawn |= !c->is_deleted && rf_pr_is_withdrawn(&d->path[i]->blockdev);
	}
	if (has_withdrawn)
		rf_pr_multipath_set_queueing(d->map, false);
}

void rf_pr_dev_guard_paths(const struct rf_pr *p)
{
	struct rf_pr_dev *d = p->dev;
	struct rf_pr_watch w = {.wwid = d->array.wwid,
				.count = p->path_count,
				.guards_sessions = p->key && d->array.is_iscsi &&
						   !d->array.target.keeps_sessions,
				.loses_sessions = d->array.target.forgets_sessions ||
						  p->has_lost_session};

	for (unsigned i = 0; i < p->path_count; i++) {
		w.path[i] = rf_pr_dev_get_blockdev(d, p->path[i].id);
		w.lacks_key[i] = !rf_pr_may_use_path(p, i);
		w.needs_fail[i] = rf_pr_must_fail_path(p, i);
	}
	if (!d->guard && d->map)
		d->guard = rf_pr_guard_create();
	if (d->guard)
		rf_pr_guard_watch(d->guard, &w);
}

bool rf_pr_dev_restrict_commands(struct rf_pr_dev *d)
{
	bool is_restricted = true, can_complete_requests = false;

	for (unsigned i = 0; i < d->path_count; i++)
		can_complete_requests |= !d->path[i]->condition.is_offline &&
					 !d->path[i]->condition.is_failed &&
					 !d->path[i]->condition.is_withdrawn;
	/* A new limit waits for the queued requests, which may wait for this fencer. */
	if (can_complete_requests)
		is_restricted = !rf_pr_restrict_device("/sys", &d->array, d->number);
	for (unsigned i = 0; i < d->path_count; i++)
		is_restricted &=
			d->path[i]->blockdev.is_deleted ||
			!rf_pr_restrict_commands("/sys", &d->array, &d->path[i]->blockdev);
	return is_restricted;
}

bool rf_pr_dev_loses_keys(const struct rf_pr_dev *d)
{
	return d->loses_keys;
}

static bool dev_probe_queues(void *dev, bool is_brief)
{
	struct rf_pr_dev *d = dev;
	const unsigned limit_ms = is_brief           ? BRIEF_PROBE_MS
				  : d->array.is_pool ? POOL_PROBE_MS
						     : PROBE_MS;

	if (!d->probe)
		d->probe = rf_pr_queue_probe_create(d->name);
	return d->probe && rf_pr_queue_probe_run(d->probe, limit_ms, d->has_urgent_request);
}

static struct rf_pr_activity read_activity(const struct rf_pr_dev *d, bool with_holders)
{
	struct rf_pr_activity activity = {.busy_reason = "the device node is missing"};
	struct stat st;

	if (!stat(d->name, &st))
		rf_pr_read_activity("/sys", st.st_rdev, with_holders, &activity);
	return activity;
}

static bool dev_is_idle(void *dev, char *why, size_t why_bytes)
{
	const struct rf_pr_activity activity = read_activity(dev, true);

	snprintf(why, why_bytes, "%s", activity.busy_reason);
	return !*activity.busy_reason;
}

/*
 * This check follows every status request, so it skips the holders, which can be thousands of
 * LVs. It concerns only request-based devices, and multipath is the only dm target of that kind
 * that passes requests on (clone_and_map_rq in drivers/md/dm-mpath.c).
 */
bool rf_pr_dev_lacks_iostats(const struct rf_pr_dev *d, char *text, size_t bytes)
{
	const struct rf_pr_activity activity = read_activity(d, false);

	if (*activity.no_iostats_device)
		snprintf(text, bytes,
			 "I/O statistics are disabled, so writes of an older epoch cannot be "
			 "detected. Write 1 to /sys/block/%s/queue/iostats",
			 activity.no_iostats_device);
	return *activity.no_iostats_device;
}

static void dev_set_read_only(void *dev, bool is_read_only)
{
	const struct rf_pr_dev *d = dev;
	int rc = rf_pr_set_read_only(d->name, is_read_only);

	if (rc && !is_read_only)
		fprintf(stderr,
			"ringfence-fencer: %s: Failed to clear the read-only flag: %s. If "
			"writes fail, run `blockdev --setrw %s`.\n",
			d->name, rf_error_text(-rc), d->name);
}

static bool dev_is_read_only(void *dev)
{
	return rf_pr_is_read_only(((const struct rf_pr_dev *)dev)->name);
}

static bool dev_has_orphaned_command(void *dev)
{
	const struct rf_pr_dev *d = dev;

	for (unsigned i = 0; i < d->path_count; i++)
		if (rf_pr_has_orphaned_mark(&d->path[i]->blockdev))
			return true;
	return false;
}

static uint64_t dev_find_last_failure_ms(void *dev)
{
	struct rf_pr_blockdev node[RF_PR_PATHS_MAX];
	struct rf_pr_dev *d = dev;
	char err[RF_PR_ERROR_BYTES];
	const int found = discover_blockdevs(d, node, err, sizeof(err));

	rf_pr_dev_note_failures(d, node, found < 0 ? 0 : (unsigned)found);
	return d->failures.last_ms;
}

static void dev_forget_failures(void *dev)
{
	struct rf_pr_dev *d = dev;

	if (!dev_find_last_failure_ms(d))
		return;
	d->failures.last_ms = 0;
	rf_pr_store_failures(d->name, &d->failures);
}

static bool dev_find_user(void *dev, enum rf_pr_users scope, char *user, size_t user_bytes)
{
	return rf_pr_find_user(((const struct rf_pr_dev *)dev)->name, scope, user, user_bytes);
}

static void dev_sleep_ms(void *dev, unsigned ms)
{
	const struct timespec t = {.tv_nsec = (long)ms * 1000000};

	(void)dev;
	nanosleep(&t, NULL);
}

static bool dev_has_urgent_request(void *dev)
{
	return ((struct rf_pr_dev *)dev)->has_urgent_request();
}

const struct rf_pr_ops rf_pr_dev_ops = {
	.list_paths = dev_list_paths,
	.get_array = dev_get_array,
	.get_condition = dev_get_condition,
	.admit_path = dev_admit_path,
	.hold_paths = dev_hold_paths,
	.release_paths = dev_release_paths,
	.fail_queued_io = dev_fail_queued_io,
	.run_command = rf_pr_dev_run_command,
	.read_state = rf_pr_dev_read_state,
	.read_caps = rf_pr_dev_read_caps,
	.now_ms = dev_now_ms,
	.sleep_ms = dev_sleep_ms,
	.has_urgent_request = dev_has_urgent_request,
	.probe_queues = dev_probe_queues,
	.is_idle = dev_is_idle,
	.set_read_only = dev_set_read_only,
	.is_read_only = dev_is_read_only,
	.has_orphaned_command = dev_has_orphaned_command,
	.find_last_failure_ms = dev_find_last_failure_ms,
	.forget_failures = dev_forget_failures,
	.find_user = dev_find_user,
};
