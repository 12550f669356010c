/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets the next daemon find and kill a state holder that hangs, through the file SOCKET.holder.
 * Each state holder locks the byte whose offset is the process ID of its daemon, so F_GETLK
 * names it (fcntl(2)). After its daemon has exited, it updates the modification time at each
 * wait, and also locks that byte plus AWAKE_OFFSET.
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
/*
 * A holder that has not woken has not announced the restart, so another node soon takes over.
 * Only its exit lets the programs stop before that.
 */
#define ASLEEP_CHECKS_MAX (1000 / RF_HOLDER_CHECK_MS)
#define AWAKE_OFFSET (1 << 30) /* This exceeds PID_MAX_LIMIT in linux/threads.h. */

/* The file stays open, because each close(2) of it would remove the state holder's lock. */
static struct {
	int fd;
	pid_t daemon; /* The daemon of this state holder; 0 = this process is none. */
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

static void lock_byte(off_t offset)
{
	fcntl(life.fd, F_SETLK,
	      &(struct flock){.l_type = F_RDLCK, .l_start = offset, .l_len = 1});
}

/* Returns the process that has locked the byte, or 0. */
static pid_t find_lock_owner(off_t offset)
{
	struct flock lock = {.l_type = F_WRLCK, .l_start = offset, .l_len = 1};

	return fcntl(life.fd, F_GETLK, &lock) || lock.l_type == F_UNLCK ? 0 : lock.l_pid;
}

void rf_holder_announce(pid_t daemon)
{
	life.daemon = daemon;
	lock_byte(daemon);
}

void rf_holder_show_life(void)
{
	if (!life.daemon)
		return;
	lock_byte(life.daemon + AWAKE_OFFSET);
	futimens(life.fd, nullptr);
}

/* SO_PEERCRED identifies the previous daemon, because it has called listen(2) (unix(7)). */
void rf_holder_check(int connection)
{
	struct ucred daemon = {};
	struct stat st;
	pid_t holder;

	if (fstat(life.fd, &st))
		return;
	if (st.st_mtim.tv_sec != life.seen.tv_sec || st.st_mtim.tv_nsec != life.seen.tv_nsec)
		life.silent_checks = 0;
	life.seen = st.st_mtim;
	if (getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &daemon,
		       &(socklen_t){sizeof(daemon)}))
		return;
	holder = find_lock_owner(daemon.pid);
	if (++life.silent_checks != (find_lock_owner(daemon.pid + AWAKE_OFFSET)
					     ? SILENT_CHECKS_MAX
					     : ASLEEP_CHECKS_MAX) ||
	    holder <= 0)
		return;
	rf_log(RF_LOG_WARNING, "restart: The state holder ringfence-will of the previous "
			       "daemon does not run, and is "
			       "killed. This node rejoins the cluster as after a crash.");
	kill(holder, SIGKILL);
}
