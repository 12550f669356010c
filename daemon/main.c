/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ringfenced: parse, load, build (start.c), lock memory, take priority, run until the
 * last node has left, end.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "daemon/lib/sys/kernel_features.h"
#include "daemon/lib/sys/secret.h"
#include "daemon/control/server.h"
#include "daemon/storage/heartbeat_monitor.h"
#include "daemon/storage/reopen.h"
#include "daemon/storage/volume_wait.h"
#include "daemon/lib/format/assert.h"
#include "daemon/lib/format/timing.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/hooks/client.h"
#include "daemon/lib/sys/nofile_limit.h"
#include "daemon/io/sd_notify.h"
#include "daemon/lib/log/log.h"
#include "daemon/node/daemon.h"
#include "daemon/node/pause.h"
#include "daemon/reload/reload.h"
#include "daemon/restart/restart.h"
#include "daemon/watchdog/policy.h"
#include "ringfenced.h"
#include "fencer_respawn.h"
#include "daemon/storage/startup_wait.h"
#include "daemon/health/health.h"
#include "daemon/health/failover.h"
#include "ringfence/error.h"
#include "daemon/health/unicast_fallback.h"
#include "daemon/migrate/migrate.h"

#define RR_PRIORITY 1
#define LEAVE_LOOK_NS 200000000u
#define LAST_LINES_NS 1000000000u
#define FILES_LEAST 38u

static struct daemon daemon_;
static struct {
	struct rf_op control, hooks, signal, log;
	struct rf_timer leave, counters;
	uint64_t leave_until_ns; /* when this daemon ends, whatever is missing */
} on_loop;

/* A failed assertion is safe: renewals end, the gate shuts at its deadline. */
void rf_assert_failed(const char *what, const char *file, int line)
{
	rf_log_async(NULL, NULL);
	rf_log(RF_LOG_ERR,
	       "assertion failed: %s (%s:%d): ending; gates shut at their deadlines. Please "
	       "report this line",
	       what, file, line);
	abort();
}

/* ---- command line ---- */

struct options {
	const char *config, *socket;
	bool check;
};

static void usage(FILE *f)
{
	fputs("Usage: ringfenced [-c FILE] [--socket PATH] [--check-config]\n"
	      "Protects shared block devices: elects one leader a volume and fences the rest.\n"
	      "\n"
	      "  -c, --config FILE   configuration (default " RF_CONFIG_PATH ")\n"
	      "  -s, --socket PATH   control socket (default " RF_CTL_PATH ")\n"
	      "  -t, --check-config  read the configuration, say what is wrong, exit\n"
	      "  -h, --help          this text\n"
	      "  -V, --version       version\n"
	      "\n"
	      "It stays in the foreground. SIGTERM leaves all volumes cleanly, SIGHUP reads "
	      "the\n"
	      "configuration again, as `ringfence reload` does. SIGUSR2 ends it and leaves\n"
	      "all as it is for the next one. See ringfenced(8).\n",
	      f);
}

static void parse(int argc, char **argv, struct options *o)
{
	static const struct option options[] = {
		{"config", required_argument, NULL, 'c'},
		{"socket", required_argument, NULL, 's'},
		{"check-config", no_argument, NULL, 't'},
		{"help", no_argument, NULL, 'h'},
		{"version", no_argument, NULL, 'V'},
		{NULL, 0, NULL, 0},
	};
	int c;

	*o = (struct options){.config = RF_CONFIG_PATH, .socket = RF_CTL_PATH};
	while ((c = getopt_long(argc, argv, "c:s:thV", options, NULL)) != -1) {
		switch (c) {
		case 'c':
			o->config = optarg;
			break;
		case 's':
			o->socket = optarg;
			break;
		case 't':
			o->check = true;
			break;
		case 'h':
			usage(stdout);
			exit(RF_EXIT_YES);
		case 'V':
			puts("ringfenced " RF_VERSION);
			exit(RF_EXIT_YES);
		default:
			usage(stderr);
			exit(RF_EXIT_USAGE);
		}
	}
	if (optind != argc) {
		usage(stderr);
		exit(RF_EXIT_USAGE);
	}
}

