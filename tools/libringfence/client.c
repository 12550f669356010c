/* SPDX-License-Identifier: LGPL-2.1-or-later */
/* The client of the control socket. */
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

#define ROWS_MAX 1000000u /* more than any answer has */
#define TEXT_OF(number) QUOTED(number)
#define QUOTED(text) #text

uint64_t rf_ctl_now_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_BOOTTIME, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static long long now_ms(void)
{
	return (long long)(rf_ctl_now_ns() / 1000000);
}

/* A full backlog means EAGAIN for AF_UNIX: try until the answer time is over. */
static int connect_within(int fd, const struct sockaddr_un *a, long long timeout_ms)
{
	long long until = now_ms() + timeout_ms;

	while (connect(fd, (const struct sockaddr *)a, sizeof(*a))) {
		if (errno != EINTR && (errno != EAGAIN || now_ms() >= until))
			return -errno;
		poll(NULL, 0, timeout_ms < 20 ? (int)timeout_ms : 20);
	}
	return 0;
}

int rf_ctl_connect(const char *path)
{
	return rf_ctl_connect_within(path, RF_CTL_ANSWER_MS);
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
	rc = connect_within(fd, &a, timeout_ms);
	if (!rc)
		return fd;
	close(fd);
	return rc;
}

int rf_ctl_send(int fd, struct rf_ctl_request *q, const void *data, size_t bytes)
{
	struct iovec part[2] = {{q, sizeof(*q)}, {(void *)data, bytes}};
	struct msghdr m = {.msg_iov = part, .msg_iovlen = bytes ? 2 : 1};
	ssize_t n;

	q->magic = RF_CTL_MAGIC;
	q->version = RF_CTL_VERSION;
	do
		n = sendmsg(fd, &m, MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR);
	if (n < 0 && (errno == EPIPE || errno == ECONNRESET))
		return 0; /* whoever closed it may have said why: that is still to be read */
	return n < 0 ? -errno : 0; /* a packet goes as a whole or not at all */
}

/* ---- packets ---- */

#define TEXTS_MAX 9
#define TEXT(type, member)                                                        \
	{                                                                         \
		offsetof(struct type, member), sizeof(((struct type *)0)->member) \
	}

/* Of each kind of packet its size, and where its texts are. */
static const struct {
	size_t bytes;
	struct {
		size_t at, bytes;
	} text[TEXTS_MAX];
} kinds[] = {
	[RF_CTL_DONE] = {sizeof(struct rf_ctl_done), {TEXT(rf_ctl_done, text)}},
	[RF_CTL_ROW_DAEMON] = {sizeof(struct rf_ctl_daemon),
			       {TEXT(rf_ctl_daemon, release),
				TEXT(rf_ctl_daemon, watchdog_text),
				TEXT(rf_ctl_daemon, watchdog_last)}},
	[RF_CTL_ROW_AREA] = {sizeof(struct rf_ctl_area),
			     {TEXT(rf_ctl_area, cluster), TEXT(rf_ctl_area, waiting)}},
	[RF_CTL_ROW_VOLUME] = {sizeof(struct rf_ctl_volume),
			       {TEXT(rf_ctl_volume, name), TEXT(rf_ctl_volume, owner_host),
				TEXT(rf_ctl_volume, driver), TEXT(rf_ctl_volume, weakest),
				TEXT(rf_ctl_volume, waiting), TEXT(rf_ctl_volume, group),
				TEXT(rf_ctl_volume, trouble_word),
				TEXT(rf_ctl_volume, trouble_device),
				TEXT(rf_ctl_volume, trouble)}},
	[RF_CTL_ROW_NODE] = {sizeof(struct rf_ctl_node), {TEXT(rf_ctl_node, host)}},
	[RF_CTL_EVENT] = {sizeof(struct rf_ctl_event),
			  {TEXT(rf_ctl_event, volume), TEXT(rf_ctl_event, text)}},
	[RF_CTL_ROW_DATA] = {sizeof(struct rf_ctl_data), {{0}}},
	[RF_CTL_ROW_WORK] = {sizeof(struct rf_ctl_work),
			     {TEXT(rf_ctl_work, id), TEXT(rf_ctl_work, text)}},
	[RF_CTL_ROW_METRIC] = {sizeof(struct rf_ctl_metric),
			       {TEXT(rf_ctl_metric, volume), TEXT(rf_ctl_metric, label),
				TEXT(rf_ctl_metric, label2)}},
	[RF_CTL_ROW_CHANGE] = {sizeof(struct rf_ctl_change),
			       {TEXT(rf_ctl_change, key), TEXT(rf_ctl_change, from),
				TEXT(rf_ctl_change, to)}},
	[RF_CTL_ROW_DAMAGE] = {sizeof(struct rf_ctl_damage),
			       {TEXT(rf_ctl_damage, device), TEXT(rf_ctl_damage, record),
				TEXT(rf_ctl_damage, text)}},
	[RF_CTL_ROW_FENCE] = {sizeof(struct rf_ctl_fence), {{0}}},
	[RF_CTL_ROW_DEVICE] = {sizeof(struct rf_ctl_device), {TEXT(rf_ctl_device, path)}},
	[RF_CTL_ROW_VALUE] = {sizeof(struct rf_ctl_value),
			      {TEXT(rf_ctl_value, key), TEXT(rf_ctl_value, text)}},
	[RF_CTL_ROW_KEY] = {sizeof(struct rf_ctl_key),
			    {TEXT(rf_ctl_key, print), TEXT(rf_ctl_key, from),
			     TEXT(rf_ctl_key, text)}},
};

