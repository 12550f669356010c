/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Waits for the quorum disks at startup, before the main event loop exists. A probe of a device
 * can hang, so a helper process runs it. Meanwhile the daemon serves the control socket,
 * signals and systemd notifications.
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

#include "daemon/lib/sys/standard_fds.h"
#include "daemon/lib/area/blockdev.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/io/helper_client.h"
#include "daemon/control/server.h"
#include "daemon/control/status.h"
#include "daemon/io/sd_notify.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/process.h"
#include "daemon/node/daemon.h"
#include "daemon/node/pause.h"
#include "retry_delay.h"
#include "startup_wait.h"

#define TICK_NS 1000000000ull
#define HUNG_AFTER_NS (15 * TICK_NS)
#define FIRST_PROBE_LIMIT_NS (5 * TICK_NS)

struct probe_reply {
	int32_t rc;
	char text[400];
	uint8_t silent_paths[RF_AREAS_MAX];
};

struct startup_wait {
	struct daemon *daemon;
	struct rf_control *control;
	struct rf_helper_client client;
	struct rf_helper_slot slot;
	struct probe_reply answer;
	/*
	 * The wait is over, because the quorum disks are available or the error is permanent.
	 */
	bool is_done;
	char reason[400];
};

[[noreturn]] static void read_disk_and_exit(const char *path)
{
	uint8_t sector[RF_RECORD_BYTES];
	struct rf_blockdev dev;

	if (rf_blockdev_init(&dev, rf_blockdev_open(path, O_RDONLY, NULL)) == 0)
		rf_blockdev_read(&dev, sector, sizeof(sector), 0);
	_exit(0);
}

/*
 * Reads each disk of an area in a process of its own, and returns a bitmap of the disks that
 * hang. Waits for as long as they are not a minority. `reader` holds the processes that have
 * not exited yet, so that repeated calls do not accumulate processes on a hung disk.
 */
static uint8_t find_silent_paths(const struct rf_config_area *area, pid_t *reader)
{
	const struct rf_child child = {.closes_other_fds = true};
	const uint64_t until_ns = rf_boot_ns() + TICK_NS;

	for (uint32_t i = 0; i < area->disks && area->disks > 1; i++)
		if (!reader[i] && (reader[i] = rf_fork(&child)) == 0)
			read_disk_and_exit(area->disk[i]);
	for (;;) {
		bool is_late = rf_boot_ns() >= until_ns;
		uint8_t silent = 0;

		for (uint32_t i = 0; i < area->disks; i++)
			if (reader[i] > 0 && waitpid(reader[i], NULL, WNOHANG) == 0)
				silent |= 1u << i;
			else
				reader[i] = 0;
		if (!silent || (is_late && 2u * __builtin_popcount(silent) < area->disks))
			return silent;
		poll(NULL, 0, is_late ? 100 : 1);
	}
}

static void handle_probe_request(struct rf_helper_server *server,
				 const struct rf_helper_request *q)
{
	static struct rf_area_volumes volumes;
	static struct rf_area area;
	static pid_t reader[RF_AREAS_MAX][RF_DISKS_MAX];
	struct probe_reply *a = server->reply;
	struct daemon *d = server->ctx;

	(void)q;
	for (uint32_t i = 0; i < d->config.areas && !a->rc; i++) {
		a->silent_paths[i] = find_silent_paths(&d->config.area[i], reader[i]);
		a->rc = rf_area_open_configured(&area, &volumes, &d->config, i, 0,
						a->silent_paths[i], a->text, sizeof(a->text));
		if (!a->rc)
			rf_area_close(&area);
	}
}

static void serve_probe_requests(void *daemon, int socket)
{
	/*
	 * Log only errors in the helper process, because the daemon already logs the missing
	 * disks.
	 */
	rf_log_open("", RF_LOG_ERR);
	rf_helper_answer(daemon, socket, handle_probe_request, sizeof(struct probe_reply));
}

/*
 * Runs the helper process that probes the quorum disks, with its output redirected to
 * /dev/null. If the daemon's output is a pipe, a hung helper would otherwise keep the pipe
 * open, and its reader would never see end of file.
 */
static void silent_probe_helper_main(void *daemon, int socket)
{
	close(STDOUT_FILENO);
	close(STDERR_FILENO);
	rf_reserve_standard_fds(O_RDWR);
	serve_probe_requests(daemon, socket);
}

static void init_probe_client(struct startup_wait *w, const struct rf_helper_ops *ops)
{
	w->client = (struct rf_helper_client){.ops = ops,
					      .ctx = w,
					      .reply = &w->answer,
					      .reply_bytes = sizeof(w->answer),
					      .slot = &w->slot,
					      .slots = 1};
}

