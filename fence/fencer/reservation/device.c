/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The paths of a real device, each spoken to by its kind (scsi.c, nvme.c) and by a thread of
 * its own (worker.h): Linux may keep a command for half a minute, and for as long as a session
 * is given to come back. So a command is waited for; but no longer than a moment if another
 * path would do.
 *
 * Descriptors stay open: the end of a writable one would wake udev each time.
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

#include "device.h"
#include "fence/fencer/worker.h"
#include "host_activity.h"
#include "ringfence/error.h"

#define MOMENT_MS 200u
#define PATIENCE_MS 7000u
#define ABORT_MS 30000u /* how long `ringfence doctor` waits for an abort */
#define URGENT_MS 50u   /* between two checks for a more urgent request */
#define NEW_MS 60000u
#define QUEUED_MS 4000u /* some arrays answer the second of two commands after 5 s */

struct rf_pr_dev {
	const char *name;
	bool (*urgent)(void);
	struct rf_pr_dev_path *path[RF_PR_PATHS_MAX];
	unsigned paths;
	struct rf_pr_queue_probe *probe; /* NULL until it is needed */
	unsigned sent;                   /* commands that may have changed something */
	uint64_t new_until_ms;
	bool takes_time;
	bool one_by_one; /* the array has shown that it dislikes two commands at once */
};

struct rf_pr_dev *rf_pr_dev_make(const char *name, bool (*urgent)(void))
{
	struct rf_pr_dev *d = calloc(1, sizeof(*d));

	if (d) {
		d->name = name;
		d->urgent = urgent;
	}
	return d;
}

static uint64_t dev_now_ms(void *dev)
{
	struct timespec ts;

	(void)dev;
	clock_gettime(CLOCK_BOOTTIME, &ts);
	return (uint64_t)ts.tv_sec * 1000 + (uint64_t)ts.tv_nsec / 1000000;
}

void rf_pr_dev_take_time(struct rf_pr_dev *d)
{
	d->takes_time = true;
}

void rf_pr_dev_arrival(struct rf_pr_dev *d)
{
	d->new_until_ms = dev_now_ms(NULL) + NEW_MS;
}

static void end_path(void *who)
{
	struct rf_pr_dev_path *p = who;

	if (p->fd >= 0)
		close(p->fd);
	free(p);
}

/* Whatever it still does is its own. */
static void leave_path(struct rf_pr_dev_path *p)
{
	if (p->worker)
		rf_worker_dismiss(p->worker);
	else
		end_path(p);
}

void rf_pr_dev_free(struct rf_pr_dev *d)
{
	for (unsigned i = 0; i < d->paths; i++)
		leave_path(d->path[i]);
	if (d->probe)
		rf_pr_queue_probe_destroy(d->probe);
	free(d);
}

/* ---- paths ---- */

static uint64_t id_of(const struct rf_pr_node *n)
{
	return n->seq << 32 ^ (uint64_t)makedev(n->major, n->minor);
}

static struct rf_pr_dev_path *path_of(const struct rf_pr_dev *d, uint64_t id)
{
	for (unsigned i = 0; i < d->paths; i++)
		if (id_of(&d->path[i]->node) == id)
			return d->path[i];
	return NULL;
}

/* The node of that name may be of another device by now. */
static int open_node(const struct rf_pr_node *n)
{
	char name[80];
	struct stat st;
	int fd;

	snprintf(name, sizeof(name), "/dev/%.63s", n->name);
	fd = open(name, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd >= 0 && (fstat(fd, &st) || !S_ISBLK(st.st_mode) ||
			st.st_rdev != makedev(n->major, n->minor))) {
		close(fd);
		fd = -1;
	}
	return fd;
}

static struct rf_pr_dev_path *new_path(const struct rf_pr_node *n)
{
	struct rf_pr_dev_path *p = calloc(1, sizeof(*p));

	if (p) {
		p->node = *n;
		p->fd = -1;
		p->job.heard = true;
	}
	return p;
}

