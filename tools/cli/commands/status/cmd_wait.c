/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * `ringfence wait` waits until this host leads a volume, any host leads it, or this host stops
 * leading it.
 */
#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "tools/common/control_client.h"
#include "tools/common/tool.h"

/* The status is also polled at this interval, because an event can be lost. */
#define POLL_MS 500
#define CONNECT_MS 100

static bool want_leader, want_any, want_not_leader, has_timeout;
static uint32_t timeout_ms;

static const struct opt opts[] = {
	{"leader", NULL, "Wait until this host leads the volume", OPT_FLAG, &want_leader, NULL},
	{"any", NULL, "Wait until any host leads the volume", OPT_FLAG, &want_any, NULL},
	{"not-leader", NULL, "Wait until this host does not lead the volume", OPT_FLAG,
	 &want_not_leader, NULL},
	{"timeout", "TIME", "Exit with status 124 after this time; default never", OPT_SEC,
	 &timeout_ms, &has_timeout},
	{0},
};

static bool is_condition_met(const struct rf_ctl_lease *v)
{
	bool leads = v->role == RF_ROLE_ACTIVE && v->lease_left_ms > 0;

	if (want_leader)
		return leads;
	if (want_any)
		return v->has_leader;
	return v->role < RF_ROLE_OPENING || v->role == RF_ROLE_STOPPED;
}

static int next_poll_timeout_ms(long long until)
{
	long long left = until - rf_boot_ms();

	if (!has_timeout || left > POLL_MS)
		return POLL_MS;
	return left > 0 ? (int)left : 0;
}

/*
 * Return true if `ringfence wait` should keep waiting while the daemon is not running. With
 * --not-leader, the command fails at once instead. A crashed daemon may have left its gate
 * device open, so this host may still be able to write.
 */
static bool should_wait_for_daemon(long long until)
{
	return !want_not_leader && (!has_timeout || rf_boot_ms() < until);
}

/* Return the exit code for a closed connection. It is no error if the command reconnects. */
static int report_closed_connection(long long until)
{
	return should_wait_for_daemon(until) ? RF_EXIT_UNREACHABLE
					     : control_fail_unreachable(-EPIPE);
}

/*
 * Get the volume's status and return an exit code. If the daemon does not answer, the event
 * connection `fd` shows whether the daemon hangs or has closed its socket.
 */
static int query_watched_volume(int fd, const char *volume, long long until,
				struct rf_ctl_lease *v)
{
	int rc = control_get_lease(volume, v, true);

	if (rc != RF_EXIT_UNREACHABLE)
		return rc ? control_get_lease(volume, v, false) : 0;
	if (poll(&(struct pollfd){.fd = fd}, 1, CONNECT_MS) > 0)
		return report_closed_connection(until);
	return control_fail_unreachable(0);
}

static const char *describe_awaited_state(bool is_pool)
{
	if (is_pool)
		return want_not_leader ? "this host to leave the pool"
				       : "this host to become active in the pool";
	if (want_any)
		return "a leader";
	return want_leader ? "this host to become the leader" : "this host to stop leading";
}

/*
 * Query the volume's status until the condition is met or the timeout expires. Events on `fd`
 * only trigger the next query. Returns an exit code.
 */
static int poll_until_condition(int fd, const char *volume, long long until)
{
	struct rf_ctl_lease v;
	union rf_ctl_packet p;
	struct status_volume status = {0}; /* Only the messages depend on it. */
	bool reported = false;
	int rc;

	for (;; reported = true) {
		rc = query_watched_volume(fd, volume, until, &v);
		if (rc || is_condition_met(&v))
			return rc;
		if (!reported)
			control_get_volume_quiet(volume, &status);
		if (want_leader && !reported && status.is_pool)
			note("%s: Waiting for %s. %s", volume, describe_awaited_state(true),
			     status.waiting);
		else if (want_leader && !reported)
			control_note_waiting(volume);
		if (has_timeout && rf_boot_ms() >= until)
			return note_result(RF_EXIT_TIMED_OUT,
					   "%s: Timed out after %u ms waiting for %s.", volume,
					   timeout_ms, describe_awaited_state(status.is_pool));
		rc = rf_ctl_receive(fd, &p, next_poll_timeout_ms(until));
		while (rc > 0)
			rc = rf_ctl_receive(fd, &p, 0);
		if (rc == -EPIPE)
			return report_closed_connection(until);
		if (rc < 0)
			return control_fail_unreachable(rc);
	}
}

static bool is_daemon_down(void)
{
	int fd = rf_ctl_connect(tool.socket);

	if (fd >= 0)
		close(fd);
	return fd == -ENOENT || fd == -ECONNREFUSED;
}

static void await_daemon(long long until)
{
	for (bool reported = false; should_wait_for_daemon(until) && is_daemon_down();
	     reported = true) {
		if (!reported)
			note("%s: Waiting for ringfenced to start.", tool.socket);
		tool_sleep_ms(CONNECT_MS);
	}
}

/*
 * Connect to the daemon, wait for the requested leadership state, and return an exit code.
 * *daemon_exited is set if the connection was lost. That can also happen without an exit,
 * because a starting daemon closes its connections when its missing quorum disks appear.
 */
static int wait_on_connection(const char *volume, long long until, bool *daemon_exited)
{
	struct pollfd watch = {.fd = control_open(RF_CTL_WATCH, volume)};
	int rc;

	if (watch.fd < 0) {
		*daemon_exited = is_daemon_down();
		return -watch.fd;
	}
	rc = poll_until_condition(watch.fd, volume, until);
	/* poll() reports POLLHUP even if no events are requested. */
	*daemon_exited = poll(&watch, 1, 0) > 0 || is_daemon_down();
	close(watch.fd);
	return rc;
}

static int run_wait(int argc, char **argv)
{
	long long until = rf_boot_ms() + timeout_ms;
	bool daemon_exited;
	int rc;

	(void)argc;
	if (want_leader + want_any + want_not_leader != 1)
		return fail(RF_EXIT_USAGE,
			    "Specify exactly one of --leader, --any and --not-leader.");
	do {
		await_daemon(until);
		rc = wait_on_connection(argv[0], until, &daemon_exited);
	} while (rc == RF_EXIT_UNREACHABLE && daemon_exited && should_wait_for_daemon(until));
	return rc;
}

const struct command_handler cmd_wait = {.opts = opts, .run = run_wait};