/*
 * Starts the helper process ringfence-look, and asks it to check whether the quorum disks can
 * be opened. Does nothing if that process is already running.
 */
static void start_probing(struct startup_wait *w, void (*serve)(void *daemon, int socket))
{
	if (rf_helper_client_start(&w->client, "ringfence-look", serve, w->daemon) == 0)
		rf_helper_client_submit(&w->client, (struct rf_helper_request){0}, 0);
}

/*
 * This callback runs when the helper process that probes the quorum disks exits. It is empty
 * because probe_storage_once() detects the exit by itself.
 */
static void ignore_probe_exit(void *ctx, bool had_pending)
{
	(void)ctx;
	(void)had_pending;
}

/*
 * Ignores a reply from the helper process that probes the quorum disks. probe_storage_once()
 * reads the result directly from the reply buffer.
 */
static void ignore_probe_reply(void *ctx, const struct rf_helper_request *q,
			       int fd[RF_HELPER_FDS])
{
	(void)ctx;
	(void)q;
	(void)fd;
}

/* Probes the quorum disks once and stores the result. Returns false if the probe hangs. */
static bool probe_storage_once(struct daemon *d, void (*helper_main)(void *, int),
			       struct probe_reply *a)
{
	static const struct rf_helper_ops ops = {.on_reply = ignore_probe_reply,
						 .on_exit = ignore_probe_exit};
	struct startup_wait w = {.daemon = d,
				 .answer = {.rc = -EAGAIN,
					    .text = "Failed to run the helper process that "
						    "probes the quorum disks"}};
	uint64_t until_ns;
	struct pollfd p;
	bool is_hung;

	init_probe_client(&w, &ops);
	start_probing(&w, helper_main);
	until_ns = rf_boot_ns() + FIRST_PROBE_LIMIT_NS;
	while (rf_helper_client_is_pending(&w.client, 0) && rf_boot_ns() < until_ns)
		rf_helper_client_poll(&w.client, &p, 1, until_ns);
	is_hung = rf_helper_client_is_pending(&w.client, 0);
	rf_helper_client_stop_and_wait(&w.client);
	*a = w.answer;
	memcpy(d->silent_paths, a->silent_paths, sizeof(d->silent_paths));
	return !is_hung;
}

bool rf_storage_is_responding(struct daemon *d)
{
	struct probe_reply a;

	return probe_storage_once(d, serve_probe_requests, &a);
}

bool rf_storage_contradicts_config(struct daemon *d)
{
	struct probe_reply a;

	if (!probe_storage_once(d, silent_probe_helper_main, &a))
		a = (struct probe_reply){.rc = -ETIMEDOUT, .text = RF_STORAGE_HUNG_TEXT};
	if (a.rc == -EINVAL || a.rc == -ESRCH || a.rc == -EMEDIUMTYPE) {
		fprintf(stderr, "%s\n", a.text);
		return true;
	}
	if (a.rc)
		fprintf(stderr,
			"The check is incomplete because the configuration was not compared "
			"with the quorum disks: %s\n",
			a.text);
	return false;
}

static int startup_find_volume(void *ctx, const char *name)
{
	const struct rf_config *c = &((struct startup_wait *)ctx)->daemon->config;
	uint32_t volume = rf_config_find_volume(c, name);

	return volume < c->volumes ? (int)volume : -ENOENT;
}

static const char *startup_volume_name(void *ctx, uint32_t volume)
{
	return ((struct startup_wait *)ctx)->daemon->config.volume[volume].name;
}

static bool startup_is_pool(void *ctx, uint32_t volume)
{
	return ((struct startup_wait *)ctx)->daemon->config.volume[volume].is_pool;
}

static void startup_get_role(void *ctx, uint32_t volume, struct rf_control_role_info *now)
{
	(void)volume;
	*now = (struct rf_control_role_info){
		.role = RF_ROLE_JOINING,
		.node = ((struct startup_wait *)ctx)->daemon->config.node};
}

static const struct rf_verdict startup_verdict = {
	.state = RF_STATE_UNKNOWN,
	.level = RF_PROTECTION_DOWN,
	.cause = "no-storage",
	.text = "this host cannot reach the quorum disks. Check its storage paths.",
};