static int name_device(const struct rf_pr_dev *d, struct rf_pr_node node[RF_PR_PATHS_MAX],
		       char *err, size_t err_bytes)
{
	struct stat st;
	int r = stat(d->name, &st) ? -errno : S_ISBLK(st.st_mode) ? 0 : -ENOTBLK;

	if (r) {
		snprintf(err, err_bytes, "%s: %s", d->name, rf_error_text(-r));
		return r;
	}
	r = rf_pr_find("/sys", major(st.st_rdev), minor(st.st_rdev), node, err, err_bytes);
	return dev_now_ms(NULL) < d->new_until_ms ? rf_pr_find_alike("/sys", node, r) : r;
}

static int dev_paths(void *dev, uint64_t id[RF_PR_PATHS_MAX], char *err, size_t err_bytes)
{
	struct rf_pr_node node[RF_PR_PATHS_MAX];
	struct rf_pr_dev_path *now[RF_PR_PATHS_MAX] = {NULL};
	struct rf_pr_dev *d = dev;
	int found = name_device(d, node, err, err_bytes);
	unsigned n = 0;

	if (found < 0)
		return found;
	for (int i = 0; i < found; i++) {
		struct rf_pr_dev_path *p = path_of(d, id_of(&node[i]));

		p = p ? p : new_path(&node[i]);
		if (!p)
			continue;
		p->node.away = node[i].away;
		if (p->fd < 0 && !p->node.away)
			p->fd = open_node(&node[i]);
		id[n] = id_of(&node[i]);
		now[n++] = p;
	}
	for (unsigned i = 0; i < d->paths; i++) {
		unsigned k = 0;

		while (k < n && now[k] != d->path[i])
			k++;
		if (k == n)
			leave_path(d->path[i]);
	}
	memcpy(d->path, now, sizeof(now));
	d->paths = n;
	return (int)n;
}

/* ---- what a path does ---- */

static void work(void *who)
{
	struct rf_pr_dev_path *p = who;
	struct rf_pr_job *j = &p->job;
	bool nvme = p->node.nvme;

	switch (j->what) {
	case RF_PR_COMMAND:
		if (j->verb == RF_PR_PREEMPT_ABORT)
			rf_pr_mark_abort(p->fd, true);
		j->status = nvme ? rf_pr_nvme_command(p, j->verb, j->own, j->other)
				 : rf_pr_scsi_command(p, j->verb, j->own, j->other);
		if (j->verb == RF_PR_PREEMPT_ABORT)
			rf_pr_mark_abort(p->fd, false);
		j->took_ms = dev_now_ms(NULL) - j->since_ms;
		return;
	case RF_PR_LOOK:
		j->status = nvme ? rf_pr_nvme_look(p, &j->look, &j->commands)
				 : rf_pr_scsi_look(p, &j->look, &j->commands);
		return;
	case RF_PR_ABLE:
		j->status = nvme ? rf_pr_nvme_able(p, &j->able) : rf_pr_scsi_able(p, &j->able);
	}
}

static bool usable(const struct rf_pr_dev_path *p)
{
	return p && p->fd >= 0 && !p->node.away;
}

static bool rests(const struct rf_pr_dev_path *p)
{
	return !p->worker || rf_worker_rests(p->worker);
}

static bool any_command_out(const struct rf_pr_dev *d)
{
	for (unsigned i = 0; i < d->paths; i++)
		if (!rests(d->path[i]) && d->path[i]->job.what == RF_PR_COMMAND)
			return true;
	return false;
}

/* false: it is busy with something else. */
static bool start(struct rf_pr_dev *d, struct rf_pr_dev_path *p, int what, enum rf_pr_verb verb,
		  uint64_t own, uint64_t other)
{
	struct rf_pr_job *j = &p->job;

	if (!rests(p))
		return false;
	j->what = what;
	j->verb = verb;
	j->own = own;
	j->other = other;
	j->since_ms = dev_now_ms(NULL);
	j->heard = false;
	j->beside = what == RF_PR_COMMAND && any_command_out(d);
	j->commands = 0;
	d->sent += what == RF_PR_COMMAND;
	j->after = d->sent;
	if (!p->worker)
		p->worker = rf_worker_hire(work, end_path, p);
	if (p->worker)
		rf_worker_start(p->worker);
	else
		work(p);
	return true;
}

