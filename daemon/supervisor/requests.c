/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps each request until the machines have reached its goal. See requests.h. */
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "definitions.h"
#include "requests.h"
#include "run_files.h"
#include "volume.h"

/* A unit that starts with the leadership can be faster than the session and the orders. */
#define LEADERSHIP_WAIT_MS 1000
/* A release waits this long for storage that is in use. */
#define BUSY_MS 2000

struct client {
	struct client *next;
	sd_event_source *source;
	struct rf_local_request request; /* Its verb is 0 until it has been received. */
	long long since_ms;
	bool has_reloaded, is_applied, is_done;
	unsigned updates; /* The volume's count of refreshes at which a refresh is complete. */
	struct rf_local_reply reply;
};

static struct client *clients;

__attribute__((format(printf, 3, 4))) static void reply_to(struct client *c, uint32_t code,
							   const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vsnprintf(c->reply.text, sizeof(c->reply.text), format, ap);
	va_end(ap);
	c->reply.code = code;
	c->is_done = true;
	send(sd_event_source_get_io_fd(c->source), &c->reply, sizeof(c->reply),
	     MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void confirm(struct client *c)
{
	reply_to(c, RF_EXIT_YES, "%s", "");
}

static bool is_addressed(const struct client *c, const struct service *s)
{
	const bool names_volume =
		c->request.verb > RF_LOCAL_DOWN || c->request.level == RF_LEVEL_DEVICES;

	return !strcmp(c->request.name, names_volume ? s->volume->name : service_name(s));
}

#define each_addressed(c, s) \
	each_service (s)     \
		if (is_addressed(c, s))

static bool has_level(const struct service *s, enum rf_service_level level)
{
	const struct machine *m = s->m;

	if (level == RF_LEVEL_SERVICE)
		return m->state == RF_RUN_RUNNING;
	return s->volume->devices.state == PART_UP && !volume_has_old_devices(s->volume) &&
	       (level < RF_LEVEL_MOUNTS || m->filesystems.state == PART_UP) &&
	       (level < RF_LEVEL_ADDRESSES || m->addresses.state == PART_UP);
}

static void raise_level(struct service *s, enum rf_service_level level)
{
	struct machine *m = s->m;
	const bool has_goal = m->has_override || (m->has_wanted && !s->is_held);

	if (level == RF_LEVEL_SERVICE)
		run_files_end_hold(s);
	if (has_level(s, level))
		return;
	if (!has_goal || machine_get_goal(m) < level)
		machine_override(m, level);
	/* A hold ignores the wanted state, even if that is the requested level. */
	m->has_override |= s->is_held && level != RF_LEVEL_SERVICE;
	if (m->state == RF_RUN_FAILED && (level == RF_LEVEL_SERVICE || m->is_exhausted))
		machine_revive(m);
}

static void serve_up(struct client *c, struct service *first)
{
	const enum rf_service_level level = c->request.level;
	const struct machine *m = first->m;

	if (first->volume->leadership != LEAD_ACTIVE || m->epoch != first->volume->epoch) {
		if (has_time_come(c->since_ms + LEADERSHIP_WAIT_MS) && first->volume->role)
			reply_to(c, RF_EXIT_NO, "This host does not lead %s, or gives it up.",
				 first->volume->name);
	} else if (c->is_applied) {
		if (has_level(first, level))
			confirm(c);
		else if (m->state == RF_RUN_FAILED && m->problem != RF_PROBLEM_HALTED)
			reply_to(c, RF_EXIT_NO, "%s", m->text);
		else if (machine_get_goal(m) < level)
			reply_to(c, RF_EXIT_NO, "Service %s was stopped meanwhile.",
				 service_name(first));
	} else if (m->has_wanted || has_time_come(c->since_ms + LEADERSHIP_WAIT_MS)) {
		c->reply.has_work = level == RF_LEVEL_SERVICE && m->wanted != RF_LEVEL_SERVICE;
		c->is_applied = supervisor.has_news = true;
		if (c->reply.has_work)
			confirm(c);
		else
			each_addressed (c, s)
				raise_level(s, level);
	}
}

static bool lacks_level(const struct service *s, enum rf_service_level level)
{
	const struct machine *m = s->m;

	return !m->is_ready && !m->stop_ms && m->addresses.state == PART_DOWN &&
	       (level > RF_LEVEL_MOUNTS || m->filesystems.state == PART_DOWN) &&
	       (level > RF_LEVEL_DEVICES || s->volume->devices.state == PART_DOWN);
}

/* Without an active leadership, the parts stop anyway, and in the order of the orderly stop. */
static void serve_down(struct client *c, struct service *first)
{
	const enum rf_service_level level = c->request.level;
	bool is_complete = c->is_applied;

	if (first->volume->leadership != LEAD_ACTIVE || level == RF_LEVEL_SERVICE) {
		c->reply.has_work = first->volume->leadership == LEAD_ACTIVE &&
				    !first->is_held && !first->is_removed &&
				    first->m->wanted > RF_LEVEL_DEVICES;
		confirm(c);
		return;
	}
	each_addressed (c, s) {
		struct machine *m = s->m;

		if (!c->is_applied) {
			const enum rf_service_level goal = machine_get_goal(m);

			machine_override(m, m->is_frozen || goal >= level ? level - 1 : goal);
			/* A hold would freeze a stop that only the wanted state demands. */
			m->has_override = true;
		} else if (!c->is_done && m->problem == RF_PROBLEM_STOP) {
			reply_to(c, RF_EXIT_AGAIN, "%s", m->text);
		}
		is_complete &= lacks_level(s, level) || machine_get_goal(m) >= level;
	}
	supervisor.has_news |= !c->is_applied;
	c->is_applied = true;
	if (is_complete && !c->is_done)
		confirm(c);
}

static void restart_level(struct machine *m, enum rf_service_level level)
{
	machine_revive(m);
	machine_recycle(m, level == RF_LEVEL_SERVICE ? RF_LEVEL_DEVICES : level - 1);
}

static void serve_restart(struct client *c)
{
	bool is_complete = c->is_applied;

	each_addressed (c, s) {
		if (!c->is_applied)
			restart_level(s->m, c->request.level);
		else if (!c->is_done && s->m->problem == RF_PROBLEM_STOP)
			reply_to(c, RF_EXIT_AGAIN, "%s", s->m->text);
		is_complete &= !s->m->is_recycling;
	}
	supervisor.has_news |= !c->is_applied;
	c->is_applied = true;
	if (is_complete && !c->is_done)
		confirm(c);
}

static void serve_refresh(struct client *c, struct volume *v)
{
	if (v->leadership != LEAD_ACTIVE || v->devices.state != PART_UP) {
		reply_to(c, RF_EXIT_NO, "The devices of %s are not open on this host.",
			 v->name);
	} else if (!c->is_applied) {
		c->is_applied = v->devices.is_outdated = supervisor.has_news = true;
		c->updates = v->updates + v->devices.is_updating + 1;
	} else if (v->updates >= c->updates) {
		reply_to(c, v->has_update_failed ? RF_EXIT_NO : RF_EXIT_YES, "%s",
			 v->has_update_failed ? v->devices.text : "");
	}
}

static void serve_release(struct client *c, struct volume *v)
{
	const char *warning = v->groups.text;
	bool is_complete = v->groups.state == PART_DOWN;

	if (!c->is_applied) {
		c->is_applied = true;
		c->since_ms = supervisor.now_ms;
	}
	/* A new supervisor can receive the request before it learns of the stop. */
	if (v->leadership == LEAD_STOPPING)
		v->is_releasing = supervisor.has_news = true;
	each_service_of (v, s) {
		const struct part *parts[] = {&s->m->filesystems, &s->m->addresses};

		is_complete &= !machine_has_parts(s->m);
		for (unsigned i = 0; i < 2; i++) {
			if (parts[i]->state == PART_DOWN && s->change_ms < c->since_ms)
				continue;
			c->reply.has_work |= parts[i]->stop_ms && parts[i]->stops > 1;
			warning = *parts[i]->text && parts[i]->stops ? parts[i]->text : warning;
		}
	}
	c->reply.has_work |= !!*warning;
	if (is_complete)
		reply_to(c, RF_EXIT_YES, "%s", warning);
	else if (*warning && has_time_come(c->since_ms + BUSY_MS))
		reply_to(c, RF_EXIT_AGAIN, "%s", warning);
}

/* A client may have written the file of its service a moment ago. */
static struct service *find_first_service(struct client *c)
{
	const bool needs_files = c->request.verb != RF_LOCAL_RELEASE;
	struct service *first = NULL;

	if (!supervisor.has_services ||
	    (needs_files && !c->is_applied && !definitions_are_current()))
		return NULL;
	each_addressed (c, s) {
		if (!s->is_adopted)
			return NULL;
		first = first ?: s;
	}
	if (c->request.verb == RF_LOCAL_RELOAD)
		first = NULL;
	if (first)
		return first;
	if (needs_files && !c->has_reloaded) {
		c->has_reloaded = true;
		definitions_invalidate();
	} else if (c->request.verb == RF_LOCAL_UP || c->request.verb == RF_LOCAL_REFRESH) {
		reply_to(c, RF_EXIT_NO_SUCH, "This host has no valid service file for %s.",
			 c->request.name);
	} else {
		confirm(c);
	}
	return NULL;
}

static void serve_client(struct client *c)
{
	struct service *first = find_first_service(c);

	if (!first)
		return;
	if (c->request.verb == RF_LOCAL_UP)
		serve_up(c, first);
	else if (c->request.verb == RF_LOCAL_RESTART)
		serve_restart(c);
	else if (c->request.verb == RF_LOCAL_DOWN)
		serve_down(c, first);
	else if (c->request.verb == RF_LOCAL_REFRESH)
		serve_refresh(c, first->volume);
	else
		serve_release(c, first->volume);
}

void requests_serve(void)
{
	for (struct client **link = &clients, *c; (c = *link);) {
		if (c->request.verb && !c->is_done)
			serve_client(c);
		if (!c->is_done) {
			link = &c->next;
			continue;
		}
		*link = c->next;
		sd_event_source_disable_unref(c->source);
		free(c);
	}
}

static bool is_valid_request(const struct rf_local_request *q)
{
	return q->verb && q->verb <= RF_LOCAL_RELOAD && memchr(q->name, 0, sizeof(q->name)) &&
	       (q->verb > RF_LOCAL_DOWN || (q->level && q->level <= RF_LEVEL_SERVICE));
}

/* Any input after the request means that the client has exited. */
static int on_client_input(sd_event_source *source, int fd, uint32_t events, void *client)
{
	struct client *c = client;

	(void)events;
	supervisor.has_news = true;
	c->since_ms = rf_boot_ms();
	if (!c->request.verb &&
	    recv(fd, &c->request, sizeof(c->request), MSG_DONTWAIT) == sizeof(c->request) &&
	    is_valid_request(&c->request))
		return 0;
	reply_to(c, RF_EXIT_USAGE, "ringfence-supervisor has received an invalid request.");
	return sd_event_source_set_enabled(source, SD_EVENT_OFF);
}

static int on_connection(sd_event_source *source, int listener, uint32_t events, void *unused)
{
	/* cppcheck-suppress nullPointer ; accept(2) allows a NULL address. */
	const int fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct client *c;

	(void)source;
	(void)events;
	(void)unused;
	if (fd < 0)
		return 0;
	c = require_memory(calloc(1, sizeof(*c)));
	sd_event_add_io(supervisor.loop, &c->source, fd, EPOLLIN, on_client_input, c);
	sd_event_source_set_io_fd_own(require_memory(c->source), true);
	c->next = clients;
	clients = c;
	return 0;
}

int requests_listen(void)
{
	const struct sockaddr_un address = {AF_UNIX, RF_SUPERVISOR_SOCKET};
	const int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	unlink(RF_SUPERVISOR_SOCKET);
	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) ||
	    chmod(RF_SUPERVISOR_SOCKET, 0600) || listen(fd, SOMAXCONN))
		return -errno;
	return sd_event_add_io(supervisor.loop, NULL, fd, EPOLLIN, on_connection, NULL);
}