static struct rf_volume_facts get_startup_volume(const struct startup_wait *w, uint32_t volume)
{
	const struct rf_config_volume *v = &w->daemon->config.volume[volume];
	struct rf_volume_facts f = {.name = v->name,
				    .group = "",
				    .owner_host = "",
				    .area = v->area,
				    .core.role = RF_ROLE_JOINING,
				    .verdict = startup_verdict,
				    .is_pool = v->is_pool,
				    .waiting = "this node is waiting for its quorum disks"};

	rf_status_set_driver(&f, v->fence);
	return f;
}

static struct rf_area_facts get_startup_area(const struct startup_wait *w, uint32_t area)
{
	const struct rf_config *c = &w->daemon->config;
	struct rf_area_facts f = {.node = c->node,
				  .self.disks = c->area[area].disks,
				  .health = RF_CTL_HEALTH_NO_STORAGE};

	memcpy(f.super.cluster_name, c->cluster, sizeof(f.super.cluster_name));
	snprintf(f.waiting, sizeof(f.waiting), "waiting for storage: %.170s", w->reason);
	return f;
}

static bool startup_send_metrics(void *ctx, uint32_t step, rf_control_row_fn row, void *client)
{
	const struct rf_config *c = &((struct startup_wait *)ctx)->daemon->config;

	if (step < c->volumes)
		rf_status_send_verdict_metrics(&startup_verdict, c->volume[step].name, row,
					       client);
	return step < c->volumes;
}

static void startup_send_volume(void *ctx, uint32_t volume, rf_control_row_fn row, void *client)
{
	const struct rf_volume_facts f = get_startup_volume(ctx, volume);
	struct rf_value_writer writer;

	rf_values_init(&writer, row, client);
	rf_status_send_volume(&writer, &f);
	rf_values_flush(&writer);
}

static void send_startup_daemon(const struct startup_wait *w, rf_control_row_fn row,
				void *client)
{
	const struct daemon *d = w->daemon;
	const struct rf_daemon_facts f = {
		.pid = (uint32_t)getpid(),
		.uptime_ms = (int64_t)((rf_boot_ns() - d->started_ns) / 1000000),
		.paused_unix_ns = d->pause.since_unix_ns,
		.drained_unix_ns = d->pause.drained_unix_ns};
	struct rf_value_writer writer;

	rf_values_init(&writer, row, client);
	rf_status_send_daemon(&writer, &f);
	for (uint32_t i = 0; i < d->config.areas; i++) {
		const struct rf_area_facts area = get_startup_area(w, i);

		rf_status_send_area(&writer, &area);
	}
	rf_values_flush(&writer);
}

static bool startup_send_status(void *ctx, uint32_t step, rf_control_row_fn row, void *client)
{
	const struct startup_wait *w = ctx;

	if (step > w->daemon->config.volumes)
		return false;
	if (step)
		startup_send_volume(ctx, step - 1, row, client);
	else
		send_startup_daemon(w, row, client);
	return true;
}

static void startup_send_lease(void *ctx, uint32_t volume, rf_control_row_fn row, void *client)
{
	const struct rf_volume_facts f = get_startup_volume(ctx, volume);

	rf_status_send_lease_row(&f, row, client);
}

static bool startup_send_cluster(void *ctx, uint32_t step, rf_control_row_fn row, void *client)
{
	const struct rf_config *c = &((struct startup_wait *)ctx)->daemon->config;

	if (step >= c->areas + c->volumes)
		return false;
	if (step >= c->areas) {
		startup_send_lease(ctx, step - c->areas, row, client);
	} else {
		const struct rf_area_facts area = get_startup_area(ctx, step);

		rf_status_send_member_row(&area, row, client);
	}
	return true;
}

static int startup_handle_admin(void *ctx, uint32_t verb, uint32_t volume, uint32_t node)
{
	(void)volume;
	return rf_pause_serve(((struct startup_wait *)ctx)->daemon, verb, node);
}

static uint32_t reject_while_waiting(void *ctx, char text[RF_CTL_TEXT_BYTES])
{
	snprintf(text, RF_CTL_TEXT_BYTES, "waiting for storage: %.170s",
		 ((struct startup_wait *)ctx)->reason);
	return RF_EXIT_AGAIN;
}

static uint32_t reject_state_read(void *ctx, const struct rf_ctl_request *request,
				  uint32_t volume, rf_control_row_fn row, void *client,
				  char text[RF_CTL_TEXT_BYTES])
{
	(void)request;
	(void)volume;
	(void)row;
	(void)client;
	return reject_while_waiting(ctx, text);
}

static uint32_t reject_state_change(void *ctx, const struct rf_ctl_request *request,
				    uint32_t volume, const void *data, size_t bytes,
				    char text[RF_CTL_TEXT_BYTES])
{
	(void)request;
	(void)volume;
	(void)data;
	(void)bytes;
	return reject_while_waiting(ctx, text);
}

