/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Exchanges packets with a guard, and detects a guard or a forker that hangs. See link.h. */
#include <errno.h>
#include <signal.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "daemon/lib/format/timing.h"
#include "daemon/lib/sys/clock.h"
#include "link.h"

/* The forker is replaced if a guard has not started after this time. */
#define START_NS (5000 * RF_MS_NS)
/* Checks are counted instead of time, because time would also count a pause of the host. */
#define SILENT_CHECKS_MAX (10 * RF_GUARD_HEARTBEAT_S * 1000 * RF_MS_NS / RF_GUARD_CHECK_NS)

int rf_guard_link_open(struct rf_guard_link *link, struct rf_guard_forker *forker,
		       const struct rf_guard_identity *id, int epoll, uint32_t key)
{
	struct epoll_event e = {.events = EPOLLIN, .data.u32 = key};
	bool is_new;
	const int fd = rf_guard_connect(&forker->helper, id, &is_new);

	if (fd < 0)
		return fd;
	if (epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &e)) {
		close(fd);
		return -ENOMEM;
	}
	*link = (struct rf_guard_link){.fd = fd, .is_new = is_new};
	if (is_new && !forker->ordered_ns)
		forker->ordered_ns = rf_boot_ns();
	return 0;
}

void rf_guard_link_close(struct rf_guard_link *link, int epoll)
{
	if (link->fd < 0)
		return;
	epoll_ctl(epoll, EPOLL_CTL_DEL, link->fd, nullptr);
	close(link->fd);
	*link = (struct rf_guard_link){.fd = -1};
}

int rf_guard_link_receive(struct rf_guard_link *link, struct rf_guard_forker *forker,
			  struct rf_guard_reply *r, int *fd)
{
	ssize_t bytes;

	while ((bytes = rf_packet_try_receive(link->fd, r, sizeof(*r), fd, 1)) == sizeof(*r)) {
		link->silent_checks = 0;
		if (r->kind != RF_GUARD_GREETING)
			return 1;
		if (link->is_new && !link->pid)
			forker->ordered_ns = 0;
		link->pid = r->pid;
	}
	return bytes < 0 && errno == EAGAIN ? 0 : -1;
}

bool rf_guard_link_is_hung(struct rf_guard_link *link)
{
	return link->work && ++link->silent_checks >= SILENT_CHECKS_MAX;
}

/*
 * A guard of an earlier daemon may never have greeted, but the socket names the process that
 * listens (unix(7)).
 */
bool rf_guard_link_kill(struct rf_guard_link *link)
{
	struct ucred peer = {.pid = (pid_t)link->pid};

	if (!link->is_new)
		getsockopt(link->fd, SOL_SOCKET, SO_PEERCRED, &peer,
			   &(socklen_t){sizeof(peer)});
	link->silent_checks = 0;
	if (peer.pid > 0)
		kill(peer.pid, SIGKILL);
	return peer.pid > 0;
}

bool rf_guard_forker_check(struct rf_guard_forker *forker)
{
	if (forker->ordered_ns && rf_boot_ns() - forker->ordered_ns >= START_NS) {
		if (forker->helper.pid > 0)
			kill(forker->helper.pid, SIGKILL);
		forker->ordered_ns = 0;
	}
	return forker->ordered_ns;
}
