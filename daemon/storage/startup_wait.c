/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Waiting for quorum disks before there is anything else, see startup_wait.h. A look at a
 * device may hang, so a helper looks; here control socket, signals and service manager are
 * answered.
 */
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/control/server.h"
#include "daemon/io/sd_notify.h"
#include "daemon/lib/log/fatal.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "daemon/node/pause.h"
#include "startup_wait.h"

#define TICK_MS 1000
#define HANGS_TICKS 15u
#define ANSWERS_MS 5000

struct answer {
	int32_t rc;
	char text[400];
};

struct await {
	struct daemon *daemon;
	struct rf_control *control;
	struct rf_helper helper;
	unsigned asked; /* ticks since then, 0 = nothing is asked */
	char why[400];
};

/* ---- the helper ---- */

static void look(void *daemon, int socket)
{
	static struct rf_area area;
	struct daemon *d = daemon;
	struct answer a;
	char go;

	rf_log_open("", RF_LOG_ERR); /* what is missing is said once, by the daemon */
	while (rf_helper_asked(socket, &go, sizeof(go))) {
		memset(&a, 0, sizeof(a));
		for (uint32_t i = 0; i < d->config.areas && !a.rc; i++) {
			a.rc = rf_area_open(&area, &d->config, i, a.text, sizeof(a.text));
			if (!a.rc)
				rf_area_close(&area);
		}
		if (rf_helper_send(socket, &a, sizeof(a), NULL, 0) != 0)
			return;
	}
}

/* It has answered, or is told to end while it looks: then nobody waits for it. */
static void dismiss(struct rf_helper *h, bool hangs)
{
	rf_helper_end(h);
	if (!hangs && h->pid > 0)
		waitpid(h->pid, NULL, 0);
	h->fd = -1;
}

/* One that hangs must not keep the pipe of whoever reads what this program prints. */
static void look_unheard(void *daemon, int socket)
{
	close(STDOUT_FILENO);
	close(STDERR_FILENO);
	for (int fd = 0; fd < STDERR_FILENO;) { /* no disk may get their numbers */
		fd = open("/dev/null", O_WRONLY);
		if (fd < 0)
			return;
	}
	look(daemon, socket);
}

/* False: the look hangs. */
static bool look_once(struct daemon *d, void (*how)(void *, int), struct answer *a)
{
	struct pollfd p = {.events = POLLIN};
	struct rf_helper h;
	const char go = 1;
	bool answers;

	*a = (struct answer){-EAGAIN, "no process could look at the quorum disks"};
	if (rf_helper_start(&h, "ringfence-look", how, d) != 0)
		return true; /* who cannot fork finds out soon enough */
	p.fd = h.fd;
	answers = !rf_helper_ask(&h, &go, sizeof(go)) || poll(&p, 1, ANSWERS_MS) != 0;
	if (answers)
		rf_helper_receive(&h, a, sizeof(*a), NULL, 0);
	dismiss(&h, !answers);
	return answers;
}

bool rf_storage_answers(struct daemon *d)
{
	struct answer a;

	return look_once(d, look, &a);
}

bool rf_storage_contradicts(struct daemon *d)
{
	struct answer a;

	if (!look_once(d, look_unheard, &a))
		a = (struct answer){-ETIMEDOUT, RF_STORAGE_HANGS};
	if (a.rc == -EINVAL || a.rc == -ESRCH || a.rc == -EMEDIUMTYPE) {
		fprintf(stderr, "%s\n", a.text);
		return true;
	}
	if (a.rc)
		fprintf(stderr, "not compared with the quorum disks: %s\n", a.text);
	return false;
}

/* ---- who asks meanwhile ---- */

static int find(void *world, const char *name)
{
	const struct rf_config *c = &((struct await *)world)->daemon->config;
	uint32_t volume = rf_config_volume(c, name);

	return volume < c->volumes ? (int)volume : -ENOENT;
}

