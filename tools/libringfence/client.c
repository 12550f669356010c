/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* Implements the client side of the daemon's control socket. */
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

#include "client.h"
#include "ringfence/error.h"

/*
 * Limits the number of rows that are read for one reply of the daemon. No valid reply has this
 * many rows.
 */
#define ROWS_MAX 1000000u
#define STRINGIFY(number) STRINGIFY_LITERAL(number)
#define STRINGIFY_LITERAL(text) #text

uint64_t rf_ctl_now_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_BOOTTIME, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static long long client_now_ms(void)
{
	return (long long)(rf_ctl_now_ns() / 1000000);
}

/*
 * Connects a socket, and retries until the timeout expires. A nonblocking AF_UNIX socket fails
 * with EAGAIN while the listen backlog is full. Returns 0 or -errno.
 */
static int connect_with_retry(int fd, const struct sockaddr_un *a, long long timeout_ms)
{
	long long until = client_now_ms() + timeout_ms;

	while (connect(fd, (const struct sockaddr *)a, sizeof(*a))) {
		if (errno != EINTR && (errno != EAGAIN || client_now_ms() >= until))
			return -errno;
		poll(NULL, 0, timeout_ms < 20 ? (int)timeout_ms : 20);
	}
	return 0;
}

int rf_ctl_connect(const char *path)
{
	return rf_ctl_connect_within(path, RF_CTL_REPLY_TIMEOUT_MS);
}

int rf_ctl_connect_within(const char *path, long long timeout_ms)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	int fd, rc;

	if (strlen(path) >= sizeof(a.sun_path))
		return -ENAMETOOLONG;
	memcpy(a.sun_path, path, strlen(path));
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return -errno;
	rc = connect_with_retry(fd, &a, timeout_ms);
	if (!rc)
		return fd;
	close(fd);
	return rc;
}

union passed_fd {
	char buffer[CMSG_SPACE(sizeof(int))];
	struct cmsghdr head;
};

int rf_ctl_send(int fd, struct rf_ctl_request *q, const void *data, size_t bytes)
{
	return rf_ctl_send_fd(fd, q, data, bytes, -1);
}

int rf_ctl_send_fd(int fd, struct rf_ctl_request *q, const void *data, size_t bytes, int passed)
{
	struct iovec part[2] = {{q, sizeof(*q)}, {(void *)data, bytes}};
	union passed_fd control = {.buffer = {0}};
	struct msghdr m = {.msg_iov = part,
			   .msg_iovlen = bytes ? 2 : 1,
			   .msg_control = &control,
			   .msg_controllen = passed < 0 ? 0 : sizeof(control)};
	ssize_t n;

	control.head.cmsg_len = CMSG_LEN(sizeof(passed));
	control.head.cmsg_level = SOL_SOCKET;
	control.head.cmsg_type = SCM_RIGHTS;
	memcpy(CMSG_DATA(&control.head), &passed, sizeof(passed));
	q->magic = RF_CTL_MAGIC;
	q->version = RF_CTL_VERSION;
	do
		n = sendmsg(fd, &m, MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR);
	if (n < 0 && (errno == EPIPE || errno == ECONNRESET))
		return 0; /* Report success although the daemon has closed the connection. The
			     daemon may have sent an error reply first, and the caller must
			     still read that reply. */
	return n < 0 ? -errno : 0; /* A SOCK_SEQPACKET socket never sends a partial packet. */
}

#define STRING_FIELDS_MAX 3
#define STRING_FIELD(type, member) \
	{offsetof(struct type, member), sizeof(((struct type *)0)->member)}

