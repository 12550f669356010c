/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence lock`, which runs a command while this host holds a lock of a pool. The
 * command is supervised in the same manner as that of `ringfence run`.
 */
#include <errno.h>
#include <limits.h>
#include <paths.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "tools/cli/lib/run/launcher.h"
#include "tools/common/tool.h"
#include "tools/libringfence/pool.h"

#define UNLOCK_TIMEOUT_MS 10000
/* A daemon that is being started creates its control socket within this time. */
#define DAEMON_START_MS 3000
#define DAEMON_POLL_MS 100
#define SUPERVISOR_GROUP "/ringfence-supervisors"

static uint32_t timeout_ms, isolation_ms, kill_after_ms = LAUNCHER_KILL_AFTER_MS,
					  conflict_code = RF_EXIT_NO;
static bool is_shared, waits, never_waits, has_timeout, has_isolation, adopts, closes,
	never_forks, skips_flush;
static const char *shell_command;

static const struct opt opts[] = {
	{"shared", NULL, "Acquire a shared lock instead of an exclusive lock", OPT_FLAG,
	 &is_shared, NULL},
	{OPT_ALSO("s")},
	{"exclusive", NULL, "Acquire an exclusive lock, which is the default", OPT_UNSET,
	 &is_shared, NULL},
	{OPT_ALSO("x")},
	{OPT_ALSO("e")},
	{"wait", NULL, "Wait until the lock is free; this is the default", OPT_FLAG, &waits,
	 NULL},
	{"nonblocking", NULL, "Fail without a message if the lock is held", OPT_FLAG,
	 &never_waits, NULL},
	{OPT_ALSO("nb")},
	{OPT_ALSO("n")},
	{"timeout", "TIME", "Wait at most TIME for the lock, then fail as with -n", OPT_SEC,
	 &timeout_ms, &has_timeout},
	{OPT_ALSO("w")},
	{"conflict-exit-code", "N", "Exit with status N if the lock is held; default 1",
	 OPT_U32, &conflict_code, NULL},
	{OPT_ALSO("E")},
	{"command", "COMMAND", "Run COMMAND, which is one argument, with $SHELL -c", OPT_TEXT,
	 &shell_command, NULL},
	{OPT_ALSO("c")},
	{"close", NULL, "Release the lock when the command exits, even if its children remain",
	 OPT_FLAG, &closes, NULL},
	{OPT_ALSO("o")},
	{"no-fork", NULL, "Do nothing; accepted for compatibility with flock", OPT_FLAG,
	 &never_forks, NULL},
	{OPT_ALSO("F")},
	{"adopt", NULL, "Take over an orphaned lock that a program on this host left behind",
	 OPT_FLAG, &adopts, NULL},
	{"no-flush", NULL, "Do not flush the page cache of the pool's devices", OPT_FLAG,
	 &skips_flush, NULL},
	{"isolation-timeout", "TIME",
	 "Stop the command if this host is cut off for TIME, or never if TIME is 0", OPT_SEC,
	 &isolation_ms, &has_isolation},
	{"kill-after", "TIME", "Send SIGKILL to the command TIME after SIGTERM; default 10s",
	 OPT_SEC, &kill_after_ms, NULL},
	{0},
};

struct held_lock {
	struct ringfence_pool *session;
	const char *name;
	struct ringfence_failure failure;
};

static int get_lock_exit_code(int error)
{
	switch (-error) {
	case EAGAIN:
		return (int)conflict_code;
	case ETIMEDOUT:
		return has_timeout ? (int)conflict_code : RF_EXIT_UNREACHABLE;
	case ECONNREFUSED:
	case EPROTO:
		return RF_EXIT_UNREACHABLE;
	case ENODEV:
	case ENOENT:
		return RF_EXIT_NO_SUCH;
	case EINVAL:
	case EUCLEAN:
		return RF_EXIT_BAD_VALUE;
	case EACCES:
		return RF_EXIT_PERMISSION;
	case EBADMSG:
		return RF_EXIT_BAD_DATA;
	case EIO:
	case EREMOTEIO:
		return RF_EXIT_IO;
	case ESTALE:
		return RF_EXIT_LEASE_LOST;
	default:
		return RF_EXIT_AGAIN;
	}
}

static int get_remaining_ms(uint64_t until_ns)
{
	long long ms = rfl_ms_until(until_ns);

	return ms < INT_MAX ? (int)ms : INT_MAX;
}

/* Opens a session. A command that waits also waits for a daemon that is starting. */
static int open_session(struct held_lock *h, const char *pool, uint64_t until_ns)
{
	uint64_t socket_due_ns = 0;
	int rc;

	for (;; tool_sleep_ms(DAEMON_POLL_MS)) {
		rc = ringfence_pool_open(&h->session, pool, tool.socket,
					 waits ? get_remaining_ms(until_ns) : 0, &h->failure);
		if (!socket_due_ns || rc != -ECONNREFUSED)
			socket_due_ns = rfl_deadline_after(DAEMON_START_MS);
		if ((rc != -EBUSY && rc != -ETIMEDOUT && rc != -ECONNREFUSED) || !waits ||
		    !get_remaining_ms(until_ns) || !get_remaining_ms(socket_due_ns))
			return rc;
	}
}

/* Opens a session and acquires the lock. Returns 0 or -errno. */
static int acquire_lock(struct held_lock *h, const char *pool)
{
	const uint64_t until_ns = has_timeout ? rfl_deadline_after(timeout_ms) : UINT64_MAX;
	const unsigned flags = (waits ? RINGFENCE_LOCK_WAIT : 0) |
			       (adopts ? RINGFENCE_LOCK_ORPHAN : 0) |
			       (skips_flush ? 0 : RINGFENCE_LOCK_BUFFERED);
	int rc;

	do {
		ringfence_pool_close(h->session);
		rc = open_session(h, pool, until_ns);
		if (rc)
			continue;
		rc = ringfence_lock(h->session, h->name,
				    is_shared ? RINGFENCE_SHARED : RINGFENCE_EXCLUSIVE, flags,
				    get_remaining_ms(until_ns), &h->failure);
	} while (rc == -ESTALE && waits && get_remaining_ms(until_ns));
	return rc == -ESTALE && has_timeout ? -ETIMEDOUT : rc;
}

static const char *describe_lost_writes(const struct held_lock *h)
{
	static char text[sizeof(h->failure.text) + 64];

	snprintf(text, sizeof(text), "%s Buffered writes may be lost.", h->failure.text);
	return text;
}

/* The exit status covers the writes of the command, although the lock stays held. */
static const char *write_back_command(void *lock)
{
	struct held_lock *h = lock;

	return !skips_flush && h->session->at_open->devices &&
			       rfl_pool_write_back(h->session, &h->failure)
		       ? describe_lost_writes(h)
		       : NULL;
}

/*
 * Closing the session also releases the lock, but neither waits nor reports a failed writeback.
 * Only the daemon can confirm buffered writes, so the command then waits for it.
 */
static const char *release_lock(void *lock, bool was_killed)
{
	struct held_lock *h = lock;
	const bool needs_result = !skips_flush && h->session->at_open->devices;
	int rc;

	/* Without a job and the page cache, only this flag makes the daemon await the writes.
	 */
	h->session->awaits_writes = was_killed || (closes && skips_flush);
	do
		rc = ringfence_unlock(h->session, h->name, UNLOCK_TIMEOUT_MS, &h->failure);
	while (needs_result && (rc == -ETIMEDOUT || rc == -ECONNREFUSED || rc == -EBUSY) &&
	       ringfence_pool_check(h->session, &h->failure));
	if (rc == -EREMOTEIO || rc == -RF_CTL_IS_LEFT)
		return h->failure.text;
	/* The mount of a concurrent job must not make this one fail. */
	if (rc == -RF_CTL_MAY_BE_LEFT) {
		note("%s", h->failure.text);
		return write_back_command(h);
	}
	return rc && needs_result ? describe_lost_writes(h) : NULL;
}

static void name_supervisor(void *lock)
{
	rfl_pool_rename_job(((struct held_lock *)lock)->session);
}

/*
 * Has the daemon create the control group that keeps the lock (rule LOCK_JOB). Both processes
 * of this tool keep its descriptor, whose file lock shows that the group is supervised.
 */
static int create_job(struct held_lock *h, struct rf_tree *tree)
{
	const int own = rf_cgroup_open(0);
	const int fd = rfl_pool_start_job(h->session, own < 0 ? -1 : own, &h->failure);

	if (own >= 0)
		close(own);
	if (fd < 0)
		return fail(get_lock_exit_code(fd), "%s: The command was not started. %s",
			    h->session->lease->volume, h->failure.text);
	rf_tree_from_fd(tree, fd, rf_ctl_job_name(h->session->lease->session).text);
	return flock(fd, LOCK_SH) ? fail(RF_EXIT_AGAIN, "Failed to lock the control group: %m.")
				  : 0;
}

/*
 * Only the supervisor can find a descendant that has left the job's control group, as `su -`
 * does. It therefore runs beside the group of the caller, whose kill it must survive. Returns
 * the directory of its group, or NULL if the caller's group has no writable parent.
 */
static const char *create_supervisor_group(void)
{
	static char path[PATH_MAX + sizeof(SUPERVISOR_GROUP)];
	const int own = rf_cgroup_open(0);
	struct stat group, parent;
	char link[32], *end;
	bool is_known;

	if (own < 0)
		return NULL;
	snprintf(link, sizeof(link), "/proc/self/fd/%d", own);
	is_known = !fstat(own, &group) && readlink(link, path, PATH_MAX - 1) > 0;
	close(own);
	/* A nested command has the caller of the outermost one. */
	if ((end = strstr(path, "/ringfence-lock.")))
		*end = 0;
	end = strrchr(path, '/');
	if (!is_known || !end)
		return NULL;
	*end = 0;
	if (stat(path, &parent) || parent.st_dev != group.st_dev)
		return NULL;
	strcpy(end, SUPERVISOR_GROUP);
	return !mkdir(path, 0755) || errno == EEXIST ? path : NULL;
}

static int run_with_lock(struct held_lock *h, char **argv)
{
	struct ringfence *lease = h->session->lease;
	struct rf_tree tree = {0};
	struct launch launch = {.lease = lease,
				.argv = argv,
				.kill_after_ms = kill_after_ms,
				.leftovers = closes ? LEFTOVERS_RUN_WITHOUT_LEASE
						    : LEFTOVERS_KEEP_LEASE,
				.exec_failure_code = EX_UNAVAILABLE,
				.finish = release_lock,
				.on_detach = name_supervisor,
				.finish_command = write_back_command,
				.arg = h,
				.tree = &tree};
	int signals, rc = closes ? 0 : create_job(h, &tree);

	if (rc)
		return rc;
	launch.supervisor_cgroup = closes ? NULL : create_supervisor_group();
	ringfence_pool_set_isolation_timeout(
		h->session, has_isolation && !isolation_ms ? -1 : (int)isolation_ms);
	if (!(lease->never_expires ? ringfence_check(lease) : rfl_check_now(lease)))
		return fail(RF_EXIT_LEASE_LOST, "%s. The command was not started.",
			    ringfence_error(lease));
	signals = launcher_open_signals();
	if (signals < 0)
		return fail(RF_EXIT_AGAIN, "%s: Failed to start the command: %m.", argv[0]);
	launcher_setenv("RINGFENCE_POOL", "%s", lease->volume);
	launcher_setenv("RINGFENCE_LOCK", "%s", h->name);
	launcher_setenv("RINGFENCE_NODE_ID", "%u", lease->begin_event.node);
	launcher_setenv("RINGFENCE_SOCKET", "%s", tool.socket);
	return launcher_run(&launch, signals);
}

static int run_lock_command(int argc, char **argv)
{
	char *shell = getenv("SHELL");
	char *shell_argv[] = {shell && *shell ? shell : (char *)_PATH_BSHELL, (char *)"-c",
			      (char *)shell_command, NULL};
	struct held_lock h = {.name = argv[1]};
	int rc;

	if ((argc > 2) == (shell_command != NULL))
		return fail(RF_EXIT_USAGE,
			    "Specify either a command or -c with one argument. "
			    "Usage: ringfence lock [OPTION...] POOL NAME COMMAND");
	if (closes && never_forks)
		return fail(RF_EXIT_USAGE, "--close and --no-fork cannot be used together.");
	if (conflict_code > 255)
		return fail(RF_EXIT_USAGE,
			    "Invalid --conflict-exit-code. Use a number from 0 to 255.");
	if (!tool.has_flock_syntax && !waits && !never_waits && !has_timeout)
		return fail(
			RF_EXIT_USAGE,
			"A line with \"--\" or with an option after POOL must state whether "
			"it waits for the lock. Add -n to fail at once, or --wait to wait.");
	/* Apply the defaults of flock(1), in which -n overrides a timeout and -w 0 means -n. */
	never_waits |= has_timeout && !timeout_ms;
	has_timeout &= !never_waits;
	waits = !never_waits;
	rc = acquire_lock(&h, argv[0]);
	/* flock(1) prints nothing for a conflict, and cron mails all output. */
	if (rc == -EAGAIN && !tool.verbose)
		rc = get_lock_exit_code(rc);
	else if (rc)
		rc = fail(get_lock_exit_code(rc), "%s", h.failure.text);
	else
		rc = run_with_lock(&h, shell_command ? shell_argv : argv + 2);
	ringfence_pool_close(h.session);
	return rc;
}

const struct command_handler cmd_lock = {
	.opts = opts, .run = run_lock_command, .operands_before_program = 2};
