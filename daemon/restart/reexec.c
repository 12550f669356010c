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

#define VARIABLE "RINGFENCE_REPLACES" /* the stand-in's eventfd, and the successor */
#define OOM_FILE "/proc/self/oom_score_adj"

static struct { /* as this daemon was started: hooks and helpers inherit it */
	char **argv;
	const char *notify;
	int oom_score;
	uint64_t successor;
	pid_t child[2 * RF_CONFIG_VOLUMES_MAX + 64];
	size_t children;
} start;

static size_t read_numbers(const char *path, int *number, size_t most)
{
	FILE *f = fopen(path, "re");
	size_t n = 0;

	while (f && n < most && fscanf(f, "%d", &number[n]) == 1)
		n++;
	if (f)
		fclose(f);
	return n;
}

void rf_replace_begin(char **argv)
{
	const char *from = getenv(VARIABLE);
	int fd;

	start.argv = argv;
	start.notify = getenv("NOTIFY_SOCKET");
	read_numbers(OOM_FILE, &start.oom_score, 1);
	if (!from || sscanf(from, "%d %" SCNx64, &fd, &start.successor) != 2)
		return;
	eventfd_write(fd, 1);
	close(fd);
	unsetenv(VARIABLE);
	prctl(PR_SET_NAME, "ringfenced"); /* not "exe" */
	start.children = read_numbers("/proc/thread-self/children", start.child,
				      sizeof(start.child) / sizeof(*start.child));
}

uint64_t rf_replaced_for(void)
{
	return start.successor;
}

void rf_replace_reap(void)
{
	for (size_t i = start.children; i-- > 0;)
		if (waitpid(start.child[i], NULL, WNOHANG) != 0)
			start.child[i] = start.child[--start.children];
}

/* It keeps its priority, which no child inherits. /proc/self/exe: this release, also when a
 * package has replaced the file. */
void rf_replace_exec(struct rf_restart *r, uint64_t successor)
{
	int oom = open(OOM_FILE, O_WRONLY | O_CLOEXEC);
	char value[48];

	rf_log_async(NULL, NULL);
	if (oom >= 0) {
		dprintf(oom, "%d", start.oom_score);
		close(oom);
	}
	rf_descriptors_restore();
	snprintf(value, sizeof(value), "%d %" PRIx64, r->replaced, successor);
	if (start.notify)
		setenv("NOTIFY_SOCKET", start.notify, 1);
	if (setenv(VARIABLE, value, 1) == 0 && fcntl(r->replaced, F_SETFD, 0) == 0)
		execv("/proc/self/exe", start.argv);
	rf_log(RF_LOG_ERR, "change: ringfenced cannot execute itself: %s: start it again",
	       rf_error_text(errno));
	_exit(RF_EXIT_AGAIN);
}
