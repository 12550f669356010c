/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements inspection.h with a worker thread, because a command can block. */
#include <stdlib.h>
#include <string.h>

#include "commands.h"
#include "fence/fencer/worker.h"
#include "inspection.h"
#include "write_commands.h"

/* The kernel logs each rejected command, so a periodic round is rare and uses one path. */
#define INTERVAL_MS 300000u
/* The LUNs of a volume usually share their initiators, so only the first needs that rate. */
#define FURTHER_LUN_INTERVAL_MS 3600000u
/* A round without an answer is repeated after this time, on all paths. */
#define RETRY_MS 60000u
/* A round starts at most this often, while a path flaps or the array accepts this host. */
#define INTERVAL_MIN_MS 5000u
/* A standby waits at most this long for the result of its first round. */
#define FIRST_ROUND_MS 2000u

struct rf_pr_inspection_job {
	struct rf_worker *worker;
	bool sends_write;
	uint32_t generation; /* The PR generation before the round. */
	unsigned count;
	struct rf_pr_blockdev path[RF_PR_PATHS_MAX];
	enum rf_pr_status status[RF_PR_PATHS_MAX];
	char revision[RF_ARRAY_REVISION_BYTES];
};

static void run_round(void *arg)
{
	struct rf_pr_inspection_job *j = arg;

	for (unsigned i = 0; i < j->count; i++)
		j->status[i] = rf_pr_inspect_path(&j->path[i], j->sends_write, j->revision);
}

/* Return true if the keys show that the array must reject the writes of this host. */
static bool must_be_rejected(const struct rf_pr *p)
{
	for (unsigned i = 0; i < p->state.count; i++)
		if (!rf_pr_key_ours(p->state.key[i], p->tag) ||
		    rf_pr_key_node(p->state.key[i]) == p->node)
			return false;
	return p->state.is_reserved && !p->is_pool;
}

/* Only success and a reservation conflict are answers. Any other error may be temporary. */
static void evaluate_round(struct rf_pr_inspection *n, struct rf_pr *p)
{
	const struct rf_pr_inspection_job *j = n->job;
	const char *accepted = "";
	bool is_rejected = false;

	rf_pr_dev_set_revision(p->dev, j->revision);
	if (!j->sends_write || !must_be_rejected(p) || j->generation != p->state.generation) {
		n->situation = j->sends_write ? 0 : n->situation;
		return;
	}
	for (unsigned i = 0; i < j->count; i++) {
		is_rejected |= j->status[i] == RF_PR_CONFLICT;
		accepted = j->status[i] == RF_PR_OK ? j->path[i].name : accepted;
	}
	n->expects_rejection |= is_rejected;
	if (!n->expects_rejection || !j->count)
		return;
	n->unanswered = *accepted || is_rejected ? 0 : n->unanswered + 1;
	if (!n->unanswered)
		strcpy(n->unfenced_path, accepted);
}

static void start_round(struct rf_pr_inspection *n, struct rf_pr *p, bool uses_all_paths)
{
	struct rf_pr_inspection_job *j = n->job;

	j->sends_write = must_be_rejected(p);
	j->generation = p->state.generation;
	j->count = 0;
	n->rounds++;
	for (unsigned i = 0;
	     i < p->path_count && (!j->count || (uses_all_paths && j->sends_write)); i++) {
		const struct rf_pr_blockdev *path = rf_pr_dev_get_blockdev(
			p->dev, p->path[(n->rounds + i) % p->path_count].id);

		if (!path->is_offline && !path->is_passive)
			j->path[j->count++] = *path;
	}
	n->is_running = true;
	n->ended_ms = 0;
	rf_worker_start(j->worker);
}

/* Return a value that changes with the leader, the number of registrations and the paths. */
static uint64_t summarize_situation(const struct rf_pr *p)
{
	uint64_t sum =
		must_be_rejected(p) ? p->state.holder + ((uint64_t)p->state.count << 48) : 1;

	for (unsigned i = 0; i < p->path_count; i++)
		sum += p->path[i].condition.is_offline ? 0 : p->path[i].id;
	return sum;
}

static bool create_job(struct rf_pr_inspection *n)
{
	n->job = calloc(1, sizeof(*n->job));
	if (n->job && !(n->job->worker = rf_worker_create(run_round, free, n->job))) {
		free(n->job);
		n->job = NULL;
	}
	return n->job;
}

static uint32_t choose_interval(const struct rf_pr_inspection *n, bool is_first_lun)
{
	if (n->unanswered)
		return RETRY_MS;
	return is_first_lun ? INTERVAL_MS : FURTHER_LUN_INTERVAL_MS;
}

/* Start or evaluate a round. Return true while the result of a write is outstanding. */
static bool advance_round(struct rf_pr_inspection *n, struct rf_pr *p, bool is_first_lun)
{
	const uint64_t now_ms = p->ops->now_ms(p->dev), situation = summarize_situation(p);
	const bool is_urgent = situation != n->situation || *n->unfenced_path;
	const uint32_t interval_ms =
		is_urgent ? INTERVAL_MIN_MS : choose_interval(n, is_first_lun);

	if (!p->is_state_valid || (!n->job && !create_job(n)))
		return false;
	if (!rf_worker_is_idle(n->job->worker))
		return n->job->sends_write;
	if (!must_be_rejected(p)) {
		*n->unfenced_path = 0;
		n->unanswered = 0;
	}
	if (n->is_running) {
		/* A later read of the keys must show that the reservation has lasted. */
		n->ended_ms = n->ended_ms ?: now_ms;
		n->is_running = p->state_read_ms <= n->ended_ms;
		if (!n->is_running)
			evaluate_round(n, p);
	} else if (!n->rounds || now_ms - n->started_ms >= interval_ms) {
		n->situation = situation;
		n->started_ms = now_ms;
		start_round(n, p, is_urgent || n->unanswered);
	}
	return n->is_running && n->job->sends_write;
}

void rf_pr_inspect(struct rf_pr_inspection *n, struct rf_pr *p, bool is_first_lun)
{
	const uint64_t end_ms = p->ops->now_ms(p->dev) + FIRST_ROUND_MS;
	const bool is_first_round = !n->rounds;

	/* Some arrays accept an empty write from every host, or do not support it. */
	n->expects_rejection |= p->ops->get_array(p->dev)->test.answer[RF_ARRAY_EMPTY_WRITE] ==
				RF_ARRAY_REJECTED;
	if (!advance_round(n, p, is_first_lun) || !is_first_round)
		return;
	/* A restart must not make an unfenced standby count as fenced. */
	n->unanswered = n->expects_rejection ? RF_PR_UNANSWERED_MAX : 0;
	while (advance_round(n, p, is_first_lun) && rf_pr_pause(p, end_ms))
		rf_pr_read_state(p);
}

void rf_pr_inspection_free(struct rf_pr_inspection *n)
{
	if (n->job)
		rf_worker_destroy(n->job->worker);
}
