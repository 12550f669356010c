/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Work on disks that may never answer; see worker.h. */
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "tools/common/tool.h"
#include "worker.h"

#define POLL_MS 5u

static struct worker_state {
	_Atomic uint64_t deadline_ns;
	char activity[512];
} * shared;

void worker_extend_deadline(uint64_t ns)
{
	if (ns > atomic_load(&shared->deadline_ns))
		atomic_store(&shared->deadline_ns, ns);
}

void worker_set_activity(const char *path, const char *what)
{
	snprintf(shared->activity, sizeof(shared->activity), "%s: %s", path, what);
}

static int kill_hung_worker(pid_t pid)
{
	char activity[sizeof(shared->activity)];

	snprintf(activity, sizeof(activity), "%.*s", (int)sizeof(activity) - 1,
		 shared->activity);
	kill(pid, SIGKILL);
	return fail(RF_EXIT_TIMED_OUT,
		    "no answer from the disk while %s: nothing is known to have been done",
		    activity[0] ? activity : "starting");
}

static int wait_for_worker(pid_t pid)
{
	int status;

	for (;;) {
		pid_t got = waitpid(pid, &status, WNOHANG);

		if (got == pid)
			break;
		if (rf_boot_ns() >= atomic_load(&shared->deadline_ns))
			return kill_hung_worker(pid);
		tool_sleep_ms(POLL_MS);
	}
	if (WIFEXITED(status))
		return WEXITSTATUS(status);
	if (WTERMSIG(status) == SIGPIPE) /* `| head`: this process ends as the worker did */
		raise(SIGPIPE);
	return fail(RF_EXIT_CANNOT_TELL, "ended by signal %d while %s", WTERMSIG(status),
		    shared->activity);
}

int worker_run(int (*work)(int argc, char **argv), int argc, char **argv, uint32_t first_ms)
{
	pid_t pid;

	shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
		      -1, 0);
	if (shared == MAP_FAILED)
		return fail(RF_EXIT_AGAIN, "no memory to share with a worker: %m");
	atomic_store(&shared->deadline_ns, rf_boot_ns() + first_ms * 1000000ull);
	fflush(NULL);
	pid = fork();
	if (pid < 0)
		return fail(RF_EXIT_AGAIN, "no worker: %m");
	if (!pid) {
		int rc;

		prctl(PR_SET_PDEATHSIG, SIGKILL);
		rc = work(argc, argv);
		if (fflush(stdout) && !rc)
			rc = fail(RF_EXIT_IO, "output could not be written: %m");
		_exit(rc);
	}
	return wait_for_worker(pid);
}
