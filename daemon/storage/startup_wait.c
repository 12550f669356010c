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
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/io/helper_client.h"
#include "daemon/control/server.h"
#include "daemon/io/sd_notify.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "daemon/node/pause.h"
#include "startup_wait.h"

#define TICK_NS 1000000000ull
#define HUNG_AFTER_NS (15 * TICK_NS)
#define FIRST_PROBE_LIMIT_NS (5 * TICK_NS)

struct answer {
	int32_t rc;
	char text[400];
};

struct await {
	struct daemon *daemon;
	struct rf_control *control;
	struct rf_helper_client client;
	struct rf_helper_slot slot;
	struct answer answer;
	bool is_done; /* the areas can be opened, or waiting would not help */
	char why[400];
};

/* ---- the helper ---- */

static void handle_probe_request(struct rf_helper_server *server,
				 const struct rf_helper_request *q)
{
	static struct rf_area_volumes volumes;
	static struct rf_area area;
	struct answer *a = server->reply;
	struct daemon *d = server->ctx;

	(void)q;
	for (uint32_t i = 0; i < d->config.areas && !a->rc; i++) {
		a->rc = rf_area_open_configured(&area, &volumes, &d->config, i, 0, a->text,
						sizeof(a->text));
		if (!a->rc)
			rf_area_close(&area);
	}
}

static void serve_probe_requests(void *daemon, int socket)
{
	struct answer reply;

	rf_log_open("", RF_LOG_ERR); /* only the daemon logs missing disks */
	rf_helper_serve(&(struct rf_helper_server){.socket = socket,
						   .ctx = daemon,
						   .reply = &reply,
						   .reply_bytes = sizeof(reply),
						   .handle = handle_probe_request});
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
	serve_probe_requests(daemon, socket);
}

/* ---- a single probe ---- */

static void init_probe_client(struct await *w, const struct rf_helper_ops *ops)
{
	w->client = (struct rf_helper_client){.ops = ops,
					      .ctx = w,
					      .reply = &w->answer,
					      .reply_bytes = sizeof(w->answer),
					      .slot = &w->slot,
					      .slots = 1};
}

/* Starts a helper and its first probe, unless a helper is running. */
static void start_probing(struct await *w, void (*serve)(void *daemon, int socket))
{
	if (rf_helper_client_start(&w->client, "ringfence-look", serve, w->daemon) == 0)
		rf_helper_client_submit(&w->client, (struct rf_helper_request){0}, 0);
}

/* Callers detect the exit of the helper from the state of the client. */
static void ignore_probe_exit(void *ctx, bool had_pending)
{
	(void)ctx;
	(void)had_pending;
}

/* The caller reads the result from the reply buffer. */
static void ignore_probe_reply(void *ctx, const struct rf_helper_request *q,
			       int fd[RF_HELPER_FDS])
{
	(void)ctx;
	(void)q;
	(void)fd;
}

/* Probes the quorum disks once and stores the result. Returns false if the probe hangs. */
static bool look_once(struct daemon *d, void (*how)(void *, int), struct answer *a)
{
	static const struct rf_helper_ops ops = {.on_reply = ignore_probe_reply,
						 .on_exit = ignore_probe_exit};
	struct await w = {.daemon = d,
			  .answer = {-EAGAIN, "no process could look at the quorum disks"}};
	uint64_t until_ns;
	struct pollfd p;
	bool is_hung;

	init_probe_client(&w, &ops);
	start_probing(&w, how);
	until_ns = rf_boot_ns() + FIRST_PROBE_LIMIT_NS;
	while (rf_helper_client_is_pending(&w.client, 0) && rf_boot_ns() < until_ns)
		rf_helper_client_poll(&w.client, &p, 1, until_ns);
	is_hung = rf_helper_client_is_pending(&w.client, 0);
	rf_helper_client_stop_and_wait(&w.client);
	*a = w.answer;
	return !is_hung;
}

bool rf_storage_answers(struct daemon *d)
{
	struct answer a;

	return look_once(d, serve_probe_requests, &a);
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
	rf_notify_watchdog();
	rf_notify_status("waiting for storage: %s", w->why);
	start_probing(w, serve_probe_requests);
}

static void on_probe_reply(void *ctx, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	struct await *w = ctx;

	(void)fd;
	w->answer.text[sizeof(w->answer.text) - 1] = 0;
	w->is_done = !rf_area_error_is_transient(w->answer.rc);
	if (w->is_done)
		return;
	because(w, w->answer.text);
	rf_helper_client_submit(&w->client, *q, TICK_NS);
}

static void on_probe_timeout(void *ctx, const struct rf_helper_request *q)
{
	(void)q;
	because(ctx, RF_STORAGE_HANGS);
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
	static const struct rf_helper_ops ops = {.on_reply = on_probe_reply,
						 .on_exit = ignore_probe_exit,
						 .on_timeout = on_probe_timeout,
						 .timeout_ns = HUNG_AFTER_NS};
	uint64_t next_ns = 0;

	init_probe_client(w, &ops);
	while (!w->is_done) {
		struct pollfd p[] = {[1] = {.fd = w->daemon->signal_fd, .events = POLLIN},
				     [2] = {.fd = rf_control_fd(w->control), .events = POLLIN}};

		if (rf_boot_ns() >= next_ns) {
			tick(w);
			next_ns = rf_boot_ns() + TICK_NS;
		}
		rf_helper_client_poll(&w->client, p, 3, next_ns);
		if (p[2].revents)
			rf_control_ready(w->control);
		if (p[1].revents && told_to_end(w->daemon))
			return;
	}
}

int rf_storage_await(struct daemon *d, const char *socket, const char *why)
{
	struct await w = {.daemon = d};
	int code = answer_others(&w, socket);

	if (code)
		return code;
	because(&w, why);
	rf_notify_ready(); /* others may start: what they wait for may bring the storage */
	await(&w);
	rf_notify_status(d->leaving ? "leaving" : "storage is there: starting");
	rf_notify_watchdog();
	rf_helper_client_stop_and_wait(&w.client);
	rf_control_close(w.control);
	return RF_EXIT_YES;
}
