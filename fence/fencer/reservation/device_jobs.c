/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends commands to the paths of a real device, through scsi.c or nvme.c.
 *
 * Each path has its own worker (worker.h), because Linux can block a command for 30 seconds, or
 * for as long as the transport tries to recover the session. The caller waits for a read only
 * briefly if another path is available.
 */
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "caching.h"
#include "daemon/lib/area/withdrawn_paths.h"
#include "daemon/lib/sys/clock.h"
#include "device.h"
#include "fence/fencer/worker.h"
#include "hold_worker.h"
#include "marks.h"
#include "ringfence/error.h"
#include "write_commands.h"

#define PATH_FAILOVER_MS 200u
#define COMMAND_WAIT_MS 7000u
/* A waiting request checks for a more urgent request at this interval. */
#define URGENT_MS 50u

int rf_pr_dev_open_path(const struct rf_pr_blockdev *n)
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

static void free_path(void *arg)
{
	struct rf_pr_dev_path *p = arg;

	if (p->fd >= 0)
		close(p->fd);
	free(p);
}

void rf_pr_dev_release_path(struct rf_pr_dev_path *p)
{
	if (p->worker)
		rf_worker_destroy(p->worker);
	else
		free_path(p);
}

bool rf_pr_dev_is_path_idle(const struct rf_pr_dev_path *p)
{
	return !p->worker || rf_worker_is_idle(p->worker);
}

/* A disk that appeared while the array rejected this host may not know the write cache. */
static enum rf_pr_status test_path(struct rf_pr_dev_path *p)
{
	enum rf_pr_status s = rf_pr_test_write(p->fd, &p->blockdev);

	if (s == RF_PR_CONFLICT || s == RF_PR_FAILED || s == RF_PR_ATTENTION)
		return s;
	return rf_pr_adopt_write_cache(p->fd, &p->blockdev) == RF_PR_OK ? s : RF_PR_FAILED;
}

static void execute_job(void *arg)
{
	struct rf_pr_dev_path *p = arg;
	struct rf_pr_job *j = &p->job;
	bool nvme = p->blockdev.is_nvme;

	switch (j->type) {
	case RF_PR_JOB_COMMAND:
		j->status = j->verb == RF_PR_TEST_WRITE ? test_path(p)
			    : nvme ? rf_pr_nvme_command(p, j->verb, j->own, j->other)
				   : rf_pr_scsi_command(p, j->verb, j->own, j->other);
		if (j->mark_fd >= 0)
			close(j->mark_fd);
		return;
	case RF_PR_JOB_READ_STATE:
		j->status = nvme ? rf_pr_nvme_read_state(p, &j->state, &j->commands)
				 : rf_pr_scsi_read_state(p, &j->state, &j->commands);
		return;
	case RF_PR_JOB_READ_CAPS:
		j->status = nvme ? rf_pr_nvme_read_caps(p, &j->caps)
				 : rf_pr_scsi_read_caps(p, &j->caps);
	}
}

static void run_path_job(void *arg)
{
	struct rf_pr_dev_path *p = arg;
	struct rf_pr_job *j = &p->job;

	execute_job(p);
	p->answered_errors += j->status != RF_PR_OK && j->status != RF_PR_FAILED;
	j->was_slow = j->status == RF_PR_OK &&
		      (uint64_t)rf_boot_ms() - j->started_ms >= PATH_FAILOVER_MS;
}

static bool is_path_usable(const struct rf_pr_dev_path *p)
{
	return p && p->fd >= 0 && !p->blockdev.is_offline;
}

/* The next fencer process must wait for this command if this process is killed. */
static bool mark_command(const struct rf_pr_dev *d, struct rf_pr_dev_path *p)
{
	const bool is_changing = d->holds && rf_pr_hold_worker_is_busy(d->holds, &p->blockdev);

	p->job.mark_fd = rf_pr_mark_command(&p->blockdev, !is_changing);
	if (p->job.mark_fd < 0)
		rf_pr_log_command_error(p, "Recording a command in " RF_PR_STATE_DIR,
					rf_error_text(-p->job.mark_fd));
	return p->job.mark_fd >= 0;
}

/*
 * Start a job on the worker of a path. Return false if the worker is busy with another job, or
 * if the command cannot be marked.
 */
