/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The entry point of ringfenced. It parses the options, loads the configuration, starts the
 * modules (start.c), locks its memory and sets real-time priority. It then runs the event loop
 * until this node has left every area.
 */
#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "daemon/faults/path_monitor.h"
#include "daemon/faults/reports.h"
#include "daemon/lib/sys/kernel_features.h"
#include "daemon/lib/sys/secret.h"
#include "daemon/control/server.h"
#include "daemon/storage/heartbeat_monitor.h"
#include "daemon/health/placement.h"
#include "daemon/health/supervision.h"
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
#include "daemon/reload/file_check.h"
#include "daemon/reload/peer_names.h"
#include "daemon/reload/reload.h"
#include "daemon/restart/restart.h"
#include "daemon/stop/stop.h"
#include "daemon/watchdog/policy.h"
#include "ringfenced.h"
#include "fencer_respawn.h"
#include "host_monitor.h"
#include "daemon/storage/startup_wait.h"
#include "daemon/health/health.h"
#include "daemon/health/failover.h"
#include "ringfence/error.h"
#include "daemon/health/network_probe.h"
#include "daemon/migrate/migrate.h"

#define RR_PRIORITY 1
/* These are the values of linux/ioprio.h, which older headers lack. Level 4 is the default. */
#define IOPRIO_WHO_PROCESS 1
#define IOPRIO_CLASS_SHIFT 13
#define IOPRIO_CLASS_RT 1
#define IOPRIO_BEST_EFFORT (2 << IOPRIO_CLASS_SHIFT | 4)
#define SHUTDOWN_POLL_NS 200000000u
#define LOG_FLUSH_TIMEOUT_NS 1000000000u
#define BASE_FILES 44u

static struct daemon the_daemon;
static struct {
	struct rf_op control, hooks, signal, log;
	struct rf_timer shutdown_timer, poll_timer;
	/* Time at which the daemon exits even if the shutdown is incomplete. */
	uint64_t shutdown_deadline_ns;
	/* Time at which the daemon exits if the shutdown waits only for storage. */
	uint64_t storage_deadline_ns;
} main_loop;

/*
 * Logs a failed assertion and aborts. This is safe for the data, because lease renewals stop
 * and each gate device refuses writes once its lease has expired.
 */
void rf_assert_failed(const char *what, const char *file, int line)
{
	rf_log_set_async_writer(NULL, NULL);
	rf_log(RF_LOG_ERR,
	       "Internal error: assertion failed: %s (%s:%d). The daemon aborts. Its gate "
	       "devices will reject this host's writes to the shared volumes when the leases "
	       "expire. Please report this bug.",
	       what, file, line);
	abort();
}

struct options {
	const char *config, *socket;
	bool check;
};

static void print_usage(FILE *f)
{
	fputs("Usage: ringfenced [-c FILE] [--socket PATH] [--check-config]\n"
	      "Elect one leader for each shared volume and fence the other nodes.\n"
	      "\n"
	      "  -c, --config FILE   Read the configuration from FILE\n"
	      "                      (default " RF_CONFIG_PATH ")\n"
	      "  -s, --socket PATH   Create the control socket at PATH\n"
	      "                      (default " RF_CTL_PATH ")\n"
	      "  -t, --check-config  Validate and print the configuration, then exit\n"
	      "  -h, --help          Print this help\n"
	      "  -V, --version       Print the version\n"
	      "\n"
	      "The daemon runs in the foreground and handles these signals:\n"
	      "  SIGTERM  Release all volumes and exit\n"
	      "  SIGHUP   Reload the configuration, like `ringfence reload`\n"
	      "  SIGUSR2  Exit for a restart, keeping the volumes for the next daemon\n"
	      "\n"
	      "Example: validate a new configuration file before you install it\n"
	      "  ringfenced --check-config -c new/ringfence.conf\n"
	      "\n"
	      "See ringfenced(8).\n",
	      f);
}

static void parse_options(int argc, char **argv, struct options *o)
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
			print_usage(stdout);
			exit(RF_EXIT_YES);
		case 'V':
			puts("ringfenced " RF_VERSION);
			exit(RF_EXIT_YES);
		default:
			print_usage(stderr);
			exit(RF_EXIT_USAGE);
		}
	}
	if (optind != argc) {
		print_usage(stderr);
		exit(RF_EXIT_USAGE);
	}
}

