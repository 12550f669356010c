/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates the daemon's calls on descriptors and sockets. Unix sockets, eventfd and epoll use
 * the real kernel and take no virtual time. The network, timers, signals and the service
 * manager are simulated.
 */
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/timerfd.h>
#include <sys/un.h>
#include <unistd.h>

#include "calls.h"

#define DESCRIPTORS 4096

static struct descriptor descriptors[DESCRIPTORS];

struct descriptor *descriptor_of(int fd)
{
	if (fd < 0 || fd >= DESCRIPTORS)
		abort();
	return &descriptors[fd];
}

static ino_t inode_of(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 ? st.st_ino : 0;
}

void descriptor_register(struct machine *m, int fd, enum descriptor_kind kind)
{
	if (fd >= 0)
		*descriptor_of(fd) =
			(struct descriptor){.owner = m, .kind = kind, .inode = inode_of(fd)};
}

static int register_fd(int fd, enum descriptor_kind kind)
{
	descriptor_register(running, fd, kind);
	return fd;
}

/*
 * Registers a descriptor received over a socket, such as a disk that a helper process opened.
 */
static void register_received_fd(struct machine *m, int fd)
{
	struct descriptor *d = descriptor_of(fd);

	descriptor_register(m, fd, KIND_OTHER);
	for (uint32_t i = 0; i < test_env->super.disk_count; i++) {
		if (d->inode != m->disk_inode[i])
			continue;
		d->kind = KIND_DISK;
		d->index = i;
		d->lost = m->lost[i];
	}
}

void descriptor_close(int fd)
{
	close(fd);
	*descriptor_of(fd) = (struct descriptor){.owner = NULL};
}

void descriptors_close(struct machine *m)
{
	for (int fd = 0; fd < DESCRIPTORS; fd++)
		if (descriptors[fd].owner == m)
			descriptor_close(fd);
}

uint32_t descriptors_count(const struct machine *m)
{
	uint32_t n = 0;

	for (int fd = 0; fd < DESCRIPTORS; fd++)
		n += descriptors[fd].owner == m;
	return n;
}

CALL(int, close, int fd)
{
	struct descriptor *d = descriptor_of(fd);
	ino_t inode = d->inode;

	/* A watchdog device keeps running after it is closed. */
	*d = (struct descriptor){.owner = NULL};
	running->has_output = true;
	if (close(fd) != 0)
		return -1;
	child_on_input(running, inode);
	return 0;
}

CALL(int, dup3, int from, int to, int flags)
{
	int fd = dup3(from, to, flags);

	if (fd >= 0)
		descriptor_register(running, fd, KIND_OTHER);
	return fd;
}

CALL(int, socketpair, int domain, int type, int protocol, int pair[2])
{
	if (socketpair(domain, type, protocol, pair) != 0)
		return -1;
	register_fd(pair[0], KIND_OTHER);
	register_fd(pair[1], KIND_OTHER);
	descriptor_of(pair[0])->peer = descriptor_of(pair[1])->inode;
	descriptor_of(pair[1])->peer = descriptor_of(pair[0])->inode;
	running->pair[0] = pair[0];
	running->pair[1] = pair[1];
	return 0;
}

CALL(int, accept4, int fd, struct sockaddr *from, socklen_t *bytes, int flags)
{
	return register_fd(accept4(fd, from, bytes, flags), KIND_OTHER);
}

CALL(int, epoll_create1, int flags)
{
	return register_fd(epoll_create1(flags), KIND_OTHER);
}

CALL(int, eventfd, unsigned count, int flags)
{
	return register_fd(eventfd(count, flags), KIND_OTHER);
}

CALL(int, epoll_ctl, int epoll, int what, int fd, struct epoll_event *e)
{
	running->needs_poll = true; /* The added descriptor may already be readable. */
	return epoll_ctl(epoll, what, fd, e);
}

static const struct sockaddr *address_inside(const struct sockaddr *to, struct sockaddr_un *out,
					     socklen_t *bytes)
{
	char path[PATH_BYTES];

	path_inside(running, ((const struct sockaddr_un *)to)->sun_path, path);
	*out = (struct sockaddr_un){.sun_family = AF_UNIX};
	if (strlen(path) >= sizeof(out->sun_path)) {
		fprintf(stderr, "rf-sim-daemon: %s: too long for a socket; set TMPDIR\n", path);
		exit(2);
	}
	memcpy(out->sun_path, path, strlen(path) + 1);
	*bytes = sizeof(*out);
	return (const struct sockaddr *)out;
}

CALL(int, bind, int fd, const struct sockaddr *to, socklen_t bytes)
{
	struct sockaddr_un inside;

	if (descriptor_of(fd)->kind == KIND_NET ||
	    !((const struct sockaddr_un *)to)
		     ->sun_path[0]) /* Abstract socket names are not bound, because each host
				       has its own namespace. */
		return 0;
	return bind(fd, address_inside(to, &inside, &bytes), bytes);
}

CALL(int, connect, int fd, const struct sockaddr *to, socklen_t bytes)
{
	struct sockaddr_un inside;

	if (!strcmp(((const struct sockaddr_un *)to)->sun_path, "/run/notify")) {
		descriptor_of(fd)->kind = KIND_NOTIFY;
		return 0;
	}
	return connect(fd, address_inside(to, &inside, &bytes), bytes);
}

/* Simulates the service manager by recording watchdog notifications. */
static ssize_t handle_sd_notify(struct machine *m, const char *text, size_t bytes)
{
	if (bytes >= 10 && !memcmp(text, "WATCHDOG=1", 10))
		m->petted = test_env->now;
	return (ssize_t)bytes;
}