static void warn_config(void *arg, const char *line)
{
	(void)arg;
	rf_log(RF_LOG_WARNING, "%s", line);
}

/* ---- configuration, keys ---- */

static int load(struct daemon *d, const struct options *o)
{
	char err[512];

	if (rf_config_load(&d->config, o->config, warn_config, NULL, err, sizeof(err)) != 0)
		return rf_give_up(RF_EXIT_CONFIG, err);
	d->keys = rf_secret_new(sizeof(*d->keys));
	if (!d->keys)
		return rf_give_up(RF_EXIT_AGAIN, "no memory for keys");
	if (rf_keys_load(d->keys, d->config.key_file, err, sizeof(err)) != 0)
		return rf_give_up(RF_EXIT_CONFIG, err);
	if (rf_log_open(d->config.log_file, d->config.log_level) != 0)
		return rf_give_up(RF_EXIT_CONFIG, "the log file cannot be opened");
	return RF_EXIT_YES;
}

static void show_key(void *arg, const struct rf_config_changed *key)
{
	(void)arg;
	printf("%s = %s\n", key->key, key->to);
}

/* A file that released daemons have started with still starts this one; it is not good. */
static int checked(struct daemon *d, const struct options *o)
{
	if (rf_storage_contradicts(d))
		return RF_EXIT_CONFIG;
	rf_config_show(&d->config, show_key, NULL);
	printf("%s: %s\n", o->config,
	       d->config.cut_short ? "not good: a line says more than is done, see the warning"
				   : "good");
	return d->config.cut_short ? RF_EXIT_NO : RF_EXIT_YES;
}

/* ---- control socket, hooks, signals ---- */

static void ready(struct rf_op *op, int res, bool more)
{
	struct daemon *d = op->owner;
	bool control = op == &on_loop.control;

	if (control && !more && rf_change_holds_clients(op))
		return;
	if (res >= 0) {
		if (control)
			rf_control_ready(d->control);
		else
			rf_hooks_ready(d->hooks);
	}
	if (!more)
		rf_loop_poll(d->loop, op,
			     control ? rf_control_fd(d->control) : rf_hooks_fd(d->hooks));
}

/* All that is missing is the answer of targets, which refuse whatever is late themselves, or of
 * the quorum disks, which may never come: the others wait for the lease then. */
static bool only_storage_missing(const struct daemon *d)
{
	struct rf_core_volume v;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		rf_volume_now(&d->managed[i], &v);
		if (v.role != RF_ROLE_FOLLOWER && !v.unwritten &&
		    !(v.undrained && d->managed[i].target_side))
			return false;
	}
	return true;
}

/* A gate that does not drain, or work that does not end, must not hold the host up. */
static void leave_anyway(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	if (now_ns < on_loop.leave_until_ns && !only_storage_missing(d)) {
		rf_loop_timer(d->loop, t, now_ns + LEAVE_LOOK_NS);
		return;
	}
	rf_log(RF_LOG_ERR,
	       "leaving without having closed every volume (see above): this "
	       "node's slot says that its gate may be open, peers wait for the lease");
	rf_loop_stop(d->loop);
}

static void leave(struct daemon *d)
{
	struct rf_event e = {.kind = RF_EV_ADMIN};

	if (d->leaving) { /* asked twice: now */
		rf_loop_stop(d->loop);
		return;
	}
	d->leaving = true;
	on_loop.leave = (struct rf_timer){.fire = leave_anyway, .owner = d};
	on_loop.leave_until_ns = rf_loop_clock_ns() + rf_members_leave_ms(d) * RF_MS_NS;
	rf_loop_timer(d->loop, &on_loop.leave,
		      rf_loop_clock_ns() + rf_members_expiry_ms(d) * RF_MS_NS);
	rf_notify_stopping();
	rf_notify_extend(rf_members_leave_ms(d) + 5000);
	rf_service_tell(d);
	e.admin.verb = RF_ADMIN_SHUTDOWN;
	rf_members_event(d, &e);
}

