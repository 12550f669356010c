/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Starts the command of `ringfence run` or `ringfence lock`, and stops it when the lease is
 * lost. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <syslog.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/job_record.h"
#include "job.h"
#include "ringfence/control.h"
#include "ringfence/error.h"
#include "supervisor.h"
#include "tools/libringfence/internal.h"

#define MS_NS 1000000ull
#define KILL_RETRY_NS (100 * MS_NS)
#define CHECK_MIN_NS (5 * MS_NS)
#define NEVER UINT64_MAX

struct supervisor {
	const struct launch *launch;
	struct ringfence *lease;
	struct job job;
	struct rf_volume_job record;
	uint64_t kill_after_ns;
	/*
	 * Holds the CLOCK_BOOTTIME time at which the command gets SIGKILL. The value is NEVER
	 * until SIGTERM has been sent.
	 */
	uint64_t kill_ns;
	/* Holds the time at which the command's remaining processes get SIGTERM, or NEVER. */
	uint64_t leftovers_ns;
	/* Holds the socket to the parent process, or -1 after the parent has exited or is
	 * exiting. */
	int parent;
	int children; /* Holds the signalfd for SIGCHLD. */
	int timer;
	int detached_parent; /* The former socket `parent`, or -1. */
	/*
	 * This pipe notifies the command that the lease is lost. The command receives the read
	 * end as RINGFENCE_LEASE_FD.
	 */
	int lost_pipe[2];
	bool is_lost, is_killed, has_failed;
	bool was_signalled; /* Is true if the parent has forwarded a signal that ends a program.
			     */
};

