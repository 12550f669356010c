/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs disk I/O in a child process with a timeout, so that a hung disk cannot block the
 * command.
 */
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/process.h"
#include "tools/cli/output.h"
#include "tools/common/tool.h"
#include "worker.h"

#define POLL_MS 5u

static struct worker_state {
	_Atomic uint64_t deadline_ns;
	char activity[512];
} *shared;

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
		    "Timed out waiting for I/O (%s). The operation may not have completed. "
		    "Check the device and its paths.",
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
	/*
	 * The child process that runs the command gets SIGPIPE if its output pipe is closed, as
	 * with `| head`. That is not an error, so the parent process exits silently with the
	 * same signal.
	 */
	if (WTERMSIG(status) == SIGPIPE)
		raise(SIGPIPE);
	return fail(RF_EXIT_CANNOT_TELL,
		    "The worker process was killed by signal %d (%s). The result of the "
		    "command is unknown.",
		    WTERMSIG(status), shared->activity);
}

int worker_run(int (*work)(int argc, char **argv), int argc, char **argv, uint32_t first_ms)
{
	pid_t pid;

	shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS,
		      -1, 0);
	if (shared == MAP_FAILED)
		return fail(RF_EXIT_AGAIN,
			    "Failed to allocate shared memory for the worker process: %m");
	atomic_store(&shared->deadline_ns, rf_boot_ns() + first_ms * 1000000ull);
	fflush(NULL);
	pid = rf_fork(&(struct rf_child){.death_signal = SIGKILL});
	if (pid < 0)
		return fail(RF_EXIT_AGAIN, "Failed to start the worker process: %m");
	if (!pid) {
		int rc = work(argc, argv);

		out_finish();
		if ((fflush(stdout) || ferror(stdout)) && !rc)
			rc = fail(RF_EXIT_IO, "Failed to write to standard output: %m");
		_exit(rc);
	}
	return wait_for_worker(pid);
}
