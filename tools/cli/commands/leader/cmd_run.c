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
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "tools/common/control_client.h"
#include "daemon/lib/format/names.h"
#include "daemon/lib/format/utf8.h"
#include "tools/cli/lib/run/launcher.h"
#include "tools/libringfence/internal.h"
#include "tools/common/tool.h"

static uint32_t wait_ms, grace_ms = LAUNCHER_KILL_AFTER_MS;
static bool wait_limited;

static const struct opt opts[] = {
	{"timeout", "TIME",
	 "Exit with status 124 if this host is not the leader within TIME; default no limit",
	 OPT_SEC, &wait_ms, &wait_limited},
	{"kill-after", "TIME", "Send SIGKILL to the command TIME after SIGTERM; default 10s",
	 OPT_SEC, &grace_ms, NULL},
	{0},
};

struct run_context {
	const char *volume;
	struct ringfence *lease;
	int signals; /* Holds the signalfd for SIGCHLD and the forwarded signals. */
	char cluster[RF_NAME_BYTES];
	uint32_t node, cause;
};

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
			return note_result(
				RF_EXIT_TIMED_OUT,
				"%s: Timed out after %u ms while waiting for this host to "
				"become the leader. The command was not started.",
				r->volume, wait_ms);
		poll(f, 2, wait_limited ? (int)left : -1);
		while ((sig = launcher_read_signal(r->signals)))
			if (is_termination_signal(sig))
				return 128 + sig;
	}
	return rc ? fail_with_library_error(r->lease) : 0;
}

static int query_area_identity(struct run_context *r)
{
	struct rf_ctl_lease lease;
	struct rf_ctl_member member;
	int rc = control_get_membership(r->volume, &lease, &member);

	if (rc)
		return rc;
	memcpy(r->cluster, member.cluster, sizeof(r->cluster));
	r->node = member.node;
	r->cause = lease.cause;
	return 0;
}

static void set_command_environment(const struct run_context *r)
{
	const struct rf_ctl_event *e = &r->lease->begin_event;
	char host[RF_HOST_BYTES] = "";

	launcher_setenv("RINGFENCE_HOOK_API", "1");
	launcher_setenv("RINGFENCE_EVENT", "run");
	launcher_setenv("RINGFENCE_VOLUME", "%s", r->volume);
	launcher_setenv("RINGFENCE_ROLE", "%s", rf_role_name(RF_ROLE_ACTIVE));
	launcher_setenv("RINGFENCE_EPOCH", "%" PRIu64, (uint64_t)e->epoch);
	launcher_setenv("RINGFENCE_PREV_EPOCH", "%" PRIu64, (uint64_t)e->prev_epoch);
	launcher_setenv("RINGFENCE_NODE_ID", "%u", r->node);
	launcher_setenv("RINGFENCE_NODE", "%s",
			gethostname(host, sizeof(host) - 1) ? ""
							    : rf_utf8_make_printable(host));
	launcher_setenv("RINGFENCE_CLUSTER", "%s", r->cluster);
	launcher_setenv("RINGFENCE_LEADER", "%u", r->node);
	launcher_setenv("RINGFENCE_PREV_LEADER", "%u", e->prev_node);
	launcher_setenv("RINGFENCE_INCARNATION", "%016" PRIx64, (uint64_t)e->incarnation);
	launcher_setenv("RINGFENCE_REASON", "%s", rf_cause_name(r->cause));
	launcher_setenv("RINGFENCE_DESC", "run epoch %" PRIu64 " of %s: %s", (uint64_t)e->epoch,
			r->volume, rf_cause_name(r->cause));
	launcher_setenv("RINGFENCE_SEQUENCE", "%" PRIu64, (uint64_t)e->sequence);
	launcher_setenv("RINGFENCE_TIMESTAMP", "%" PRIu64, (uint64_t)e->unix_ns / 1000000000);
	/*
	 * Hooks also receive RINGFENCE_ROLE and RINGFENCE_TIMESTAMP, but with different values
	 * than `ringfence run` sets. A script that runs both as a hook and under `ringfence
	 * run` should read RINGFENCE_LEADS and RINGFENCE_UNIX_TIME, which mean the same in
	 * both.
	 */
	launcher_setenv("RINGFENCE_LEADS", "1");
	launcher_setenv("RINGFENCE_UNIX_TIME", "%" PRIu64, (uint64_t)e->unix_ns / 1000000000);
	launcher_setenv("RINGFENCE_DEADLINE_MS", "%u", grace_ms);
	launcher_setenv("RINGFENCE_SOCKET", "%s", tool.socket);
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
	return launcher_run(
		&(struct launch){.lease = r->lease, .argv = argv, .kill_after_ms = grace_ms},
		r->signals);
}

static int run_leader_command(int argc, char **argv)
{
	struct run_context r = {.volume = argv[0]};
	int rc;

	if (argc < 2)
		return fail(RF_EXIT_USAGE, "No command was specified. Usage: ringfence run "
					   "VOLUME -- COMMAND [ARGUMENT...]");
	r.signals = launcher_open_signals();
	if (r.signals < 0)
		return fail(RF_EXIT_AGAIN, "Failed to create a signalfd: %m.");
	rc = open_lease(&r);
	if (!rc)
		rc = run_while_leading(&r, argv + 1);
	ringfence_close(r.lease);
	close(r.signals);
	return rc;
}

const struct command_handler cmd_run = {
	.opts = opts, .run = run_leader_command, .operands_before_program = 1};