static void signalled(struct rf_op *op, int res, bool more)
{
	struct daemon *d = op->owner;
	struct signalfd_siginfo info;

	while (res >= 0 && read(d->signal_fd, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
		if (info.ssi_signo == SIGHUP)
			rf_reload_signalled(d);
		else if (info.ssi_signo == SIGUSR2 ? !rf_restart_step_aside(d)
						   : !rf_restart_absorb_stop_signal())
			leave(d);
	}
	if (!more)
		rf_loop_poll(d->loop, op, d->signal_fd);
}

static int open_signals(struct daemon *d)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGTERM);
	sigaddset(&set, SIGINT);
	sigaddset(&set, SIGHUP);
	sigaddset(&set, SIGUSR2);
	sigprocmask(SIG_BLOCK, &set, NULL);
	signal(SIGPIPE, SIG_IGN);
	d->signal_fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	return d->signal_fd < 0 ? rf_give_up(RF_EXIT_AGAIN, rf_error_text(errno)) : RF_EXIT_YES;
}

/* ---- the machine: memory, priority, out-of-memory killer ---- */

static int check_kernel(void)
{
	char err[256];

	return rf_kernel_lacks(err, sizeof(err)) ? rf_give_up(RF_EXIT_CONFIG, err)
						 : RF_EXIT_YES;
}

/* All of it, code too: the disk it would be read from may be the one that hangs. */
static void take_memory(struct daemon *d)
{
	d->memory_locked = mlockall(MCL_CURRENT | MCL_FUTURE) == 0;
	if (!d->memory_locked)
		rf_log(RF_LOG_WARNING,
		       "memory cannot be locked (%s): under memory pressure a renewal may come "
		       "late; raise LimitMEMLOCK",
		       rf_error_text(errno));
}

static void take_priority(struct daemon *d)
{
	struct sched_param p = {.sched_priority = RR_PRIORITY};
	int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	if (fd < 0 || write(fd, "-1000", 5) != 5)
		rf_log(RF_LOG_WARNING, "the out-of-memory killer may choose this process: %s",
		       rf_error_text(errno));
	if (fd >= 0)
		close(fd);
	d->realtime = sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &p) == 0;
	if (!d->realtime)
		rf_log(RF_LOG_WARNING,
		       "no real-time priority (%s): on a busy host a renewal may come late; "
		       "raise "
		       "LimitRTPRIO or move the daemon out of its cgroup",
		       rf_error_text(errno));
}

/* Its own, and for each disk and each fencer the old one beside the new one. The rest is for
 * those who ask. */
static int take_files(const struct daemon *d)
{
	unsigned need = FILES_LEAST + 3 * d->config.volumes;
	char err[128];

	for (uint32_t i = 0; i < d->config.areas; i++)
		need += 1 + 2 * d->config.area[i].disks;
	return rf_descriptors_raise(need, err, sizeof(err)) ? rf_give_up(RF_EXIT_AGAIN, err)
							    : RF_EXIT_YES;
}

/* ---- running ---- */

static int log_start(void *arg, int fd, const void *data, size_t len)
{
	struct daemon *d = arg;

	rf_loop_write(d->loop, &on_loop.log, fd, data, len);
	return 0;
}

static void log_done(struct rf_op *op, int res, bool more)
{
	(void)op;
	(void)more;
	rf_log_written(res);
}

/* A machine that was brought back sends nothing more, and waiting would submit it. */
static void log_end(struct daemon *d)
{
	uint64_t until_ns = rf_loop_clock_ns() + LAST_LINES_NS;

	while (!d->restored && !rf_log_idle() &&
	       rf_loop_finish(d->loop, &on_loop.log, until_ns))
		;
	rf_log_async(NULL, NULL);
}

static void serve_clients(struct daemon *d)
{
	rf_loop_poll(d->loop, &on_loop.control, rf_control_fd(d->control));
}