static bool start_path_job(struct rf_pr_dev *d, struct rf_pr_dev_path *p, int type,
			   enum rf_pr_verb verb, uint64_t own, uint64_t other)
{
	const bool needs_mark =
		verb == RF_PR_PREEMPT_ABORT || (verb == RF_PR_REGISTER && own != other);
	struct rf_pr_job *j = &p->job;

	if (!rf_pr_dev_is_path_idle(p))
		return false;
	j->mark_fd = -1;
	if (needs_mark && !mark_command(d, p))
		return false;
	p->is_slow = j->was_slow;
	j->type = type;
	j->verb = verb;
	j->own = own;
	j->other = other;
	j->started_ms = (uint64_t)rf_boot_ms();
	j->collected = false;
	p->has_own_errors |= verb == RF_PR_TEST_WRITE;
	j->commands = 0;
	j->avoids_full_status = !d->described_ms || d->array.target.has_unsafe_full_status;
	j->can_lose_frames = d->array.can_reset && !d->array.is_iscsi;
	d->sent += type == RF_PR_JOB_COMMAND;
	j->sequence = d->sent;
	if (!p->worker)
		p->worker = rf_worker_create(run_path_job, free_path, p);
	if (p->worker)
		rf_worker_start(p->worker);
	else
		run_path_job(p);
	return true;
}

/* Return true if a path other than `p` is idle and its last command did not fail. */
static bool has_alternative_path(const struct rf_pr_dev *d, const struct rf_pr_dev_path *p)
{
	for (unsigned i = 0; i < d->path_count; i++) {
		const struct rf_pr_dev_path *q = d->path[i];

		if (q != p && is_path_usable(q) && rf_pr_dev_is_path_idle(q) &&
		    q->job.status != RF_PR_FAILED)
			return true;
	}
	return false;
}

/* Return how long the caller waits for the job of a path. */
static unsigned get_patience_ms(const struct rf_pr_dev *d, const struct rf_pr_dev_path *p)
{
	const struct rf_pr_job *j = &p->job;
	const bool is_command = j->type == RF_PR_JOB_COMMAND;

	if (is_command && rf_pr_is_abort_verb(j->verb))
		return d->waits_for_each_path ? RF_ARRAY_ABORT_MS : PATH_FAILOVER_MS;
	if (d->waits_for_each_path || (is_command && j->verb != RF_PR_TEST_WRITE))
		return COMMAND_WAIT_MS;
	return !p->is_slow && has_alternative_path(d, p) ? PATH_FAILOVER_MS : COMMAND_WAIT_MS;
}

static enum rf_pr_status wait_for_path_job(struct rf_pr_dev *d, struct rf_pr_dev_path *p)
{
	const struct rf_pr_job *j = &p->job;

	while (!rf_pr_dev_is_path_idle(p)) {
		uint64_t waited = (uint64_t)rf_boot_ms() - j->started_ms;

		if (waited >= get_patience_ms(d, p) ||
		    (waited >= URGENT_MS && d->has_urgent_request() &&
		     waited >= PATH_FAILOVER_MS && !d->array.is_pool))
			return RF_PR_PENDING;
		rf_workers_wait(URGENT_MS);
	}
	p->job.collected = true;
	d->loses_keys |= p->lacks_aptpl || (j->type == RF_PR_JOB_READ_CAPS &&
					    j->status == RF_PR_OK && !j->caps.aptpl);
	return j->status;
}

static bool is_command_pending(const struct rf_pr_dev_path *p, enum rf_pr_verb verb,
			       uint64_t own, uint64_t other)
{
	const struct rf_pr_job *j = &p->job;

	return !j->collected && j->type == RF_PR_JOB_COMMAND && j->verb == verb &&
	       j->own == own && j->other == other;
}

/* The copy has its own descriptor, because it can outlast the path. */
static struct rf_pr_dev_path *copy_path(const struct rf_pr_dev_path *p)
{
	struct rf_pr_dev_path *copy = is_path_usable(p) ? calloc(1, sizeof(*copy)) : NULL;

	if (!copy)
		return NULL;
	copy->blockdev = p->blockdev;
	copy->is_pool = p->is_pool;
	copy->fd = rf_pr_dev_open_path(&p->blockdev);
	if (copy->fd >= 0)
		return copy;
	free(copy);
	return NULL;
}