/* Lists the size of each kind of packet and the positions of its string fields. */
static const struct {
	size_t bytes;
	struct {
		size_t at, bytes;
	} text[STRING_FIELDS_MAX];
} packet_layouts[] = {
	[RF_CTL_DONE] = {sizeof(struct rf_ctl_done), {STRING_FIELD(rf_ctl_done, text)}},
	[RF_CTL_ROW_AREA] = {sizeof(struct rf_ctl_member),
			     {STRING_FIELD(rf_ctl_member, cluster)}},
	[RF_CTL_ROW_VOLUME] = {sizeof(struct rf_ctl_lease),
			       {STRING_FIELD(rf_ctl_lease, name),
				STRING_FIELD(rf_ctl_lease, owner_host),
				STRING_FIELD(rf_ctl_lease, driver)}},
	[RF_CTL_ROW_NODE] = {sizeof(struct rf_ctl_peer), {{0}}},
	[RF_CTL_EVENT] = {sizeof(struct rf_ctl_event),
			  {STRING_FIELD(rf_ctl_event, volume),
			   STRING_FIELD(rf_ctl_event, text)}},
	[RF_CTL_ROW_DATA] = {sizeof(struct rf_ctl_data), {{0}}},
	[RF_CTL_ROW_WORK] = {sizeof(struct rf_ctl_work),
			     {STRING_FIELD(rf_ctl_work, id), STRING_FIELD(rf_ctl_work, text)}},
	[RF_CTL_ROW_METRIC] = {sizeof(struct rf_ctl_metric),
			       {STRING_FIELD(rf_ctl_metric, volume),
				STRING_FIELD(rf_ctl_metric, label),
				STRING_FIELD(rf_ctl_metric, label2)}},
	[RF_CTL_ROW_CHANGE] = {sizeof(struct rf_ctl_change),
			       {STRING_FIELD(rf_ctl_change, key),
				STRING_FIELD(rf_ctl_change, from),
				STRING_FIELD(rf_ctl_change, to)}},
	[RF_CTL_ROW_DEVICE] = {sizeof(struct rf_ctl_device),
			       {STRING_FIELD(rf_ctl_device, path)}},
	[RF_CTL_ROW_POOL] = {sizeof(struct rf_ctl_pool),
			     {STRING_FIELD(rf_ctl_pool, name),
			      STRING_FIELD(rf_ctl_pool, fence)}},
	[RF_CTL_ROW_HOST] = {sizeof(struct rf_ctl_host), {STRING_FIELD(rf_ctl_host, name)}},
	[RF_CTL_ROW_HOLDER] = {sizeof(struct rf_ctl_holder),
			       {STRING_FIELD(rf_ctl_holder, name),
				STRING_FIELD(rf_ctl_holder, host)}},
	[RF_CTL_ROW_RESULT] = {sizeof(struct rf_ctl_result), {{0}}},
	[RF_CTL_ROW_VALUES] = {offsetof(struct rf_ctl_values, entries), {{0}}},
	[RF_CTL_ROW_OBSTACLES] = {sizeof(struct rf_ctl_obstacles), {{0}}},
};

static bool has_valid_size(const union rf_ctl_packet *p, size_t bytes)
{
	const size_t fixed = packet_layouts[p->h.kind].bytes;

	if (p->h.kind != RF_CTL_ROW_VALUES)
		return bytes == fixed;
	return bytes >= fixed && p->values.length == bytes - fixed &&
	       p->values.length <= RF_CTL_VALUES_BYTES;
}

static ssize_t receive_packet(int fd, union rf_ctl_packet *p, int *passed)
{
	union passed_fd control;
	struct msghdr m = {.msg_iov = &(struct iovec){p, sizeof(*p)},
			   .msg_iovlen = 1,
			   .msg_control = &control,
			   .msg_controllen = passed ? CMSG_LEN(sizeof(*passed)) : 0};
	const ssize_t n = recvmsg(fd, &m, MSG_TRUNC | MSG_DONTWAIT | MSG_CMSG_CLOEXEC);

	if (n > 0 && passed && m.msg_controllen && control.head.cmsg_type == SCM_RIGHTS)
		memcpy(passed, CMSG_DATA(&control.head), sizeof(*passed));
	return n;
}