static void log_config_warning(void *arg, const char *line)
{
	(void)arg;
	rf_log(RF_LOG_WARNING, "%s", line);
}

static int load_config_and_keys(struct daemon *d, const struct options *o)
{
	const bool is_main_daemon = !o->check && !strcmp(o->config, RF_CONFIG_PATH) &&
				    !strcmp(o->socket, RF_CTL_PATH);
	char err[1024];
	int rc;

	if (!(is_main_daemon && rf_file_check_begin(&d->config)) &&
	    rf_config_load(&d->config, o->config, log_config_warning, NULL, err, sizeof(err)))
		return rf_log_fatal(RF_EXIT_CONFIG, err);
	d->keys = rf_secret_new(sizeof(*d->keys));
	if (!d->keys)
		return rf_log_fatal(RF_EXIT_AGAIN,
				    "Failed to allocate memory for the cluster keys.");
	if (rf_keys_load(d->keys, d->config.key_file, err, sizeof(err)) != 0)
		return rf_log_fatal(RF_EXIT_CONFIG, err);
	rc = rf_log_open(d->config.log_file, d->config.log_level);
	if (!rc)
		return RF_EXIT_YES;
	snprintf(err, sizeof(err),
		 "%s: Failed to open the log file: %s. Check [log] file in the configuration.",
		 d->config.log_file, rf_error_text(-rc));
	return rf_log_fatal(RF_EXIT_CONFIG, err);
}

static void print_config_key(void *arg, const struct rf_config_key_change *key)
{
	(void)arg;
	printf("%s = %s\n", key->key, key->to);
}

/* Implements --check-config and returns the exit code. */
static int run_config_check(struct daemon *d, const struct options *o)
{
	if (rf_storage_contradicts_config(d))
		return RF_EXIT_CONFIG;
	rf_config_show(&d->config, print_config_key, NULL);
	printf("%s: good\n", o->config);
	return RF_EXIT_YES;
}

static void on_control_or_hooks_ready(struct rf_op *op, int res, bool more)
{
	struct daemon *d = op->owner;
	bool control = op == &main_loop.control;

	if (control && !more && rf_migrate_defer_clients(op))
		return;
	if (res >= 0) {
		if (control)
			rf_control_dispatch(d->control);
		else
			rf_hooks_dispatch(d->hooks);
	}
	if (!more)
		rf_loop_poll(d->loop, op,
			     control ? rf_control_fd(d->control) : rf_hooks_fd(d->hooks));
}

/*
 * Returns true if the shutdown is waiting only for storage, which may never respond. The daemon
 * can then exit safely, for two reasons:
 * - The NBD server or the array rejects stale writes even without the daemon.
 * - If the daemon could not record the release of a volume on the quorum disks, the other nodes
 *   wait for its lease to expire.
 */
static bool waits_only_for_storage(const struct daemon *d)
{
	struct rf_core_volume v;

	for (uint32_t i = 0; i < d->config.volumes; i++) {
		rf_volume_core_view(&d->volume_state[i], &v);
		if (!d->volume_state[i].area_state->is_spared && v.role != RF_ROLE_FOLLOWER &&
		    !v.unwritten && !(v.undrained && d->volume_state[i].fences_at_storage))
			return false;
	}
	return true;
}

static void extend_shutdown(const struct daemon *d)
{
	main_loop.shutdown_deadline_ns =
		rf_loop_clock_ns() + rf_shutdown_timeout_ms(d) * RF_MS_NS;
	rf_sd_notify_extend_timeout(rf_shutdown_timeout_ms(d) + 5000);
}

/* Returns true while an orderly stop runs. Each of its steps has a limit of its own. */
static bool has_orderly_stop(const struct daemon *d)
{
	for (uint32_t i = 0; i < d->config.volumes; i++)
		if (d->volume_state[i].is_stopping)
			return true;
	return false;
}

/*
 * Stops the event loop at the shutdown deadline, so that a gate that does not drain or a
 * process that does not exit cannot block the shutdown of the host.
 */