CALL(ssize_t, send, int fd, const void *data, size_t bytes, int flags)
{
	ssize_t n;

	if (descriptor_of(fd)->kind == KIND_NOTIFY)
		return handle_sd_notify(running, data, bytes);
	running->has_output = true;
	n = send(fd, data, bytes, flags);
	if (n > 0 && !running->running_helper)
		child_on_input(running, descriptor_of(fd)->inode);
	return n;
}

static ssize_t send_datagram(struct machine *m, const struct iovec *datagram)
{
	net_datagram(test_env, m->host, datagram->iov_base, datagram->iov_len);
	/* A multicast datagram is also delivered to its sender. */
	ring_datagram(m, datagram->iov_base, datagram->iov_len);
	return (ssize_t)datagram->iov_len;
}

CALL(ssize_t, sendmsg, int fd, const struct msghdr *message, int flags)
{
	const struct sockaddr *to = message->msg_name;
	ssize_t n;

	if (to && to->sa_family != AF_UNIX)
		return send_datagram(running, message->msg_iov);
	n = sendmsg(fd, message, flags);
	running->has_output = true;
	if (n > 0 && !running->running_helper)
		child_on_input(running, descriptor_of(fd)->inode);
	return n;
}

CALL(int, shutdown, int fd, int how)
{
	int rc = shutdown(fd, how);

	child_on_input(running, descriptor_of(fd)->inode);
	return rc;
}

/*
 * A simulated helper process is called once per request. When it would block for the next
 * request, recv() reports end of file, so that the helper returns.
 */
CALL(ssize_t, recv, int fd, void *data, size_t bytes, int flags)
{
	ssize_t n;

	if (!running->running_helper)
		return recv(fd, data, bytes, flags);
	n = recv(fd, data, bytes, flags | MSG_DONTWAIT);
	return n < 0 && errno == EAGAIN ? 0 : n;
}

CALL(ssize_t, recvmsg, int fd, struct msghdr *message, int flags)
{
	ssize_t n = recvmsg(fd, message, flags);
	const struct cmsghdr *h = n > 0 ? CMSG_FIRSTHDR(message) : NULL;

	if (!h || h->cmsg_type != SCM_RIGHTS)
		return n;
	for (size_t i = 0; CMSG_LEN((i + 1) * sizeof(int)) <= h->cmsg_len; i++) {
		int came;

		memcpy(&came, CMSG_DATA(h) + i * sizeof(int), sizeof(came));
		register_received_fd(running, came);
	}
	return n;
}

/* Network sockets are placeholders. io_uring.c simulates their traffic. */

CALL(int, socket, int domain, int type, int protocol)
{
	if (domain == AF_UNIX)
		return register_fd(socket(domain, type, protocol), KIND_OTHER);
	return register_fd(socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0),
			   KIND_NET);
}

/*
 * libmnl would open a socket of the real host. Its handle is opaque, so the descriptor plus 1
 * serves as one. No notification arrives, and a request fails.
 */
struct mnl_socket;

CALL(struct mnl_socket *, mnl_socket_open2, int protocol, int flags)
{
	return (void *)(intptr_t)(__wrap_socket(AF_NETLINK, SOCK_RAW | flags, protocol) + 1);
}

CALL(int, mnl_socket_get_fd, const struct mnl_socket *handle)
{
	return (int)(intptr_t)handle - 1;
}

CALL(int, mnl_socket_bind, struct mnl_socket *handle, unsigned groups, pid_t port)
{
	(void)handle, (void)groups, (void)port;
	return 0;
}

CALL(ssize_t, mnl_socket_sendto, const struct mnl_socket *handle, const void *data,
     size_t bytes)
{
	(void)handle, (void)data, (void)bytes;
	errno = EOPNOTSUPP;
	return -1;
}

CALL(int, mnl_socket_close, struct mnl_socket *handle)
{
	return __wrap_close(__wrap_mnl_socket_get_fd(handle));
}

/* No kernel event ever arrives, because no simulated machine is restored from a snapshot. */
CALL(ssize_t, recvfrom, int fd, void *data, size_t bytes, int flags, struct sockaddr *from,
     socklen_t *from_bytes)
{
	(void)fd;
	(void)data;
	(void)bytes;
	(void)flags;
	(void)from;
	(void)from_bytes;
	errno = EAGAIN;
	return -1;
}

CALL(int, setsockopt, int fd, int level, int option, const void *value, socklen_t bytes)
{
	if (descriptor_of(fd)->kind == KIND_NET)
		return 0;
	return setsockopt(fd, level, option, value, bytes);
}

CALL(unsigned, if_nametoindex, const char *name)
{
	return !strcmp(name, "eth0") ? 2 : 0;
}

CALL(int, timerfd_create, int clock, int flags)
{
	(void)clock;
	running->timer = register_fd(eventfd(0, flags), KIND_OTHER);
	return running->timer;
}

CALL(int, timerfd_settime, int fd, int flags, const struct itimerspec *at,
     struct itimerspec *was)
{
	uint64_t ns =
		(uint64_t)at->it_value.tv_sec * SECOND_NS + (uint64_t)at->it_value.tv_nsec;
	uint64_t now = host_clock(test_env, running->host), count;

	(void)flags;
	(void)was;
	(void)!read(fd, &count, sizeof(count));
	running->timer_serial++;
	if (ns)
		schedule_timer(running, ns > now ? ns - now : 1, LATER_TIMER,
			       running->timer_serial, 0);
	return 0;
}

CALL(int, signalfd, int fd, const sigset_t *set, int flags)
{
	int pair[2];

	(void)set;
	if (fd >= 0 ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0)
		abort();
	(void)flags;
	running->signals = register_fd(pair[0], KIND_OTHER);
	return register_fd(pair[1], KIND_OTHER);
}