static const char *name_of(void *world, uint32_t volume)
{
	return ((struct await *)world)->daemon->config.volume[volume].name;
}

static void now_of(void *world, uint32_t volume, struct rf_control_now *now)
{
	(void)volume;
	*now = (struct rf_control_now){.role = RF_ROLE_JOINING,
				       .node = ((struct await *)world)->daemon->config.node};
}

static bool row_volume(const struct await *w, uint32_t volume, rf_control_row row, void *client)
{
	const struct rf_config_volume *v = &w->daemon->config.volume[volume];
	struct rf_ctl_volume r = {
		.h.kind = RF_CTL_ROW_VOLUME,
		.area = v->area,
		.role = RF_ROLE_JOINING,
		.work_unfinished = RF_CTL_UNKNOWN,
		.state_bytes = RF_CTL_UNKNOWN,
	};

	memcpy(r.name, v->name, sizeof(r.name));
	snprintf(r.driver, sizeof(r.driver), "%s", v->fence);
	snprintf(r.waiting, sizeof(r.waiting), "this node waits for its quorum disks");
	return row(client, &r, sizeof(r));
}

static bool row_area(const struct await *w, uint32_t area, rf_control_row row, void *client)
{
	const struct rf_config *c = &w->daemon->config;
	struct rf_ctl_area r = {
		.h.kind = RF_CTL_ROW_AREA,
		.node = c->node,
		.disks = (uint8_t)c->area[area].disks,
		.quorum_rule = RF_QUORUM_MAJORITY,
	};

	memcpy(r.cluster, c->cluster, sizeof(r.cluster));
	snprintf(r.waiting, sizeof(r.waiting), "waiting for storage: %.170s", w->why);
	return row(client, &r, sizeof(r));
}

static void status(void *world, int volume, rf_control_row row, void *client)
{
	const struct await *w = world;
	const struct daemon *d = w->daemon;
	struct rf_ctl_daemon r = {
		.h.kind = RF_CTL_ROW_DAEMON,
		.now_ns = rf_boot_ns(),
		.started_ns = d->started_ns,
		.pid = (uint32_t)getpid(),
		.paused_unix_ns = d->pause.since_unix_ns,
		.release = RF_VERSION,
	};
	bool reads = true;

	if (volume >= 0)
		row_volume(w, (uint32_t)volume, row, client);
	if (volume != -1)
		return;
	reads = row(client, &r, sizeof(r));
	for (uint32_t i = 0; i < d->config.areas && reads; i++)
		reads = row_area(w, i, row, client);
	for (uint32_t i = 0; i < d->config.volumes && reads; i++)
		reads = row_volume(w, i, row, client);
}

static int admin(void *world, uint32_t verb, uint32_t volume, uint32_t node)
{
	(void)volume;
	(void)node;
	return rf_pause_set(((struct await *)world)->daemon, verb == RF_CTL_PAUSE);
}

static uint32_t refuse(void *world, char text[RF_CTL_TEXT_BYTES])
{
	snprintf(text, RF_CTL_TEXT_BYTES, "waiting for storage: %.170s",
		 ((struct await *)world)->why);
	return RF_EXIT_AGAIN;
}

static uint32_t no_read(void *world, const struct rf_ctl_request *request, uint32_t volume,
			rf_control_row row, void *client, char text[RF_CTL_TEXT_BYTES])
{
	(void)request;
	(void)volume;
	(void)row;
	(void)client;
	return refuse(world, text);
}

static uint32_t no_change(void *world, const struct rf_ctl_request *request, uint32_t volume,
			  const void *data, size_t bytes, char text[RF_CTL_TEXT_BYTES])
{
	(void)request;
	(void)volume;
	(void)data;
	(void)bytes;
	return refuse(world, text);
}

static int no_reload(void *world)
{
	(void)world;
	return -EBUSY;
}