static void on_shutdown_timer(struct rf_timer *t, uint64_t now_ns)
{
	struct daemon *d = t->owner;

	if (has_orderly_stop(d)) {
		extend_shutdown(d);
		main_loop.storage_deadline_ns = now_ns + rf_max_lease_expiry_ms(d) * RF_MS_NS;
	}
	if (now_ns < main_loop.shutdown_deadline_ns &&
	    (now_ns < main_loop.storage_deadline_ns || !waits_only_for_storage(d))) {
		rf_loop_set_timer(d->loop, t, now_ns + SHUTDOWN_POLL_NS);
		return;
	}
	rf_log(RF_LOG_ERR,
	       "The daemon exits although it could not cleanly release every volume. The other "
	       "nodes must wait for this node's lease to expire before they take over. See the "
	       "earlier log messages for the cause.");
	rf_loop_stop(d->loop);
}

static void begin_shutdown(struct daemon *d)
{
	if (d->leaving) { /* A second stop signal forces an immediate exit. */
		rf_loop_stop(d->loop);
		return;
	}
	d->leaving = true;
	main_loop.shutdown_timer = (struct rf_timer){.fire = on_shutdown_timer, .owner = d};
	main_loop.storage_deadline_ns =
		rf_loop_clock_ns() + rf_max_lease_expiry_ms(d) * RF_MS_NS;
	rf_loop_set_timer(d->loop, &main_loop.shutdown_timer,
			  rf_loop_clock_ns() + SHUTDOWN_POLL_NS);
	rf_sd_notify_stopping();
	extend_shutdown(d);
	rf_sd_status_update(d);
	for (uint32_t i = 0; i < d->areas; i++)
		if (!d->area_state[i]->is_spared)
			rf_area_dispatch(d->area_state[i],
					 &(struct rf_event){.kind = RF_EV_ADMIN,
							    .admin.verb = RF_ADMIN_SHUTDOWN});
}

static void on_daemon_signal(struct rf_op *op, int res, bool more)
{
	struct daemon *d = op->owner;
	struct signalfd_siginfo info;

	while (res >= 0 && read(d->signal_fd, &info, sizeof(info)) == (ssize_t)sizeof(info)) {
		if (info.ssi_signo == SIGHUP)
			rf_reload_on_signal(d);
		else if (info.ssi_signo == SIGUSR2 ? !rf_restart_request_exit(d)
						   : !rf_restart_absorb_stop_signal())
			begin_shutdown(d);
		else if (info.ssi_signo == SIGUSR2)
			rf_reload_preview_restart(d);
	}
	if (!more)
		rf_loop_poll(d->loop, op, d->signal_fd);
}

static int open_daemon_signalfd(struct daemon *d)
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
	if (d->signal_fd >= 0)
		return RF_EXIT_YES;
	rf_log(RF_LOG_ERR, "Failed to set up signal handling: signalfd: %s",
	       rf_error_text(errno));
	return RF_EXIT_AGAIN;
}

static int check_kernel(void)
{
	char err[256];

	return rf_kernel_lacks_syscall(err, sizeof(err)) ? rf_log_fatal(RF_EXIT_CONFIG, err)
							 : RF_EXIT_YES;
}

/*
 * Locks all memory, including the program text, because the disk that backs it could be the one
 * that hangs.
 */
static void lock_memory(struct daemon *d)
{
	d->memory_locked = mlockall(MCL_CURRENT | MCL_FUTURE) == 0;
	if (!d->memory_locked)
		rf_log(RF_LOG_WARNING,
		       "Failed to lock the daemon's memory: %s. Under memory pressure, a lease "
		       "renewal may be late. Raise LimitMEMLOCK in the service unit.",
		       rf_error_text(errno));
}

/*
 * Without an explicit I/O class, a real-time process gets the real-time class
 * (task_nice_ioclass()). mq-deadline then delays all other requests during each of ours
 * (dd_dispatch_request() in block/mq-deadline.c). A unit can still select that class. The class
 * belongs to a thread, so call this before the first worker starts.
 */
static void keep_io_class(void)
{
	if (syscall(SYS_ioprio_get, IOPRIO_WHO_PROCESS, 0) >> IOPRIO_CLASS_SHIFT !=
	    IOPRIO_CLASS_RT)
		syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, IOPRIO_BEST_EFFORT);
}

