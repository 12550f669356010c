/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps the observers running as children of the hook runner. */
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include "observers.h"
#include "runner.h"

/* Without systemd, the runner only has to notice a new hook directory or a dead rehearsal. */
#define NO_SYSTEMD_INTERVAL_MS 5000u

/* Each process ID is 0 until that process is first needed. */
static pid_t target_watch_pid, rehearsal_pid;
static uint64_t next_supervision_ns;

static bool is_child_running(pid_t pid)
{
	return pid > 0 && !waitpid(pid, NULL, WNOHANG);
}

static void keep_observer_running(pid_t *pid, const char *name, void (*run)(void))
{
	if (is_child_running(*pid))
		return;
	*pid = rf_runner_fork(name);
	if (*pid)
		return;
	run();
	_exit(0);
}

uint64_t rf_observers_supervise(void)
{
	const struct rf_hooks_config *c = &rf_runner.setup->config;
	bool has_systemd;

	if (rf_runner_now_ns() < next_supervision_ns)
		return next_supervision_ns;
	has_systemd = !access("/run/systemd/system", F_OK);
	if (has_systemd && (*c->health_command || *c->leader_command))
		keep_observer_running(&target_watch_pid, "ringfence-check",
				      rf_target_watch_main);
	/* Only a rehearsal can clear the findings of an earlier one. */
	if (rehearsal_pid || !access(c->dir, F_OK))
		keep_observer_running(&rehearsal_pid, "ringfence-ready", rf_rehearsal_main);
	next_supervision_ns = rf_runner_deadline_ns(has_systemd ? RF_OBSERVER_INTERVAL_MS
								: NO_SYSTEMD_INTERVAL_MS);
	return next_supervision_ns;
}

void rf_observers_reconfigure(void)
{
	if (is_child_running(rehearsal_pid)) {
		kill(rehearsal_pid, SIGKILL);
		rehearsal_pid = -1;
	}
	next_supervision_ns = 0;
}