/* Another path that has answered, or was not asked anything. */
static bool another_will_do(const struct rf_pr_dev *d, const struct rf_pr_dev_path *p)
{
	for (unsigned i = 0; i < d->paths; i++) {
		const struct rf_pr_dev_path *q = d->path[i];

		if (q != p && usable(q) && rests(q) && q->job.status != RF_PR_FAILED)
			return true;
	}
	return false;
}

/* An answer of the array, so the path works; and not so late that the kernel has sent it again.
 */
static void note_queueing(struct rf_pr_dev *d, const struct rf_pr_dev_path *p)
{
	const struct rf_pr_job *j = &p->job;
	unsigned tries = j->commands ? j->commands : 1; /* two, if the first asked for APTPL */

	if (d->one_by_one || d->paths < 2 || !j->beside || j->status == RF_PR_FAILED ||
	    j->took_ms < QUEUED_MS || j->took_ms >= tries * PATIENCE_MS)
		return;
	d->one_by_one = true;
	fprintf(stderr,
		"ringfence-fencer: %s: a registration took %u ms beside those of other paths: "
		"from now on one path after the other (%s)\n",
		p->node.name, (unsigned)j->took_ms, d->name);
}

static enum rf_pr_status hear(struct rf_pr_dev *d, struct rf_pr_dev_path *p)
{
	const struct rf_pr_job *j = &p->job;
	bool aborts = j->what == RF_PR_COMMAND && j->verb == RF_PR_PREEMPT_ABORT;

	while (!rests(p)) {
		uint64_t waited = dev_now_ms(NULL) - j->since_ms;
		bool another = !d->takes_time && another_will_do(d, p);
		bool can_yield = aborts && !d->takes_time;
		unsigned most = aborts && d->takes_time ? ABORT_MS
				: another && !aborts    ? MOMENT_MS
							: PATIENCE_MS;

		if (waited >= most || (can_yield && waited >= MOMENT_MS && d->urgent()))
			return RF_PR_WAITS;
		rf_workers_wait(can_yield ? URGENT_MS : most - (unsigned)waited);
	}
	p->job.heard = true;
	note_queueing(d, p);
	return j->status;
}

/* ---- commands ---- */

static bool under_way(const struct rf_pr_dev_path *p, enum rf_pr_verb verb, uint64_t own,
		      uint64_t other)
{
	const struct rf_pr_job *j = &p->job;

	return !j->heard && j->what == RF_PR_COMMAND && j->verb == verb && j->own == own &&
	       j->other == other;
}

static enum rf_pr_status dev_command(void *dev, uint64_t id, enum rf_pr_verb verb, uint64_t own,
				     uint64_t other)
{
	struct rf_pr_dev_path *p = path_of(dev, id);

	if (!p || (!under_way(p, verb, own, other) &&
		   (!usable(p) || !start(dev, p, RF_PR_COMMAND, verb, own, other))))
		return RF_PR_FAILED;
	return hear(dev, p);
}

static void dev_ahead(void *dev, uint64_t id, enum rf_pr_verb verb, uint64_t own,
		      uint64_t other)
{
	struct rf_pr_dev_path *p = path_of(dev, id);

	if (usable(p) && !((struct rf_pr_dev *)dev)->one_by_one &&
	    start(dev, p, RF_PR_COMMAND, verb, own, other))
		p->job.beside = true;
}

/* Is a look on its way, or unheard, that shows all that was done here? */
static bool looks(const struct rf_pr_dev *d, const struct rf_pr_dev_path *p)
{
	const struct rf_pr_job *j = &p->job;

	return !j->heard && j->what == RF_PR_LOOK && j->after == d->sent &&
	       dev_now_ms(NULL) - j->since_ms < PATIENCE_MS;
}