__attribute__((format(printf, 3, 4))) static void report_to_parent(const struct supervisor *s,
								   int kind, const char *format,
								   ...)
{
	struct supervisor_message message = {.kind = kind};
	va_list ap;

	va_start(ap, format);
	vsnprintf(message.text, sizeof(message.text), format, ap);
	va_end(ap);
	if (s->parent < 0)
		syslog(LOG_WARNING, "%s", message.text);
	else
		send(s->parent, &message, sizeof(message), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void prepare_command(void *supervisor)
{
	const struct supervisor *s = supervisor;
	char number[16];

	if (s->launch->tree && *s->job.tree.cgroup && rf_tree_is_empty(&s->job.tree)) {
		report_to_parent(s, SUPERVISOR_WARNING,
				 "%s: Failed to start the command in its control group. Run "
				 "`ringfence lock` in a control group of the type domain.",
				 s->launch->argv[0]);
		_exit(RF_EXIT_AGAIN);
	}
	/* systemd starts a service with SIGPIPE ignored. flock(1) changes no disposition. */
	if (s->launch->leftovers == LEFTOVERS_STOP)
		signal(SIGPIPE, SIG_DFL);
	sigprocmask(SIG_SETMASK, &s->launch->signal_mask, NULL);
	fcntl(s->lost_pipe[0], F_SETFD, 0);
	snprintf(number, sizeof(number), "%d", s->lost_pipe[0]);
	setenv("RINGFENCE_LEASE_FD", number, 1);
}

/*
 * Sets up the supervisor process and starts the user's command. Returns 0 or -errno. The
 * supervisor blocks all signals. Signals that are meant for the command reach the supervisor as
 * messages on a socket from its parent process.
 */
static int start_command(struct supervisor *s)
{
	const struct launch *l = s->launch;
	sigset_t set;
	int rc = job_become_subreaper();

	setpgid(0, 0);
	prctl(PR_SET_NAME, "ringfence-run");
	sigfillset(&set);
	sigprocmask(SIG_BLOCK, &set, NULL);
	sigemptyset(&set);
	sigaddset(&set, SIGCHLD);
	s->children = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	s->timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
	if (s->children < 0 || s->timer < 0 || pipe2(s->lost_pipe, O_CLOEXEC))
		return -errno;
	if (l->tree)
		s->job.tree = *l->tree;
	else if (!rc)
		job_create_cgroup(&s->job.tree);
	if (l->leftovers == LEFTOVERS_STOP)
		rf_volume_job_begin(&s->record, s->lease->path, s->lease->volume, &s->job.tree);
	if (!rc)
		rc = job_start(&s->job, l->argv, l->group, l->exec_failure_code,
			       prepare_command, s);
	close(s->lost_pipe[0]);
	return rc;
}

/*
 * Tries to get real-time priority, so that CPU load cannot delay killing the user's command
 * when the lease is lost. This is done only if the fence alone does not stop the command's
 * writes. A failure to get the priority is ignored.
 */
static void raise_priority(struct ringfence *lease)
{
	const struct sched_param lowest = {.sched_priority = 1};

	if (ringfence_stop_deadline_ns(lease) != NEVER)
		sched_setscheduler(0, SCHED_FIFO | SCHED_RESET_ON_FORK, &lowest);
}

static void terminate_command(struct supervisor *s)
{
	if (s->kill_ns != NEVER)
		return;
	s->kill_ns = rf_boot_ns() + s->kill_after_ns;
	job_signal(&s->job, SIGTERM);
	/* A stopped process can handle SIGTERM only after SIGCONT. */
	job_signal(&s->job, SIGCONT);
}

static void check_command_lease(struct supervisor *s)
{
	if (s->is_lost || ringfence_check(s->lease))
		return;
	s->is_lost = true;
	(void)!write(s->lost_pipe[1], "", 1);
	close(s->lost_pipe[1]);
	report_to_parent(s, SUPERVISOR_WARNING, "%s. Stopping the command.",
			 ringfence_error(s->lease));
	if (!s->job.all_exited)
		terminate_command(s);
}

/*
 * Sends SIGKILL to all processes of the user's command if they have missed the deadline for
 * stopping. Returns the CLOCK_BOOTTIME time at which to call this function again. SIGKILL is
 * sent repeatedly, because a process may fork while the process tree is being searched.
 */
static uint64_t kill_if_due(struct supervisor *s)
{
	uint64_t stop_ns = s->is_lost ? ringfence_stop_deadline_ns(s->lease) : NEVER;
	uint64_t now_ns = rf_boot_ns(), half_ns, check_ns;

	if (s->is_killed || now_ns >= s->kill_ns || now_ns >= stop_ns) {
		job_signal(&s->job, SIGKILL);
		if (!s->is_killed && now_ns < s->kill_ns)
			report_to_parent(
				s, SUPERVISOR_WARNING,
				"The program was killed before --kill-after elapsed, "
				"because this host's lease has expired or the daemon's "
				"time limit for a stop was reached.");
		s->is_killed = true;
		return now_ns + KILL_RETRY_NS;
	}
	if (stop_ns == NEVER)
		return s->kill_ns;
	half_ns = (stop_ns - now_ns) / 2;
	check_ns = half_ns > CHECK_MIN_NS ? now_ns + half_ns : stop_ns;
	return check_ns < s->kill_ns ? check_ns : s->kill_ns;
}

static void read_parent_signals(struct supervisor *s)
{
	ssize_t n;
	int sig;

	if (s->parent < 0)
		return;
	while ((n = recv(s->parent, &sig, sizeof(sig), MSG_DONTWAIT)) == sizeof(sig)) {
		job_signal(&s->job, sig);
		s->was_signalled |= sig == SIGTERM || sig == SIGINT;
	}
	if (n < 0 && errno == EAGAIN)
		return;
	close(s->parent);
	s->parent = -1;
	s->is_killed = true;
}

static void reap_children(struct supervisor *s)
{
	struct signalfd_siginfo info;

	while (read(s->children, &info, sizeof(info)) > 0)
		;
	job_reap(&s->job);
}

static int get_exit_code(const struct supervisor *s)
{
	if (s->is_lost)
		return RF_EXIT_LEASE_LOST;
	return job_exit_code(&s->job) ?: s->has_failed ? RF_EXIT_IO : 0;
}

/*
 * Lets the parent exit. The supervisor also closes the descriptors that came from the caller,
 * which are those without FD_CLOEXEC, because the caller may wait for the end of a pipe.
 */
static void detach_from_parent(struct supervisor *s)
{
	const struct supervisor_message message = {.kind = SUPERVISOR_DETACHED,
						   .exit_code = get_exit_code(s)};
	DIR *fds = opendir("/proc/self/fd");
	const struct dirent *e;

	while (fds && (e = readdir(fds)))
		if (*e->d_name != '.' && !fcntl(atoi(e->d_name), F_GETFD))
			close(atoi(e->d_name));
	if (fds)
		closedir(fds);
	send(s->parent, &message, sizeof(message), MSG_DONTWAIT | MSG_NOSIGNAL);
	s->detached_parent = s->parent;
	s->parent = -1;
}

/* Applies launch.leftovers. Returns the time at which to call this function again. */
static uint64_t handle_leftovers(struct supervisor *s)
{
	const uint64_t now_ns = rf_boot_ns();

	if (!s->job.leader_exited || s->kill_ns != NEVER || s->is_killed)
		return NEVER;
	/* No signal reports the exit of a member of the cgroup that is not a descendant. */
	if (!s->job.has_children && s->launch->leftovers != LEFTOVERS_STOP)
		return now_ns + KILL_RETRY_NS;
	if (s->launch->leftovers != LEFTOVERS_STOP) {
		if (s->parent < 0)
			return NEVER;
		if (s->launch->on_detach)
			s->launch->on_detach(s->launch->arg);
		detach_from_parent(s);
		return NEVER;
	}
	if (s->leftovers_ns == NEVER)
		s->leftovers_ns = now_ns + s->kill_after_ns;
	if (!s->job.exit_code && !s->was_signalled) {
		if (now_ns < s->leftovers_ns)
			return s->leftovers_ns;
		report_to_parent(s, SUPERVISOR_WARNING,
				 "%s has exited, but its child processes did not finish within "
				 "--kill-after. Stopping them. Their output may be incomplete.",
				 s->launch->argv[0]);
	}
	terminate_command(s);
	return s->kill_ns;
}

/*
 * Waits until a child process exits, the parent sends a message, libringfence signals a lease
 * event, or the time `until_ns` is reached. After the lease is lost, the libringfence file
 * descriptor stays readable, so it is left out of poll() to avoid a busy loop.
 */
static void wait_for_supervisor_event(const struct supervisor *s, uint64_t until_ns)
{
	struct pollfd fds[] = {
		{.fd = s->children, .events = POLLIN},
		{.fd = s->parent, .events = POLLIN},
		{.fd = s->timer, .events = POLLIN},
		{.fd = s->is_lost ? -1 : ringfence_fd(s->lease), .events = POLLIN}};
	struct itimerspec timer = {0};

	if (until_ns != NEVER) {
		timer.it_value.tv_sec = (time_t)(until_ns / (1000 * MS_NS));
		timer.it_value.tv_nsec = (long)(until_ns % (1000 * MS_NS));
	}
	timerfd_settime(s->timer, TFD_TIMER_ABSTIME, &timer, NULL);
	poll(fds, sizeof(fds) / sizeof(*fds), -1);
}

static bool needs_lease(const struct supervisor *s)
{
	if (s->launch->leftovers == LEFTOVERS_RUN_WITHOUT_LEASE && !s->is_lost && !s->is_killed)
		return !s->job.leader_exited;
	return !s->job.all_exited;
}

/*
 * Returns true if the command was killed and may have left a write in flight. Shells and
 * timeout(1) report a killed child in their exit status. The kernel counts a write when it is
 * submitted, if it provides the file `io` (Documentation/filesystems/proc.rst).
 */
static bool is_killed_writer(const struct supervisor *s)
{
	const int code = job_exit_code(&s->job);
	struct rusage usage;

	return (s->is_killed || s->was_signalled || code == 124 ||
		(code > 128 && code < 128 + NSIG)) &&
	       (getrusage(RUSAGE_CHILDREN, &usage) || usage.ru_oublock ||
		access("/proc/self/io", F_OK));
}

static void release_lease(struct supervisor *s)
{
	const char *error = s->launch->finish && !s->is_lost
				    ? s->launch->finish(s->launch->arg, is_killed_writer(s))
				    : NULL;

	s->has_failed = error != NULL;
	if (error)
		report_to_parent(s, SUPERVISOR_WARNING, "%s", error);
	ringfence_release(s->lease);
}

int supervisor_run(const struct launch *l, int parent)
{
	struct supervisor s = {.launch = l,
			       .lease = l->lease,
			       .kill_after_ns = l->kill_after_ms * MS_NS,
			       .kill_ns = NEVER,
			       .leftovers_ns = NEVER,
			       .detached_parent = -1,
			       .parent = parent};
	int rc = start_command(&s);

	if (rc) {
		report_to_parent(&s, SUPERVISOR_WARNING, "%s: Failed to start the command: %s.",
				 l->argv[0], rf_error_text(-rc));
		return RF_EXIT_AGAIN;
	}
	report_to_parent(&s, SUPERVISOR_STARTED,
			 "This host holds the lease in epoch %" PRIu64 ". Started %s (pid %d).",
			 ringfence_epoch(s.lease), l->argv[0], (int)s.job.leader);
	raise_priority(s.lease);
	while (needs_lease(&s)) {
		const uint64_t leftovers_ns = handle_leftovers(&s), kill_ns = kill_if_due(&s);

		wait_for_supervisor_event(&s, leftovers_ns < kill_ns ? leftovers_ns : kill_ns);
		read_parent_signals(&s);
		reap_children(&s);
		check_command_lease(&s);
	}
	/* The release must not consume a write error that the parent is still waiting for. */
	if (s.detached_parent >= 0 && !s.is_lost)
		poll(&(struct pollfd){.fd = s.detached_parent}, 1, -1);
	rf_volume_job_end(&s.record);
	release_lease(&s);
	return get_exit_code(&s);
}
