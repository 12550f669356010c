/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Connects the daemon to the guard of a session, and has a new guard forked. See guard.h. */
#include <errno.h>
#include <fcntl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "guard.h"

static int connect_to_running_guard(const struct rf_guard_identity *id)
{
	const int directory = rf_job_open_directory(id->socket);
	const struct sockaddr_un to = rf_guard_get_address(directory, id->session);
	int fd, rc;

	if (directory < 0)
		return -errno; /* With ENOENT, no guard can have an address. */
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	rc = fd < 0 || connect(fd, (const struct sockaddr *)&to, sizeof(to)) ? -errno : fd;
	if (rc < 0 && fd >= 0)
		close(fd);
	close(directory);
	return rc;
}

/* The daemon forks only this helper, because each fork delays the event loop. */
int rf_guard_ensure_forker(struct rf_helper *forker)
{
	int rc;

	if (forker->pid > 0 && waitpid(forker->pid, NULL, WNOHANG) == 0)
		return 0;
	if (forker->pid > 0)
		close(forker->fd);
	rc = rf_helper_start(forker, "ringfence-fork", rf_guard_serve_forks, NULL);
	if (rc)
		forker->pid = 0;
	else
		fcntl(forker->fd, F_SETFL, O_NONBLOCK);
	return rc;
}

int rf_guard_connect(struct rf_helper *forker, const struct rf_guard_identity *id, bool *is_new)
{
	int rc = id->is_fresh ? -ENOENT : connect_to_running_guard(id), pair[2];

	*is_new = rc == -ENOENT || rc == -ECONNREFUSED;
	if (!*is_new)
		return rc;
	rc = rf_guard_ensure_forker(forker);
	if (rc)
		return rc;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair))
		return -errno;
	rc = rf_packet_send(forker->fd, id, sizeof(*id), &pair[1], 1);
	close(pair[1]);
	if (rc)
		close(pair[0]);
	return rc ?: pair[0];
}