/* Send an abort through a copy of the path, or collect its result. The path stays idle. */
static enum rf_pr_status run_separate_abort(struct rf_pr_dev *d, uint64_t id, uint64_t own,
					    uint64_t other)
{
	struct rf_pr_dev_path **link = &d->aborts, *p;
	enum rf_pr_status s;

	while (*link && !(rf_pr_get_path_id(&(*link)->blockdev) == id &&
			  is_command_pending(*link, RF_PR_PREEMPT_ABORT, own, other)))
		link = &(*link)->next;
	if (!*link) {
		*link = copy_path(rf_pr_dev_find_path(d, id));
		if (!*link)
			return RF_PR_ATTENTION;
		(*link)->logged_error = d->abort_error;
		if (!start_path_job(d, *link, RF_PR_JOB_COMMAND, RF_PR_PREEMPT_ABORT, own,
				    other))
			(*link)->job.status = RF_PR_ATTENTION;
	}
	p = *link;
	s = wait_for_path_job(d, p);
	if (s != RF_PR_PENDING) {
		*link = p->next;
		d->abort_error = p->logged_error;
		rf_pr_dev_release_path(p);
		d->sent++; /* A read that began during the abort is outdated. */
	}
	return s;
}

enum rf_pr_status rf_pr_dev_run_command(void *dev, uint64_t id, enum rf_pr_verb verb,
					uint64_t own, uint64_t other)
{
	struct rf_pr_dev *d = dev;
	struct rf_pr_dev_path *p = rf_pr_dev_find_path(d, id);

	if (rf_pr_is_separate_abort(d->array.is_pool, verb) && !d->waits_for_each_path)
		return run_separate_abort(d, id, own, other);
	if (p && is_command_pending(p, verb, own, other))
		return wait_for_path_job(d, p);
	if (is_path_usable(p) && !rf_pr_dev_is_path_idle(p) && p->job.type != RF_PR_JOB_COMMAND)
		wait_for_path_job(d, p);
	if (is_path_usable(p) && start_path_job(d, p, RF_PR_JOB_COMMAND, verb, own, other))
		return wait_for_path_job(d, p);
	/* The protocol must know that the command was not sent. A test reports the path. */
	return d->waits_for_each_path ? RF_PR_FAILED : RF_PR_ATTENTION;
}

/*
 * Return true if a command to read the reservation keys was recently started on this path and
 * the caller can use its result instead of sending a new one. The result must not have been
 * collected yet, and this host must not have sent another reservation command since the read
 * began.
 */
static bool is_read_pending(const struct rf_pr_dev *d, const struct rf_pr_dev_path *p)
{
	const struct rf_pr_job *j = &p->job;

	return !j->collected && j->type == RF_PR_JOB_READ_STATE && j->sequence == d->sent &&
	       (uint64_t)rf_boot_ms() - j->started_ms < COMMAND_WAIT_MS;
}

/*
 * Read the persistent reservation keys through one path to the array. If that path does not
 * respond, start the read on all other paths at once, because paths often fail together.
 */
enum rf_pr_status rf_pr_dev_read_state(void *dev, uint64_t id, struct rf_pr_state *state,
				       unsigned *commands)
{
	struct rf_pr_dev *d = dev;
	struct rf_pr_dev_path *p = rf_pr_dev_find_path(d, id);
	enum rf_pr_status s;

	if (!is_path_usable(p) ||
	    (!is_read_pending(d, p) && !start_path_job(d, p, RF_PR_JOB_READ_STATE, 0, 0, 0)))
		return RF_PR_FAILED;
	s = wait_for_path_job(d, p);
	for (unsigned i = 0; s == RF_PR_PENDING && i < d->path_count; i++)
		if (is_path_usable(d->path[i]) && d->path[i]->job.collected)
			start_path_job(d, d->path[i], RF_PR_JOB_READ_STATE, 0, 0, 0);
	if (s == RF_PR_PENDING)
		return s;
	*commands += p->job.commands;
	if (s == RF_PR_OK)
		*state = p->job.state;
	return s;
}

enum rf_pr_status rf_pr_dev_read_caps(void *dev, uint64_t id, struct rf_pr_caps *caps)
{
	struct rf_pr_dev_path *p = rf_pr_dev_find_path(dev, id);
	enum rf_pr_status s;

	memset(caps, 0, sizeof(*caps));
	if (!is_path_usable(p) || !start_path_job(dev, p, RF_PR_JOB_READ_CAPS, 0, 0, 0))
		return RF_PR_FAILED;
	s = wait_for_path_job(dev, p);
	if (s != RF_PR_PENDING)
		*caps = p->job.caps;
	return s;
}