static void set_realtime_priority(struct daemon *d)
{
	struct sched_param p = {.sched_priority = RR_PRIORITY};
	int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	if (fd < 0 || write(fd, "-1000", 5) != 5)
		rf_log(RF_LOG_WARNING,
		       "Failed to set oom_score_adj: %s. The OOM killer may kill the daemon. "
		       "Set OOMScoreAdjust=-1000 in the service unit.",
		       rf_error_text(errno));
	if (fd >= 0)
		close(fd);
	d->realtime = sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &p) == 0;
	if (!d->realtime)
		rf_log(RF_LOG_WARNING,
		       "Failed to set real-time priority: %s. On a busy host, a lease renewal "
		       "may be late. Raise LimitRTPRIO in the service unit, or move the daemon "
		       "to a cgroup that allows real-time scheduling.",
		       rf_error_text(errno));
}

/*
 * Raises RLIMIT_NOFILE and returns an exit code. The daemon needs its fixed descriptors, one
 * for each guard, and two for each disk and fencer, because an old one stays open while it is
 * replaced. The remaining descriptors are for clients of the control socket.
 */
static int raise_file_limit(const struct daemon *d)
{
	unsigned need = BASE_FILES + 4 * d->config.volumes;
	char err[256];

	for (uint32_t i = 0; i < d->config.areas; i++)
		need += 1 + 2 * d->config.area[i].disks;
	return rf_nofile_limit_raise(need, err, sizeof(err)) ? rf_log_fatal(RF_EXIT_AGAIN, err)
							     : RF_EXIT_YES;
}

static int start_log_write(void *arg, int fd, const void *data, size_t len)
{
	struct daemon *d = arg;

	rf_loop_write(d->loop, &main_loop.log, fd, data, len);
	return 0;
}

static void on_log_written(struct rf_op *op, int res, bool more)
{
	(void)op;
	(void)more;
	rf_log_complete_write(res);
}

/*
 * Waits up to a second for pending log messages to be written. The wait is skipped if this
 * virtual machine was restored from a snapshot. Waiting runs the event loop, which would also
 * submit stale disk writes that were queued before the snapshot.
 */
static void flush_log(struct daemon *d)
{
	uint64_t until_ns = rf_loop_clock_ns() + LOG_FLUSH_TIMEOUT_NS;

	while (!d->vm_rolled_back && !rf_log_is_idle() &&
	       rf_loop_wait_for_op(d->loop, &main_loop.log, until_ns))
		;
	rf_log_set_async_writer(NULL, NULL);
}

static void poll_control_socket(struct daemon *d)
{
	rf_loop_poll(d->loop, &main_loop.control, rf_control_fd(d->control));
}

static void attach_to_loop(struct daemon *d)
{
	main_loop.control = (struct rf_op){.done = on_control_or_hooks_ready, .owner = d};
	main_loop.hooks = (struct rf_op){.done = on_control_or_hooks_ready, .owner = d};
	main_loop.signal = (struct rf_op){.done = on_daemon_signal, .owner = d};
	main_loop.log = (struct rf_op){.done = on_log_written, .owner = d};
	rf_restart_attach(d, poll_control_socket);
	rf_loop_poll(d->loop, &main_loop.hooks, rf_hooks_fd(d->hooks));
	rf_loop_poll(d->loop, &main_loop.signal, d->signal_fd);
	rf_fencers_attach(d);
	rf_migrate_attach(d);
	rf_reopen_attach(d);
	rf_volume_wait_attach(d);
	rf_path_monitor_attach(d);
	rf_reports_attach(d, rf_effects_send_message);
	rf_reload_attach(d);
	main_loop.poll_timer = (struct rf_timer){.fire = rf_fencer_poll_on_timer, .owner = d};
	rf_loop_set_timer(d->loop, &main_loop.poll_timer, rf_loop_clock_ns());
	rf_watchdog_attach(d);
	rf_sd_status_attach(d);
	rf_heartbeat_attach(d);
	rf_fault_notify_attach(d);
	rf_failover_attach(d);
	rf_supervision_attach(d);
	rf_placement_attach(d);
	rf_peer_names_attach(d);
	rf_network_probe_attach(d);
	rf_vm_rollback_attach(d);
	rf_host_monitor_attach(d);
}