static int read_control_packet(int fd, union rf_ctl_packet *p, int *passed)
{
	ssize_t n = receive_packet(fd, p, passed);

	/*
	 * The kernel reports ECONNRESET once if the daemon closed the connection without
	 * reading the request. The daemon's reply can still be read afterwards.
	 */
	if (n < 0 && errno == ECONNRESET)
		n = receive_packet(fd, p, passed);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (n <= 0)
		return -EPIPE;
	if ((size_t)n < sizeof(p->h) || p->h.magic != RF_CTL_MAGIC ||
	    p->h.version != RF_CTL_VERSION || !p->h.kind)
		return -EPROTO;
	if (p->h.kind >= sizeof(packet_layouts) / sizeof(packet_layouts[0]) ||
	    !packet_layouts[p->h.kind].bytes)
		return 1;
	if (!has_valid_size(p, (size_t)n))
		return -EPROTO;
	for (int i = 0; i < STRING_FIELDS_MAX && packet_layouts[p->h.kind].text[i].bytes; i++)
		((char *)p)[packet_layouts[p->h.kind].text[i].at +
			    packet_layouts[p->h.kind].text[i].bytes - 1] = 0;
	return 1;
}

int rf_ctl_receive(int fd, union rf_ctl_packet *p, long long timeout_ms)
{
	return rf_ctl_receive_fd(fd, p, timeout_ms, NULL);
}

int rf_ctl_receive_fd(int fd, union rf_ctl_packet *p, long long timeout_ms, int *passed)
{
	long long until = client_now_ms() + timeout_ms, left;
	struct pollfd f = {.fd = fd, .events = POLLIN};

	for (;;) {
		int rc = read_control_packet(fd, p, passed);

		if (rc)
			return rc;
		left = timeout_ms < 0 ? INT_MAX : until - client_now_ms();
		if (left <= 0)
			return 0;
		poll(&f, 1, left < INT_MAX ? (int)left : INT_MAX);
	}
}

int rf_ctl_read_reply(int fd, long long timeout_ms, rf_ctl_row row, void *arg,
		      struct rf_ctl_done *done)
{
	long long until = client_now_ms() + timeout_ms, left = timeout_ms;
	union rf_ctl_packet p;

	for (unsigned rows = 0; rows < ROWS_MAX; rows++) {
		int rc = rf_ctl_receive(fd, &p, left);

		if (rc <= 0)
			return rc ? rc : -ETIMEDOUT;
		if (p.h.kind == RF_CTL_DONE) {
			*done = p.done;
			return 0;
		}
		if (row)
			row(arg, &p);
		/*
		 * Once the timeout has expired, continue with a timeout of 0, so that reply
		 * packets that have already arrived are still read.
		 */
		if (timeout_ms >= 0)
			left = until > client_now_ms() ? until - client_now_ms() : 0;
	}
	return -EPROTO;
}

void rf_ctl_format_error(char *text, size_t bytes, const char *path, int error)
{
	const char *what = rf_error_text(-error),
		   *advice = "Check that ringfenced is running on this host";

	switch (-error) {
	case EACCES:
	case EPERM:
		advice = "Run the command as root or as a member of the group ringfence";
		break;
	case ENAMETOOLONG:
		advice = "Use a shorter socket path";
		break;
	case EAGAIN:
		what = "The daemon does not accept connections";
		advice = "Check whether the process is stopped or hung";
		break;
	case ETIMEDOUT:
		what = "The daemon did not answer within " STRINGIFY(
			RF_CTL_REPLY_TIMEOUT_MS) " ms";
		advice = "Check whether the process is stopped or hung";
		break;
	case EPROTO:
		what = "The daemon uses another version of the control protocol";
		advice = "Restart ringfenced if it was upgraded";
		break;
	case EPIPE:
	case ECONNRESET:
		what = "The daemon closed the connection";
		advice = "Check the log of ringfenced";
		break;
	}
	snprintf(text, bytes, "%s: Failed to query ringfenced: %s. %s.", path, what, advice);
}
