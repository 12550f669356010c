/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A restart that needs no service manager: the daemon executes its own program. The stand-in
 * hears of it from the new image, when execve(2) has parted their table of descriptors.
 */
#include "daemon/lib/sys/nofile_limit.h"
#include "daemon/lib/log/log.h"
#include "checkpoint.h"
#include "ringfence/error.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#define REEXEC_VARIABLE "RINGFENCE_REPLACES" /* the stand-in's eventfd, and the successor */
#define OOM_FILE "/proc/self/oom_score_adj"

static struct { /* as this daemon was started: hooks and helpers inherit it */
	char **argv;
	const char *notify;
	int oom_score;
	uint64_t new_area_id;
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
	if (!from || sscanf(from, "%d %" SCNx64, &fd, &startup.new_area_id) != 2)
		return;
	eventfd_write(fd, 1);
	close(fd);
	unsetenv(REEXEC_VARIABLE);
	prctl(PR_SET_NAME, "ringfenced"); /* not "exe" */
	startup.children = read_integers("/proc/thread-self/children", startup.child,
					 sizeof(startup.child) / sizeof(*startup.child));
}

uint64_t rf_reexec_new_area_id(void)
{
	return startup.new_area_id;
}

void rf_reexec_reap_children(void)
{
	for (size_t i = startup.children; i-- > 0;)
		if (waitpid(startup.child[i], NULL, WNOHANG) != 0)
			startup.child[i] = startup.child[--startup.children];
}

/* It keeps its priority, which no child inherits. /proc/self/exe: this release, also when a
 * package has replaced the file. */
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
	snprintf(value, sizeof(value), "%d %" PRIx64, r->reexec_fd, new_area_id);
	if (startup.notify)
		setenv("NOTIFY_SOCKET", startup.notify, 1);
	if (setenv(REEXEC_VARIABLE, value, 1) == 0 && fcntl(r->reexec_fd, F_SETFD, 0) == 0)
		execv("/proc/self/exe", startup.argv);
	rf_log(RF_LOG_ERR, "change: ringfenced cannot execute itself: %s: start it again",
	       rf_error_text(errno));
	_exit(RF_EXIT_AGAIN);
}
