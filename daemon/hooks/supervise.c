/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Events that run in the hook runner: their limits, their end, and the word of it. */
#include <errno.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "runner.h"

bool rf_job_report(struct job *j, int32_t status)
{
	struct hook_reply r = {
		.kind = HOOK_DONE,
		.volume = j->volume,
		.hook = j->hook,
		.epoch = j->epoch,
		.status = status,
	};

	return j->hook == HOOK_ANSWERED || rf_runner_reply(&r);
}

bool rf_runner_report_health(bool good)
{
	struct hook_reply r = {.kind = HOOK_HEALTH, .status = good};

	return rf_runner_reply(&r);
}

static void check_limits(struct job *j, bool health)
{
	uint64_t now = rf_runner_now_ns();

	if (!j->ended && now >= j->limit_ns) {
		rf_job_say(j, true,
			   j->exited ? "left processes behind: ending them"
				     : "took longer than its limit: ending it");
		if (health && !rf_runner.health_said)
			rf_runner.health_said =
				rf_runner_report_health(false); /* also if it never ends */
		rf_job_end(j, -ETIME);
	}
	if (j->ended && !j->killed && now >= j->kill_ns) {
		rf_job_say(j, true, "did not end at SIGTERM: SIGKILL");
		j->killed = true;
	}
	/* Again and again: it may have forked in between. And a keeper that somebody
	 * killed cannot keep what the cgroup still names: by its number nobody is found. */
	if (j->kept ? !rf_tree_empty(&j->tree) : j->killed)
		rf_tree_signal(&j->tree, j->kept ? 0 : j->keeper, 0, SIGKILL);
}

static void finish(struct job *j, bool health)
{
	int32_t status = j->ended ? j->ended : j->status;

	if (!j->gone) {
		if (!j->kept || !rf_tree_empty(&j->tree))
			return;
		j->gone = true;
		rf_job_read_output(j);
		rf_job_line_end(j);
		rf_job_close(j);
	}
	if (health ? !rf_runner.health_said && !rf_runner_report_health(status == 0)
		   : !rf_job_report(j, status))
		return;
	j->keeper = 0;
}

void rf_jobs_reap(void)
{
	struct signalfd_siginfo info;
	pid_t pid;

	while (read(rf_runner.signals, &info, sizeof(info)) > 0)
		;
	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0) {
		for (int i = 0; i < JOBS_MAX; i++) {
			struct job *j = &rf_runner.job[i];

			if (j->keeper != pid || j->kept)
				continue;
			j->kept = true;
			rf_job_hear_keeper(j);
			if (!j->exited)
				j->status = 128 + SIGKILL; /* whoever ended the keeper */
			j->exited = true;
		}
	}
}

void rf_jobs_tend(void)
{
	for (int i = 0; i < JOBS_MAX; i++) {
		struct job *j = &rf_runner.job[i];

		if (!j->keeper)
			continue;
		rf_job_read_output(j);
		if (!j->exited)
			rf_job_hear_keeper(j);
		if (!j->gone)
			check_limits(j, i == HEALTH);
		finish(j, i == HEALTH);
	}
}