/* What only a leader can be asked never comes here. */
static int answer_others(struct await *w, const char *socket)
{
	const struct rf_control_ops ops = {.world = w,
					   .find = find,
					   .name = name_of,
					   .now = now_of,
					   .status = status,
					   .admin = admin,
					   .read = no_read,
					   .change = no_change,
					   .reload = no_reload};
	struct group *group = getgrnam("ringfence");
	char err[512];
	int rc = rf_control_open(&w->control, socket, group ? group->gr_gid : getgid(), &ops,
				 err, sizeof(err));

	return rc ? rf_give_up_on(rc, err) : RF_EXIT_YES;
}

/* ---- waiting ---- */

/* Each cause once, not each look. */
static void because(struct await *w, const char *why)
{
	if (!strcmp(w->why, why))
		return;
	snprintf(w->why, sizeof(w->why), "%s", why);
	rf_log(RF_LOG_WARNING,
	       "storage-missing: %s: ringfenced waits for it, and goes on by "
	       "itself",
	       w->why);
}

static void tick(struct await *w)
{
	const char go = 1;

	rf_notify_watchdog();
	rf_notify_status("waiting for storage: %s", w->why);
	if (w->asked && ++w->asked > HANGS_TICKS)
		because(w, RF_STORAGE_HANGS);
	if (!w->asked && w->helper.fd < 0 &&
	    rf_helper_start(&w->helper, "ringfence-look", look, w->daemon) != 0)
		w->helper.fd = -1;
	if (!w->asked)
		w->asked = rf_helper_ask(&w->helper, &go, sizeof(go));
}

/* True: something is there, or what is there is wrong: a start tells. */
static bool looked(struct await *w)
{
	struct answer a = {0};
	ssize_t n = rf_helper_receive(&w->helper, &a, sizeof(a), NULL, 0);

	if (n < 0)
		return false;
	w->asked = 0;
	if (n != (ssize_t)sizeof(a)) {
		dismiss(&w->helper, false);
		return false;
	}
	a.text[sizeof(a.text) - 1] = 0;
	if (!rf_area_may_come(a.rc))
		return true;
	because(w, a.text);
	return false;
}

static bool told_to_end(struct daemon *d)
{
	struct signalfd_siginfo info;

	while (read(d->signal_fd, &info, sizeof(info)) == (ssize_t)sizeof(info))
		if (info.ssi_signo != SIGHUP)
			d->leaving = true;
		else
			rf_log(RF_LOG_WARNING, "the configuration is not read again while "
					       "storage is waited for: restart ringfenced");
	return d->leaving;
}

static void await(struct await *w)
{
	uint64_t next_ms = 0;
	bool done = false;

	while (!done) {
		struct pollfd p[] = {{.fd = w->daemon->signal_fd, .events = POLLIN},
				     {.fd = rf_control_fd(w->control), .events = POLLIN},
				     {.fd = w->helper.fd, .events = POLLIN}};
		uint64_t now_ms = (uint64_t)rf_boot_ms();

		if (now_ms >= next_ms) {
			tick(w);
			next_ms = now_ms + TICK_MS;
			continue;
		}
		if (poll(p, 3, (int)(next_ms - now_ms)) <= 0)
			continue;
		if (p[1].revents)
			rf_control_ready(w->control);
		done = (p[0].revents && told_to_end(w->daemon)) || (p[2].revents && looked(w));
	}
}

int rf_storage_await(struct daemon *d, const char *socket, const char *why)
{
	struct await w = {.daemon = d, .helper.fd = -1};
	int code = answer_others(&w, socket);

	if (code)
		return code;
	because(&w, why);
	rf_notify_ready(); /* others may start: what they wait for may bring the storage */
	await(&w);
	rf_notify_status(d->leaving ? "leaving" : "storage is there: starting");
	rf_notify_watchdog();
	dismiss(&w.helper, w.asked);
	rf_control_close(w.control);
	return RF_EXIT_YES;
}
