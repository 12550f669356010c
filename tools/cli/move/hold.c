/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements a hold as a symbolic link that leads through a descriptor of a child process. The
 * link dangles as soon as that process exits, so a killed command cannot block a takeover.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "hold.h"
#include "tools/cli/service/files.h"
#include "tools/common/tool.h"

#define POLL_MS 50

static struct hold {
	pid_t pid;
	char path[sizeof(SERVICE_HOLD_PREFIX) + UNIT_NAME_BYTES];
} * holds;
static unsigned hold_count;

static void exit_after_leadership(void *epoch, const union rf_ctl_packet *p)
{
	if (p->h.kind == RF_CTL_ROW_VOLUME &&
	    (p->volume.role == RF_ROLE_FOLLOWER || p->volume.epoch > *(uint64_t *)epoch))
		_exit(0);
}

static pid_t start_holder(const struct rf_ctl_volume *volume)
{
	const pid_t parent = getpid();
	uint64_t epoch = volume->epoch;
	struct rf_ctl_request request;
	const pid_t pid = fork();

	if (pid)
		return pid;
	prctl(PR_SET_PDEATHSIG, SIGKILL);
	while (getppid() == parent &&
	       !control_init_request(&request, RF_CTL_VOLUME, volume->name)) {
		control_query_quiet(&request, exit_after_leadership, &epoch);
		tool_sleep_ms(POLL_MS);
	}
	_exit(0);
}

int hold_begin(const struct rf_ctl_volume *volume, const char *instance)
{
	const int fd = open("/run", O_PATH | O_CLOEXEC);
	struct hold h = {.pid = fd < 0 ? -1 : start_holder(volume)};
	char target[64];

	if (fd >= 0)
		close(fd);
	if (h.pid < 0)
		return fail(RF_EXIT_AGAIN, "Failed to start a child process: %m");
	/* Unlike /proc/PID, this path does not reappear when the process ID is reused. */
	snprintf(target, sizeof(target), "/proc/%d/fd/%d/ringfence", (int)h.pid, fd);
	snprintf(h.path, sizeof(h.path), SERVICE_HOLD_PREFIX "%s", instance);
	holds = check_alloc(reallocarray(holds, hold_count + 1, sizeof(h)));
	holds[hold_count++] = h;
	unlink(h.path);
	if (symlink(target, h.path))
		return fail(RF_EXIT_IO, "%s: Failed to block the start of the services: %m.",
			    h.path);
	return 0;
}

void hold_end(void)
{
	while (hold_count) {
		const struct hold *h = &holds[--hold_count];

		unlink(h->path);
		if (!waitpid(h->pid, NULL, WNOHANG) && !kill(h->pid, SIGKILL))
			waitpid(h->pid, NULL, 0);
	}
}
