/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Simulates clients that use a daemon's control socket or send signals to the daemon. */
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "daemon_sim.h"

static int connect_control_socket(const struct machine *m)
{
	struct sockaddr_un to = {.sun_family = AF_UNIX};
	char path[PATH_BYTES];
	int fd;

	path_inside(m, RF_CTL_PATH, path);
	if (strlen(path) >= sizeof(to.sun_path))
		return -1;
	memcpy(to.sun_path, path, strlen(path) + 1);
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd >= 0 && connect(fd, (const struct sockaddr *)&to, sizeof(to)) == 0)
		return fd;
	if (fd >= 0)
		close(fd);
	return -1;
}

struct client *client_new(struct machine *m, uint32_t verb, uint32_t volume)
{
	struct client *c = m->client;
	int fd;

	while (c < m->client + CLIENTS && c->busy)
		c++;
	if (c == m->client + CLIENTS || !m->daemon)
		return NULL;
	fd = connect_control_socket(m);
	if (fd < 0)
		return NULL;
	*c = (struct client){.busy = true,
			     .fd = fd,
			     .machine = m,
			     .since = test_env->now,
			     .serial = ++m->clients};
	c->q.magic = RF_CTL_MAGIC;
	c->q.version = RF_CTL_VERSION;
	c->q.verb = (uint16_t)verb;
	c->q.timeout_ms = 10000;
	snprintf(c->q.volume, sizeof(c->q.volume), "vol%u", volume);
	return c;
}

void client_send(struct client *c, const void *data, size_t bytes)
{
	struct machine *m = c->machine;
	struct iovec part[2] = {{&c->q, sizeof(c->q)}, {(void *)data, bytes}};
	struct msghdr message = {.msg_iov = part, .msg_iovlen = bytes ? 2 : 1};

	if (sendmsg(c->fd, &message, MSG_NOSIGNAL) < 0)
		abort();
	m->needs_poll = true;
	process_run(m);
}

void client_close(struct client *c)
{
	close(c->fd);
	c->busy = false;
	c->machine->needs_poll = true;
}

static void handle_reply_packet(struct client *c, const void *packet, size_t bytes)
{
	const struct rf_ctl_head *h = packet;
	const struct rf_ctl_done *d = packet;

	if (h->kind != RF_CTL_DONE) {
		c->rows++;
		if (c->row)
			c->row(c, h, bytes);
		return;
	}
	if (d->rows != c->rows && !c->is_persistent)
		report_violation(test_env, "control", "n%u says %u rows and sends %u",
				 c->machine->host->id, d->rows, c->rows);
	if (c->is_persistent)
		return;
	client_close(c);
	if (c->done)
		c->done(c, d->code, d->text);
}

/*
 * Receives all packets that the daemon has sent to its clients. A closed connection is not a
 * reply.
 */
void clients_poll(struct machine *m)
{
	static union {
		struct rf_ctl_head h;
		struct rf_ctl_data d;
		char room[8192];
	} packet;

	for (struct client *c = m->client; c < m->client + CLIENTS; c++) {
		ssize_t n = 0;

		while (c->busy && (n = recv(c->fd, &packet, sizeof(packet), MSG_DONTWAIT)) > 0)
			handle_reply_packet(c, &packet, (size_t)n);
		if (c->busy && n == 0)
			client_close(c);
	}
}

void clients_end(struct machine *m)
{
	for (struct client *c = m->client; c < m->client + CLIENTS; c++)
		if (c->busy)
			client_close(c);
}

void machine_signal(struct machine *m, int signal)
{
	const struct signalfd_siginfo info = {.ssi_signo = (uint32_t)signal};

	if (!m->daemon || send(m->signals, &info, sizeof(info), MSG_NOSIGNAL) < 0)
		return;
	m->needs_poll = true;
	process_run(m);
}

/* Translates an administrator action of tests/sim/core into a control request or a signal. */
void client_admin(struct machine *m, const struct rf_event *e)
{
	static const uint32_t verbs[] = {
		[RF_ADMIN_RESIGN] = RF_CTL_RESIGN,       [RF_ADMIN_HANDOVER] = RF_CTL_HANDOVER,
		[RF_ADMIN_PAUSE] = RF_CTL_PAUSE,         [RF_ADMIN_RESUME] = RF_CTL_RESUME,
		[RF_ADMIN_STATE_PUT] = RF_CTL_STATE_PUT, [RF_ADMIN_EVICT] = RF_CTL_EVICT,
		[RF_ADMIN_LEAVE] = RF_CTL_LEAVE};
	struct client *c;

	if (e->admin.verb == RF_ADMIN_SHUTDOWN) {
		machine_signal(m, SIGTERM);
		return;
	}
	c = client_new(m, verbs[e->admin.verb], e->admin.volume);
	if (!c)
		return;
	c->q.node = e->admin.node;
	if (test_env->pool)
		strcpy(c->q.volume, POOL_NAME);
	client_send(c, e->admin.data, e->admin.data ? e->admin.len : 0);
}