static void attach(struct daemon *d)
{
	on_loop.control = (struct rf_op){.done = ready, .owner = d};
	on_loop.hooks = (struct rf_op){.done = ready, .owner = d};
	on_loop.signal = (struct rf_op){.done = signalled, .owner = d};
	on_loop.log = (struct rf_op){.done = log_done, .owner = d};
	rf_restart_attach(d, serve_clients);
	rf_loop_poll(d->loop, &on_loop.hooks, rf_hooks_fd(d->hooks));
	rf_loop_poll(d->loop, &on_loop.signal, d->signal_fd);
	rf_fencers_attach(d);
	rf_change_attach(d);
	rf_reopen_attach(d);
	rf_volume_device_attach(d);
	rf_reload_attach(d);
	on_loop.counters = (struct rf_timer){.fire = rf_events_counters, .owner = d};
	rf_loop_timer(d->loop, &on_loop.counters, rf_loop_clock_ns());
	rf_policy_attach(d);
	rf_service_attach(d);
	rf_heartbeat_attach(d);
	rf_troubles_attach(d);
	rf_unhealthy_attach(d);
	rf_unheard_attach(d);
	rf_restored_attach(d);
}

/* Everything is there; from here on nothing is allocated. */
static int run(struct daemon *d)
{
	struct rf_event e = {.kind = RF_EV_TICK};
	int rc, code = RF_EXIT_YES;

	attach(d);
	take_memory(d);
	take_priority(d);
	if (d->realtime)
		rf_submitters_attach(d->loop, RR_PRIORITY);
	rf_log(RF_LOG_INFO, "ringfenced %s node=%u cluster=%s areas=%u volumes=%u", RF_VERSION,
	       d->config.node, d->config.cluster, d->members, d->config.volumes);
	rf_log_room(d->config.volumes * 4096ul); /* all may fail over in one round */
	rf_log_async(log_start, d);
	rf_hook_event_start(d);
	rf_pause_start(d);
	rf_members_event(d, &e);
	rc = rf_loop_run(d->loop);
	log_end(d);
	if (rc < 0)
		return rf_give_up(RF_EXIT_IO, "the event loop failed: io_uring gave an error");
	if (d->restored)
		return RF_EXIT_AGAIN;
	for (uint32_t i = 0; i < d->members; i++)
		if (d->member[i]->reason != RF_CAUSE_SHUTDOWN)
			code = RF_EXIT_UNSAFE;
	return code;
}

/* What this host remembers: the marks of incarnations that left cleanly, or did not even begin,
 * go. */
static void end_lives(struct daemon *d)
{
	for (uint32_t i = 0; i < d->members; i++) {
		if (d->member[i]->left)
			rf_crash_marker_end(d->member[i]->marker);
		rf_seen_save(&d->member[i]->seen);
	}
}

/* Rule GATE_FIRST, should any still be open. */
static void end(struct daemon *d)
{
	rf_fencers_stop(d);
	rf_control_close(d->control);
	rf_hooks_stop(d->hooks);
	rf_reopen_stop(d);
	rf_volume_device_stop(d);
	rf_reload_stop(d);
	rf_loop_close(d->loop);
	rf_notify_close();
}

int main(int argc, char **argv)
{
	struct daemon *d = &daemon_;
	struct options o;
	int code;

	rf_replace_begin(argv);
	parse(argc, argv, &o);
	rf_log_open("", RF_LOG_INFO);
	code = load(d, &o);
	if (code || o.check)
		return code ? code : checked(d, &o);
	d->started_ns = rf_loop_clock_ns();
	rf_pause_open(d, o.socket);
	rf_notify_open();
	code = open_signals(d);
	if (!code)
		code = check_kernel();
	if (!code)
		code = take_files(d);
	if (!code)
		code = rf_start(d, o.config, o.socket);
	if (code || d->leaving) {
		end_lives(d);
		return code;
	}
	code = run(d);
	rf_restart_end(d);
	rf_policy_stop(d);
	end_lives(d);
	end(d);
	rf_change_catch_up(d);
	return code;
}
