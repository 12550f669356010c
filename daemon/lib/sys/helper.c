/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Creates helper processes, transfers their packets and runs their serving loop. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "helper.h"
#include "process.h"

const char *rf_helper_path(const char *name)
{
	static const char *const directories[] = {"", "../libexec/ringfence/"};
	static char path[512];
	char self[400];
	ssize_t n = readlink("/proc/self/exe", self, sizeof(self) - 1);
	char *slash;
	size_t i;

	self[n > 0 ? n : 0] = 0;
	slash = strrchr(self, '/');
	for (i = 0; slash && i < sizeof(directories) / sizeof(*directories); i++) {
		slash[1] = 0;
		snprintf(path, sizeof(path), "%s%s%.64s", self, directories[i], name);
		if (!access(path, X_OK))
			return path;
	}
	return name;
}

int rf_helper_start(struct rf_helper *h, const char *name, void (*work)(void *arg, int socket),
		    void *arg)
{
	int pair[2], rc;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0)
		return -errno;
	h->pid = rf_fork(&(struct rf_child){.name = name,
					    .death_signal = SIGKILL,
					    .fds = RF_STREAMS_AND(pair[1]),
					    .closes_other_fds = true});
	if (h->pid == 0) {
		work(arg, RF_CHILD_FD);
		_exit(0);
	}
	rc = h->pid < 0 ? -errno : 0;
	close(pair[1]);
	if (rc)
		close(pair[0]);
	h->fd = rc ? -1 : pair[0];
	return rc;
}

union fd_control_message {
	char buffer[CMSG_SPACE(RF_HELPER_FDS * sizeof(int))];
	struct cmsghdr align;
};

int rf_packet_try_send(int socket, const void *packet, size_t bytes)
{
	return send(socket, packet, bytes, MSG_DONTWAIT | MSG_NOSIGNAL) < 0 ? -errno : 0;
}

int rf_packet_send(int socket, const void *packet, size_t bytes, const int *fd, unsigned fds)
{
	struct iovec iov = {(void *)packet, bytes};
	struct msghdr m = {.msg_iov = &iov, .msg_iovlen = 1};
	union fd_control_message c = {.buffer = {0}};

	if (fds) {
		m.msg_control = c.buffer;
		m.msg_controllen = CMSG_SPACE(fds * sizeof(int));
		c.align.cmsg_level = SOL_SOCKET;
		c.align.cmsg_type = SCM_RIGHTS;
		c.align.cmsg_len = CMSG_LEN(fds * sizeof(int));
		memcpy(CMSG_DATA(&c.align), fd, fds * sizeof(int));
	}
	return sendmsg(socket, &m, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

ssize_t rf_packet_try_receive(int socket, void *packet, size_t bytes, int *fd, unsigned fds)
{
	union fd_control_message c = {.buffer = {0}};
	struct iovec iov = {packet, bytes};
	/*
	 * Use the exact length for the control buffer. CMSG_SPACE() rounds up, which would let
	 * the kernel pass more than `fds` descriptors.
	 */
	struct msghdr m = {.msg_iov = &iov,
			   .msg_iovlen = 1,
			   .msg_control = c.buffer,
			   .msg_controllen = CMSG_LEN(fds * sizeof(int))};
	ssize_t n = recvmsg(socket, &m, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
	const struct cmsghdr *h = n >= 0 ? CMSG_FIRSTHDR(&m) : NULL;

	for (unsigned i = 0; i < fds; i++)
		fd[i] = -1;
	if (h && h->cmsg_type == SCM_RIGHTS)
		memcpy(fd, CMSG_DATA(h), h->cmsg_len - CMSG_LEN(0));
	/* An empty packet looks like the end of the connection, but can carry descriptors. */
	for (unsigned i = 0; !n && i < fds && fd[i] >= 0; i++) {
		close(fd[i]);
		fd[i] = -1;
	}
	return n;
}

bool rf_packet_receive(int socket, void *packet, size_t bytes)
{
	return recv(socket, packet, bytes, 0) == (ssize_t)bytes;
}

static void clear_reply(struct rf_helper_server *s)
{
	/* Erase the reply buffer securely, because it may contain cluster keys. */
	explicit_bzero(s->reply, s->reply_bytes);
	for (unsigned i = 0; i < RF_HELPER_FDS; i++)
		s->fd[i] = -1;
}

void rf_helper_send_reply(struct rf_helper_server *s)
{
	unsigned fds = 0;

	while (fds < RF_HELPER_FDS && s->fd[fds] >= 0)
		fds++;
	if (!s->has_failed)
		s->has_failed =
			rf_packet_send(s->socket, s->reply, s->reply_bytes, s->fd, fds) != 0;
	while (fds)
		close(s->fd[--fds]);
	clear_reply(s);
}

void rf_helper_serve(struct rf_helper_server *s)
{
	struct rf_helper_request request;

	clear_reply(s);
	while (!s->has_failed && rf_packet_receive(s->socket, &request, sizeof(request))) {
		s->handle(s, &request);
		rf_helper_send_reply(s);
		if (s->after_reply && !s->has_failed)
			s->after_reply(s->ctx, &request);
	}
}

void rf_helper_answer(void *ctx, int socket, rf_helper_handler *handle, size_t reply_bytes)
{
	alignas(max_align_t) uint8_t reply[reply_bytes];

	rf_helper_serve(&(struct rf_helper_server){.socket = socket,
						   .ctx = ctx,
						   .reply = reply,
						   .reply_bytes = reply_bytes,
						   .handle = handle});
}