/* One that does not answer is not alone, often: then all others look at once. */
static enum rf_pr_status dev_look(void *dev, uint64_t id, struct rf_pr_look *look,
				  unsigned *commands)
{
	struct rf_pr_dev *d = dev;
	struct rf_pr_dev_path *p = path_of(d, id);
	enum rf_pr_status s;

	if (!usable(p) || (!looks(d, p) && !start(d, p, RF_PR_LOOK, 0, 0, 0)))
		return RF_PR_FAILED;
	s = hear(d, p);
	for (unsigned i = 0; s == RF_PR_WAITS && i < d->paths; i++)
		if (usable(d->path[i]) && d->path[i]->job.heard)
			start(d, d->path[i], RF_PR_LOOK, 0, 0, 0);
	if (s == RF_PR_WAITS)
		return s;
	*commands += p->job.commands;
	if (s == RF_PR_OK)
		*look = p->job.look;
	return s;
}

static enum rf_pr_status dev_able(void *dev, uint64_t id, struct rf_pr_able *able)
{
	struct rf_pr_dev_path *p = path_of(dev, id);
	enum rf_pr_status s;

	memset(able, 0, sizeof(*able));
	if (!usable(p) || !start(dev, p, RF_PR_ABLE, 0, 0, 0))
		return RF_PR_FAILED;
	s = hear(dev, p);
	if (s != RF_PR_WAITS)
		*able = p->job.able;
	return s;
}

/* ---- writes and aborts in this host ---- */

static bool dev_probe_queues(void *dev)
{
	struct rf_pr_dev *d = dev;

	if (!d->probe)
		d->probe = rf_pr_queue_probe_create(d->name);
	return d->probe && rf_pr_queue_probe_run(d->probe, PATIENCE_MS, d->urgent);
}

static void read_activity(const struct rf_pr_dev *d, struct rf_pr_activity *activity)
{
	struct stat st;

	if (stat(d->name, &st))
		*activity = (struct rf_pr_activity){.busy = "the device node is missing"};
	else
		rf_pr_read_activity("/sys", major(st.st_rdev), minor(st.st_rdev), activity);
}

static bool dev_is_idle(void *dev, char *why, size_t why_bytes)
{
	struct rf_pr_activity activity;

	read_activity(dev, &activity);
	snprintf(why, why_bytes, "%s", activity.busy);
	return !*activity.busy;
}

bool rf_pr_dev_is_uncounted(const struct rf_pr_dev *d, char *text, size_t bytes)
{
	struct rf_pr_activity activity;

	read_activity(d, &activity);
	if (*activity.uncounted)
		snprintf(text, bytes,
			 "I/O statistics are disabled, so writes of an older epoch cannot be "
			 "detected. Write 1 to /sys/block/%s/queue/iostats",
			 activity.uncounted);
	return *activity.uncounted;
}

static void dev_set_read_only(void *dev, bool is_read_only)
{
	const struct rf_pr_dev *d = dev;
	int rc = rf_pr_set_read_only(d->name, is_read_only);

	if (rc && !is_read_only)
		fprintf(stderr,
			"ringfence-fencer: %s: failed to clear the read-only flag: %s. If "
			"writes "
			"fail, run `blockdev --setrw %s`\n",
			d->name, rf_error_text(-rc), d->name);
}

static bool dev_has_orphaned_abort(void *dev)
{
	const struct rf_pr_dev *d = dev;

	for (unsigned i = 0; i < d->paths; i++)
		if (d->path[i]->fd >= 0 && rf_pr_is_abort_marked(d->path[i]->fd))
			return true;
	return false;
}

/* ---- time ---- */

static void dev_rest(void *dev, unsigned ms)
{
	const struct timespec t = {.tv_nsec = (long)ms * 1000000};

	(void)dev;
	nanosleep(&t, NULL);
}

static bool dev_urgent(void *dev)
{
	return ((struct rf_pr_dev *)dev)->urgent();
}

const struct rf_pr_ops rf_pr_dev_ops = {
	.paths = dev_paths,
	.command = dev_command,
	.ahead = dev_ahead,
	.look = dev_look,
	.able = dev_able,
	.now_ms = dev_now_ms,
	.rest = dev_rest,
	.urgent = dev_urgent,
	.probe_queues = dev_probe_queues,
	.is_idle = dev_is_idle,
	.set_read_only = dev_set_read_only,
	.has_orphaned_abort = dev_has_orphaned_abort,
};