static int reject_reload(void *ctx)
{
	(void)ctx;
	return -EBUSY;
}

/*
 * Opens the control socket, so that clients can query the status while the daemon waits for its
 * quorum disks. Callbacks that only a leader needs stay NULL, because the control server
 * rejects those requests on any other node.
 */
static int open_startup_control(struct startup_wait *w, const char *socket)
{
	const struct rf_control_ops ops = {.ctx = w,
					   .find_volume = startup_find_volume,
					   .volume_name = startup_volume_name,
					   .get_role = startup_get_role,
					   .status = startup_send_status,
					   .cluster = startup_send_cluster,
					   .volume_status = startup_send_volume,
					   .lease = startup_send_lease,
					   .metrics = startup_send_metrics,
					   .is_pool = startup_is_pool,
					   .admin = startup_handle_admin,
					   .read_state = reject_state_read,
					   .change_state = reject_state_change,
					   .reload = reject_reload};
	struct group *group = getgrnam("ringfence");
	char err[512];
	int rc = rf_control_open(&w->control, socket, group ? group->gr_gid : getgid(), &ops,
				 err, sizeof(err));

	return rc ? rf_log_fatal_errno(rc, err) : RF_EXIT_YES;
}

/*
 * Stores the reason why the starting daemon is still waiting for the quorum disks, and logs the
 * reason if it has changed.
 */
static void set_wait_reason(struct startup_wait *w, const char *why)
{
	if (!strcmp(w->reason, why))
		return;
	snprintf(w->reason, sizeof(w->reason), "%s", why);
	rf_log(RF_LOG_WARNING,
	       "storage-missing: %s. ringfenced is waiting and will start automatically when "
	       "the quorum disks are available.",
	       w->reason);
}

static void on_wait_tick(struct startup_wait *w)
{
	rf_sd_notify_watchdog();
	rf_sd_notify_status("waiting for storage: %s", w->reason);
	start_probing(w, serve_probe_requests);
}

static void on_probe_reply(void *ctx, const struct rf_helper_request *q, int fd[RF_HELPER_FDS])
{
	struct startup_wait *w = ctx;

	(void)fd;
	w->answer.text[sizeof(w->answer.text) - 1] = 0;
	w->is_done = !rf_area_error_is_transient(w->answer.rc);
	if (w->is_done)
		return;
	set_wait_reason(w, w->answer.text);
	rf_helper_client_submit(&w->client, *q,
				rf_storage_retry_delay_ns(w->daemon->started_ns));
}

static void on_probe_timeout(void *ctx, const struct rf_helper_request *q)
{
	(void)q;
	set_wait_reason(ctx, RF_STORAGE_HUNG_TEXT);
}

static bool handle_startup_signals(struct daemon *d)
{
	struct signalfd_siginfo info;

	while (read(d->signal_fd, &info, sizeof(info)) == (ssize_t)sizeof(info))
		if (info.ssi_signo != SIGHUP)
			d->leaving = true;
		else
			rf_log(RF_LOG_WARNING, "Ignoring SIGHUP: the configuration cannot be "
					       "reloaded while ringfenced waits for its quorum "
					       "disks. Restart ringfenced to apply changes.");
	return d->leaving;
}

static void run_wait_loop(struct startup_wait *w)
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
			on_wait_tick(w);
			next_ns = rf_boot_ns() + TICK_NS;
		}
		rf_helper_client_poll(&w->client, p, 3, next_ns);
		if (p[2].revents)
			rf_control_dispatch(w->control);
		if (p[1].revents && handle_startup_signals(w->daemon))
			return;
	}
}

int rf_storage_wait(struct daemon *d, const char *socket, const char *why)
{
	struct startup_wait w = {.daemon = d};
	int code = open_startup_control(&w, socket);

	if (code)
		return code;
	set_wait_reason(&w, why);
	/*
	 * Report readiness to systemd although the quorum disks are missing. The unit that
	 * provides the storage may be ordered after ringfenced, and would otherwise never
	 * start.
	 */
	rf_sd_notify_ready();
	run_wait_loop(&w);
	rf_sd_notify_status(d->leaving ? "shutting down" : "storage is available, starting");
	rf_sd_notify_watchdog();
	rf_helper_client_stop_and_wait(&w.client);
	rf_control_close(w.control);
	memcpy(d->silent_paths, w.answer.silent_paths, sizeof(d->silent_paths));
	return RF_EXIT_YES;
}
