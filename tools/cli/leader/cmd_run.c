/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence run`, which runs a command only while this host leads a volume.
 *
 * This process waits for the leadership and then starts a supervisor process (supervisor.h),
 * which runs the command. After that, this process only forwards signals to the supervisor and
 * prints the supervisor's messages.
 */
#include <errno.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "tools/common/control_client.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/utf8.h"
#include "job.h"
#include "ringfence/error.h"
#include "supervisor.h"
#include "tools/libringfence/internal.h"
#include "tools/common/tool.h"

#define GRACE_MS 10000

static uint32_t wait_ms, grace_ms = GRACE_MS;
static bool wait_limited;

static const struct opt opts[] = {
	{"timeout", "TIME",
	 "Exit with status 124 if this host is not the leader within TIME; default no limit",
	 OPT_SEC, &wait_ms, &wait_limited},
	{OPT_FORMERLY("wait")},
	{"kill-after", "TIME", "Send SIGKILL to the command TIME after SIGTERM; default 10s",
	 OPT_SEC, &grace_ms, NULL},
	{OPT_FORMERLY("grace")},
	{0},
};

struct run_context {
	const char *volume;
	struct ringfence *lease;
	int signals; /* Holds the signalfd for SIGCHLD and the forwarded signals. */
	char cluster[RF_NAME_BYTES];
	uint32_t node, cause;
};

static const int forwarded_signals[] = {SIGTERM, SIGINT,  SIGHUP,  SIGQUIT,
					SIGUSR1, SIGUSR2, SIGCONT, SIGWINCH};

static int open_signalfd(void)
{
	sigset_t set;
	size_t i;

	sigemptyset(&set);
	sigaddset(&set, SIGCHLD);
	for (i = 0; i < sizeof(forwarded_signals) / sizeof(forwarded_signals[0]); i++)
		sigaddset(&set, forwarded_signals[i]);
	sigprocmask(SIG_BLOCK, &set, NULL);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

/* Returns the number of the next pending signal on a signalfd, or 0 if no signal is pending. */
static int read_next_signal(int fd)
{
	struct signalfd_siginfo info;

	return read(fd, &info, sizeof(info)) == (ssize_t)sizeof(info) ? (int)info.ssi_signo : 0;
}

static bool is_termination_signal(int sig)
{
	return sig == SIGTERM || sig == SIGINT || sig == SIGHUP || sig == SIGQUIT;
}

/* Prints the last error of libringfence and returns the matching exit code. */
static int fail_with_library_error(const struct ringfence *lease)
{
	if (lease && lease->socket_error)
		return control_fail_unreachable(lease->socket_error);
	return fail(lease && lease->exit_code ? (int)lease->exit_code : RF_EXIT_AGAIN, "%s",
		    ringfence_error(lease));
}

static int open_lease(struct run_context *r)
{
	struct rf_ctl_request unused;
	/*
	 * control_init_request() is called only because it validates the volume name. The
	 * resulting request is never sent.
	 */
	int rc = control_init_request(&unused, RF_CTL_RUN, r->volume);

	if (rc)
		return rc;
	rc = ringfence_open(&r->lease, r->volume, tool.socket);
	if (rc == -EINVAL && !r->lease->exit_code)
		return control_fail_unreachable(-ENAMETOOLONG);
	return rc ? fail_with_library_error(r->lease) : 0;
}

static int await_leadership(struct run_context *r)
{
	struct pollfd f[2] = {{.fd = ringfence_fd(r->lease), .events = POLLIN},
			      {.fd = r->signals, .events = POLLIN}};
	long long until = rf_boot_ms() + wait_ms;
	int rc, sig;

	control_note_waiting(r->volume);
	while ((rc = ringfence_acquire(r->lease, 0)) == -ETIMEDOUT) {
		long long left = until - rf_boot_ms();

		if (wait_limited && left <= 0)
			return fail(RF_EXIT_TIMED_OUT,
				    "%s: Timed out after %u ms while waiting for this host to "
				    "become the leader. The command was not started.",
				    r->volume, wait_ms);
		poll(f, 2, wait_limited ? (int)left : -1);
		while ((sig = read_next_signal(r->signals)))
			if (is_termination_signal(sig))
				return 128 + sig;
	}
	return rc ? fail_with_library_error(r->lease) : 0;
}

static int query_area_identity(struct run_context *r)
{
	struct control_status s;
	unsigned i;
	int rc = control_get_status(&s);

	for (i = 0; i < s.volumes && !rc; i++) {
		const struct rf_ctl_area *a;

		if (strcmp(s.volume[i].name, r->volume) || s.volume[i].area >= s.areas)
			continue;
		a = &s.area[s.volume[i].area];
		memcpy(r->cluster, a->cluster, sizeof(r->cluster));
		r->node = a->node;
		r->cause = s.volume[i].cause;
	}
	control_status_free(&s);
	return rc;
}

__attribute__((format(printf, 2, 3))) static void setenv_format(const char *name,
								const char *fmt, ...)
{
	char value[RF_CTL_TEXT_BYTES];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(value, sizeof(value), fmt, ap);
	va_end(ap);
	setenv(name, value, 1);
}

static void set_command_environment(const struct run_context *r)
{
	const struct rf_ctl_event *e = &r->lease->begin_event;
	char host[RF_HOST_BYTES] = "";

	setenv_format("RINGFENCE_HOOK_API", "1");
	setenv_format("RINGFENCE_EVENT", "run");
	setenv_format("RINGFENCE_VOLUME", "%s", r->volume);
	setenv_format("RINGFENCE_ROLE", "%s", rf_role_name(RF_ROLE_ACTIVE));
	setenv_format("RINGFENCE_EPOCH", "%" PRIu64, (uint64_t)e->epoch);
	setenv_format("RINGFENCE_PREV_EPOCH", "%" PRIu64, (uint64_t)e->prev_epoch);
	setenv_format("RINGFENCE_NODE_ID", "%u", r->node);
	setenv_format("RINGFENCE_NODE", "%s",
		      gethostname(host, sizeof(host) - 1) ? "" : rf_utf8_make_printable(host));
	setenv_format("RINGFENCE_CLUSTER", "%s", r->cluster);
	setenv_format("RINGFENCE_LEADER", "%u", r->node);
	setenv_format("RINGFENCE_PREV_LEADER", "%u", e->prev_node);
	setenv_format("RINGFENCE_INCARNATION", "%016" PRIx64, (uint64_t)e->incarnation);
	setenv_format("RINGFENCE_REASON", "%s", rf_cause_name(r->cause));
	setenv_format("RINGFENCE_DESC", "run epoch %" PRIu64 " of %s: %s", (uint64_t)e->epoch,
		      r->volume, rf_cause_name(r->cause));
	setenv_format("RINGFENCE_SEQUENCE", "%" PRIu64, (uint64_t)e->sequence);
	setenv_format("RINGFENCE_TIMESTAMP", "%" PRIu64, (uint64_t)e->unix_ns / 1000000000);
	/*
	 * Hooks also receive RINGFENCE_ROLE and RINGFENCE_TIMESTAMP, but with different values
	 * than `ringfence run` sets. A script that runs both as a hook and under `ringfence
	 * run` should read RINGFENCE_LEADS and RINGFENCE_UNIX_TIME, which mean the same in
	 * both.
	 */
	setenv_format("RINGFENCE_LEADS", "1");
	setenv_format("RINGFENCE_UNIX_TIME", "%" PRIu64, (uint64_t)e->unix_ns / 1000000000);
	setenv_format("RINGFENCE_DEADLINE_MS", "%u", grace_ms);
	setenv_format("RINGFENCE_SOCKET", "%s", tool.socket);
}

/*
 * Forwards signals to the supervisor process and prints its messages until the supervisor
 * exits.
 */
static void relay_to_supervisor(const struct run_context *r, int supervisor)
{
	struct pollfd f[2] = {{.fd = supervisor, .events = POLLIN},
			      {.fd = r->signals, .events = POLLIN}};
	struct supervisor_message message;
	int sig;

	for (;;) {
		poll(f, 2, -1);
		while ((sig = read_next_signal(r->signals)))
			if (sig != SIGCHLD)
				send(supervisor, &sig, sizeof(sig),
				     MSG_DONTWAIT | MSG_NOSIGNAL);
		if (!f[0].revents)
			continue;
		if (recv(supervisor, &message, sizeof(message), 0) != sizeof(message))
			return;
		(message.is_verbose ? note_verbose : note)("%s", message.text);
	}
}

/*
 * Starts the supervisor process that runs the user's command, waits for it and returns the exit
 * code. Both processes keep the connection to the daemon open, because the daemon takes a
 * closed connection to mean that the command has stopped. Killing the supervisor alone
 * therefore does not close the connection.
 */
static int run_supervisor(struct run_context *r, char **argv)
{
	int link[2], rc = job_become_subreaper(), status = 0;
	pid_t pid = -1;

	if (!rc && !socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, link))
		pid = fork();
	if (pid < 0)
		return fail(RF_EXIT_AGAIN, "%s: Failed to start the command: %s.", argv[0],
			    rf_error_text(rc ? -rc : errno));
	if (!pid) {
		close(link[0]);
		_exit(supervisor_run(r->lease, argv, grace_ms, link[1]));
	}
	close(link[1]);
	relay_to_supervisor(r, link[0]);
	waitpid(pid, &status, 0);
	close(link[0]);
	if (WIFEXITED(status))
		return WEXITSTATUS(status);
	job_kill_orphans(pid);
	return fail(128 + WTERMSIG(status),
		    "%s: The `ringfence run` process that monitors the lease was killed by "
		    "signal %d, so the program that it had started was killed as well.",
		    r->volume, WTERMSIG(status));
}

static int run_while_leading(struct run_context *r, char **argv)
{
	int rc = await_leadership(r);

	if (!rc)
		rc = query_area_identity(r);
	if (rc)
		return rc;
	if (!rfl_check_now(r->lease))
		return fail(RF_EXIT_LEASE_LOST, "%s. The command was not started.",
			    ringfence_error(r->lease));
	set_command_environment(r);
	return run_supervisor(r, argv);
}

static int run_leader_command(int argc, char **argv)
{
	struct run_context r = {.volume = argv[0]};
	int rc;

	if (argc < 2)
		return fail(RF_EXIT_USAGE, "No command was specified. Usage: ringfence run "
					   "VOLUME -- COMMAND [ARGUMENT...]");
	r.signals = open_signalfd();
	if (r.signals < 0)
		return fail(RF_EXIT_AGAIN, "Failed to create a signalfd: %m.");
	rc = open_lease(&r);
	if (!rc)
		rc = run_while_leading(&r, argv + 1);
	ringfence_close(r.lease);
	close(r.signals);
	return rc;
}

const struct command_handler cmd_run = {.opts = opts, .run = run_leader_command};