/*
 * Runs the event loop and returns the exit code. The daemon allocates no memory once the loop
 * runs.
 */
static int run_daemon(struct daemon *d)
{
	struct rf_event e = {.kind = RF_EV_TICK};
	int rc, code = RF_EXIT_YES;

	attach_to_loop(d);
	lock_memory(d);
	set_realtime_priority(d);
	if (d->realtime)
		rf_uring_set_worker_priority(d->loop, RR_PRIORITY);
	rf_log(RF_LOG_INFO, "ringfenced %s node=%u cluster=%s areas=%u volumes=%u", RF_VERSION,
	       d->config.node, d->config.cluster, d->areas, d->config.volumes);
	/* The log buffer must be large enough for all volumes to fail over at once. */
	rf_log_grow_ring(d->config.volumes * 4096ul);
	rf_log_set_async_writer(start_log_write, d);
	rf_hook_init_pre_campaign(d);
	rf_pause_restore(d);
	rf_dispatch_to_all_areas(d, &e);
	rc = rf_loop_run(d->loop);
	flush_log(d);
	if (rc < 0) {
		rf_log(RF_LOG_ERR, "The event loop failed: %s. The daemon exits.",
		       rf_error_text(-rc));
		return RF_EXIT_IO;
	}
	if (d->vm_rolled_back)
		return RF_EXIT_AGAIN;
	for (uint32_t i = 0; i < d->areas; i++)
		if (!d->area_state[i]->is_spared &&
		    d->area_state[i]->halt_reason != RF_CAUSE_SHUTDOWN)
			code = RF_EXIT_UNSAFE;
	return code;
}

/*
 * Saves the highest epochs that this host has seen in local files. Also removes the file that
 * would indicate a crash at the next start, for each quorum area that the daemon left cleanly
 * or never wrote to.
 */
static void save_host_state(struct daemon *d)
{
	for (uint32_t i = 0; i < d->areas; i++) {
		const struct area_state *p = d->area_state[i];

		if (p->left_cleanly)
			rf_crash_marker_remove(p->crash_marker);
		if (p->left_cleanly && p->owns_persistent_marker)
			rf_persistent_marker_remove(d->socket, rf_super_origin(&p->area.super),
						    d->config.node);
		rf_seen_epochs_save(&p->seen_epochs);
	}
}

/*
 * Stops all modules. The fencer processes stop first, so that every gate device refuses writes
 * before anything else is stopped (rule GATE_FIRST).
 */
static void stop_subsystems(struct daemon *d)
{
	rf_stop_close(d);
	rf_fencers_stop(d);
	rf_control_close(d->control);
	rf_hooks_stop(d->hooks);
	rf_host_monitor_stop();
	rf_reopen_stop(d);
	rf_volume_wait_stop(d);
	rf_path_monitor_stop();
	rf_reload_stop(d);
	rf_peer_names_stop();
	rf_network_probe_stop();
	rf_loop_close(d->loop);
	rf_reports_free();
	rf_supervision_free();
	rf_sd_notify_close();
}

int main(int argc, char **argv)
{
	struct daemon *d = &the_daemon;
	struct options o;
	int code;

	rf_reexec_init(argv);
	parse_options(argc, argv, &o);
	rf_log_open("", RF_LOG_INFO);
	code = load_config_and_keys(d, &o);
	if (code || o.check)
		return code ? code : run_config_check(d, &o);
	d->started_ns = rf_loop_clock_ns();
	rf_pause_open(d, o.socket);
	rf_sd_notify_open();
	keep_io_class();
	code = open_daemon_signalfd(d);
	if (!code)
		code = check_kernel();
	if (!code)
		code = raise_file_limit(d);
	if (!code)
		code = rf_daemon_start(d, o.config, o.socket);
	if (!d->leaving)
		code = rf_file_check_end_start(code);
	if (code || d->leaving) {
		save_host_state(d);
		return code;
	}
	code = run_daemon(d);
	rf_restart_discard(d);
	rf_watchdog_stop(d);
	save_host_state(d);
	stop_subsystems(d);
	rf_migrate_rejoin_if_moved(d);
	return code;
}
