/* SPDX-License-Identifier: LGPL-2.1-or-later */
/*
 * Lets the session of a pool with reservations outlive its connection to the daemon (rule
 * RESUME_SESSIONS). ringfence/control.h describes the protocol.
 */
#include <fcntl.h>
#include <stdio.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "internal.h"

void rfl_session_announce(struct ringfence *r)
{
	struct flock lock = {
		.l_type = F_RDLCK, .l_start = rf_ctl_session_byte(r->session), .l_len = 1};
	char path[sizeof(r->path) + sizeof(RF_CTL_SESSIONS_SUFFIX)];
	int fd;

	snprintf(path, sizeof(path), "%s" RF_CTL_SESSIONS_SUFFIX, r->path);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd >= 0 && fcntl(fd, F_OFD_SETLK, &lock) != 0)
		close(fd);
	else
		r->presence_fd = fd;
}

void rfl_session_withdraw(struct ringfence *r)
{
	if (r->presence_fd >= 0)
		fcntl(r->presence_fd, F_OFD_SETLK, &(struct flock){.l_type = F_UNLCK});
}

/* A daemon that is resuming can reply late, so ringfence_check() receives the reply. */
void rfl_session_reconnect(struct ringfence *r)
{
	struct rf_ctl_request q = {
		.verb = RF_CTL_SESSION, .node = RF_CTL_SESSION_REATTACH, .epoch = r->session};
	int fd = rf_ctl_connect_within(r->path, 1);

	snprintf(q.volume, sizeof(q.volume), "%s", r->volume);
	if (fd >= 0 &&
	    (rf_ctl_send(fd, &q, NULL, 0) != 0 ||
	     epoll_ctl(r->epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){EPOLLIN, {0}}) != 0))
		close(fd);
	else if (fd >= 0)
		r->run_fd = fd;
}
