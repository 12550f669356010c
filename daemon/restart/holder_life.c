/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets the next daemon find and kill a state holder that hangs, through the file SOCKET.holder.
 * Each state holder locks the byte whose offset is the process ID of its daemon, so F_GETLK
 * names it (fcntl(2)). After its daemon has exited, it updates the modification time at each
 * wait.
 */
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "holder_life.h"
#include "daemon/lib/log/log.h"

/* Checks are counted instead of time, because time would also count a pause of the host. */
#define SILENT_CHECKS_MAX (10000 / RF_HOLDER_CHECK_MS)

/* The file stays open, because each close(2) of it would remove the state holder's lock. */
static struct {
	int fd;
	bool is_holder;
	struct timespec seen;
	uint32_t silent_checks;
} life = {.fd = -1};

int *rf_holder_open_life_file(const char *socket)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s.holder", socket);
	if (life.fd < 0)
		life.fd = open(path, O_RDONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	return &life.fd;
}

void rf_holder_announce(pid_t daemon)
{
	life.is_holder = true;
	fcntl(life.fd, F_SETLK,
	      &(struct flock){.l_type = F_RDLCK, .l_start = daemon, .l_len = 1});
}

void rf_holder_show_life(void)
{
	if (life.is_holder)
		futimens(life.fd, nullptr);
}

/* SO_PEERCRED identifies the previous daemon, because it has called listen(2) (unix(7)). */
void rf_holder_check(int connection)
{
	struct flock lock = {.l_type = F_WRLCK, .l_len = 1};
	struct ucred daemon = {};
	struct stat st;

	if (fstat(life.fd, &st))
		return;
	if (st.st_mtim.tv_sec != life.seen.tv_sec || st.st_mtim.tv_nsec != life.seen.tv_nsec)
		life.silent_checks = 0;
	life.seen = st.st_mtim;
	if (++life.silent_checks != SILENT_CHECKS_MAX ||
	    getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &daemon,
		       &(socklen_t){sizeof(daemon)}))
		return;
	lock.l_start = daemon.pid;
	if (fcntl(life.fd, F_GETLK, &lock) || lock.l_type == F_UNLCK || lock.l_pid <= 0)
		return;
	rf_log(RF_LOG_WARNING, "restart: The state holder ringfence-will of the previous "
			       "daemon does not run, and is "
			       "killed. This node rejoins the cluster as after a crash.");
	kill(lock.l_pid, SIGKILL);
}