static int take(int fd, union rf_ctl_packet *p)
{
	ssize_t n = recv(fd, p, sizeof(*p), MSG_TRUNC | MSG_DONTWAIT);

	/* said once, when a request was left unread; the answer lies behind it */
	if (n < 0 && errno == ECONNRESET)
		n = recv(fd, p, sizeof(*p), MSG_TRUNC | MSG_DONTWAIT);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (n <= 0)
		return -EPIPE;
	if ((size_t)n < sizeof(p->h) || p->h.magic != RF_CTL_MAGIC ||
	    p->h.version != RF_CTL_VERSION || p->h.kind >= sizeof(kinds) / sizeof(kinds[0]) ||
	    ((size_t)n != kinds[p->h.kind].bytes &&
	     (p->h.kind != RF_CTL_ROW_VOLUME || n != RF_CTL_VOLUME_FIRST_BYTES)))
		return -EPROTO;
	memset((char *)p + n, 0, kinds[p->h.kind].bytes - (size_t)n);
	for (int i = 0; i < TEXTS_MAX && kinds[p->h.kind].text[i].bytes; i++)
		((char *)p)[kinds[p->h.kind].text[i].at + kinds[p->h.kind].text[i].bytes - 1] =
			0;
	return 1;
}

int rf_ctl_receive(int fd, union rf_ctl_packet *p, long long timeout_ms)
{
	long long until = now_ms() + timeout_ms, left;
	struct pollfd f = {.fd = fd, .events = POLLIN};

	for (;;) {
		int rc = take(fd, p);

		if (rc)
			return rc;
		left = timeout_ms < 0 ? INT_MAX : until - now_ms();
		if (left <= 0)
			return 0;
		poll(&f, 1, left < INT_MAX ? (int)left : INT_MAX);
	}
}

int rf_ctl_hear(int fd, long long timeout_ms, rf_ctl_row row, void *arg,
		struct rf_ctl_done *done)
{
	long long until = now_ms() + timeout_ms, left = timeout_ms;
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
		if (timeout_ms >= 0) /* what is there already is taken, however late */
			left = until > now_ms() ? until - now_ms() : 0;
	}
	return -EPROTO;
}

void rf_ctl_explain(char *text, size_t bytes, const char *path, int error)
{
	const char *what = rf_error_text(-error), *todo = "is ringfenced running on this host?";

	switch (-error) {
	case EACCES:
	case EPERM:
		todo = "join the group ringfence, or use sudo";
		break;
	case ENAMETOOLONG:
		todo = "the path of a socket is shorter";
		break;
	case EAGAIN:
		what = "the daemon does not accept connections";
		todo = "is it stopped?";
		break;
	case ETIMEDOUT:
		what = "the daemon did not answer within " TEXT_OF(RF_CTL_ANSWER_MS) " ms";
		todo = "is it stopped or stuck?";
		break;
	case EPROTO:
		what = "the daemon speaks another version of the control protocol";
		todo = "restart it after an upgrade";
		break;
	case EPIPE:
	case ECONNRESET:
		what = "the daemon closed the connection";
		todo = "its log says why";
		break;
	}
	snprintf(text, bytes, "%s: %s: %s", path, what, todo);
}
