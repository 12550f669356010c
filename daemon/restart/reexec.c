/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Restarts the daemon with execve(2), without help from a service manager. The new program
 * notifies the state holder process of the restart. The old program cannot do so, because it
 * shares its descriptor table with that process until execve(2) has completed.
 */
#include "daemon/lib/sys/nofile_limit.h"
#include "daemon/lib/log/log.h"
#include "checkpoint.h"
#include "daemon/lib/sys/process.h"
#include "ringfence/error.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

/*
 * When the daemon re-executes itself, this environment variable passes three values to the new
 * program:
 * - an eventfd that wakes the helper process that keeps the daemon's state (the state holder)
 * - the ID of the quorum area to migrate to
 * - the process ID of the state holder
 */
#define REEXEC_VARIABLE "RINGFENCE_REPLACES"
#define OOM_FILE "/proc/self/oom_score_adj"

/* The daemon's initial process settings. They are restored before execve(2), because the hooks
 * and helpers of the new daemon inherit them. */
static struct {
	char **argv;
	const char *notify;
	int oom_score;
	uint64_t new_area_id;
	pid_t holder;
	pid_t child[2 * RF_CONFIG_VOLUMES_MAX + 64];
	size_t children;
} startup;

static size_t read_integers(const char *path, int *number, size_t max)
{
	FILE *f = fopen(path, "re");
	size_t n = 0;

	while (f && n < max && fscanf(f, "%d", &number[n]) == 1)
		n++;
	if (f)
		fclose(f);
	return n;
}

void rf_reexec_init(char **argv)
{
	const char *from = getenv(REEXEC_VARIABLE);
	int fd;

	startup.argv = argv;
	startup.notify = getenv("NOTIFY_SOCKET");
	read_integers(OOM_FILE, &startup.oom_score, 1);
	if (!from ||
	    sscanf(from, "%d %" SCNx64 " %d", &fd, &startup.new_area_id, &startup.holder) != 3)
		return;
	eventfd_write(fd, 1);
	close(fd);
	unsetenv(REEXEC_VARIABLE);
	/* Executing /proc/self/exe has set the process name to "exe". */
	prctl(PR_SET_NAME, "ringfenced");
	startup.children = read_integers("/proc/thread-self/children", startup.child,
					 sizeof(startup.child) / sizeof(*startup.child));
}

uint64_t rf_reexec_new_area_id(void)
{
	return startup.new_area_id;
}

bool rf_reexec_kill_holder(void)
{
	return startup.holder > 0 && !waitpid(startup.holder, NULL, WNOHANG) &&
	       !kill(startup.holder, SIGKILL);
}

void rf_reexec_reap_children(void)
{
	for (size_t i = startup.children; i-- > 0;)
		if (waitpid(startup.child[i], NULL, WNOHANG) != 0)
			startup.child[i] = startup.child[--startup.children];
}

/*
 * The daemon executes /proc/self/exe, so that it runs the same version even if a package
 * upgrade has replaced the file. It keeps its real-time priority, which children do not
 * inherit.
 */
void rf_reexec(struct rf_restart *r, uint64_t new_area_id)
{
	int oom = open(OOM_FILE, O_WRONLY | O_CLOEXEC);
	char value[48];

	rf_log_set_async_writer(NULL, NULL);
	if (oom >= 0) {
		dprintf(oom, "%d", startup.oom_score);
		close(oom);
	}
	rf_nofile_limit_restore();
	snprintf(value, sizeof(value), "%d %" PRIx64 " %d", r->reexec_fd, new_area_id,
		 r->holder_pid);
	if (startup.notify)
		setenv("NOTIFY_SOCKET", startup.notify, 1);
	if (setenv(REEXEC_VARIABLE, value, 1) == 0 && fcntl(r->reexec_fd, F_SETFD, 0) == 0)
		rf_exec("/proc/self/exe", startup.argv);
	rf_log(RF_LOG_ERR,
	       "change: Failed to re-execute ringfenced to switch to a new quorum area or "
	       "device "
	       "list: %s. The daemon exits. Start ringfenced again to complete the change on "
	       "this node.",
	       rf_error_text(errno));
	_exit(RF_EXIT_AGAIN);
}
