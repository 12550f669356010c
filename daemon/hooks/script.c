/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The process of one hook event. It sets up the environment and runs the event's scripts in
 * sorted order.
 */
#include <errno.h>
#include <grp.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "daemon/lib/config/config.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/lib/sys/process.h"
#include "protocol.h"
#include "ringfence/error.h"

#define EXIT_CANNOT_RUN 126

static void set_env_text(const char *name, const char *value)
{
	char full[48];

	snprintf(full, sizeof(full), "RINGFENCE_%s", name);
	setenv(full, value, 1);
}

/*
 * Sets an environment variable to text with invalid UTF-8 replaced, because scripts pass such
 * text on to other programs. Paths must not be set with this function.
 */
static void set_env_utf8(const char *name, const char *bytes)
{
	char text[sizeof(((struct rf_hooks_call *)0)->desc)];

	snprintf(text, sizeof(text), "%s", bytes);
	set_env_text(name, rf_utf8_sanitize(text));
}

static void set_env_number(const char *name, uint64_t value)
{
	char text[24];

	snprintf(text, sizeof(text), "%" PRIu64, value);
	set_env_text(name, text);
}

/*
 * Sets an environment variable to the /proc path of a memfd. A memfd needs no cleanup and is
 * not visible in any directory.
 */
/*
 * A state that could not be decoded must not look empty. Its variable names a path below a
 * file, so every open fails with ENOTDIR. With an unset variable, cat would read stdin instead.
 */
static void set_env_state_path(const char *name, int fd, bool is_unreadable)
{
	char text[64];

	snprintf(text, sizeof(text), "/proc/self/fd/%d%s", fd,
		 is_unreadable ? "/unreadable" : "");
	set_env_text(name, text);
}

static void set_env_time(const char *name, uint64_t unix_ns)
{
	time_t s = (time_t)(unix_ns / 1000000000u);
	char text[40];
	struct tm tm;

	gmtime_r(&s, &tm);
	strftime(text, sizeof(text), "%Y-%m-%dT%H:%M:%SZ", &tm);
	set_env_text(name, text);
}

/* The hook runner inherits the daemon's configuration when it is forked. */
static const struct rf_config *pool_config;

void rf_hooks_set_pools(const struct rf_config *config)
{
	pool_config = config;
}

static void set_pool_environment(const struct rf_config *c, const char *name)
{
	const struct rf_config_volume *v = c->volume + rf_config_find_volume(c, name);
	char list[RF_DEVICES_MAX * RF_CONFIG_PATH_BYTES], *end = list;

	if (v == c->volume + c->volumes || !v->is_pool)
		return;
	*end = 0;
	for (uint32_t i = 0; i < v->devices; i++)
		end = stpcpy(stpcpy(end, i ? "\n" : ""), rf_config_device(c, v, i));
	set_env_text("POOL", name);
	set_env_text("DEVICES", list);
}

static void set_service_environment(const struct rf_hooks_call *c)
{
	set_env_text("SERVICE", c->service);
	set_env_text("SERVICE_STATE", c->state);
	set_env_text("SERVICE_PREV_STATE", c->prev_state);
	set_env_utf8("USER", c->user);
	set_env_number("OUTAGE_MS", c->outage_ms);
}

static void build_hook_environment(const struct rf_hooks_setup *setup,
				   const struct rf_hooks_call *c, bool is_state_unreadable)
{
	clearenv();
	setenv("PATH", RF_PROGRAM_PATH, 1);
	setenv("LC_ALL", "C.UTF-8", 1);
	set_env_number("HOOK_API", 1);
	if (!c)
		return;
	set_env_text("EVENT", c->event);
	set_env_text("CLUSTER", c->cluster);
	set_env_text("VOLUME", c->volume_name);
	set_env_text("DEVICE", c->device);
	if (pool_config)
		set_pool_environment(pool_config, c->volume_name);
	if (*c->service)
		set_service_environment(c);
	set_env_utf8("NODE", c->host);
	set_env_number("NODE_ID", c->node);
	set_env_text("ROLE", c->role);
	set_env_text("PREV_ROLE", c->prev_role);
	set_env_number("EPOCH", c->epoch);
	set_env_number("PREV_EPOCH", c->prev_epoch);
	set_env_number("LEADER", c->leader);
	set_env_number("PREV_LEADER", c->prev_leader);
	set_env_text("REASON", c->reason);
	set_env_utf8("DESC", c->desc);
	set_env_number("DEADLINE_MS", rf_hooks_get_timeout_ms(&setup->config, c));
	set_env_number("LEASE_FD", RF_HOOKS_LEASE_FD);
	set_env_state_path("STATE_FILE", RF_HOOKS_STATE_FD, is_state_unreadable);
	set_env_state_path("WORK_FILE", RF_HOOKS_WORK_FD, is_state_unreadable);
	set_env_number("SEQUENCE", c->sequence);
	set_env_time("TIMESTAMP", c->unix_ns);
	/*
	 * These two variables are for scripts that run both as a hook and under `ringfence
	 * run`. Unlike RINGFENCE_ROLE and RINGFENCE_TIMESTAMP, they have the same format in
	 * both cases.
	 */
	set_env_number("LEADS", !strcmp(c->role, "leader"));
	set_env_number("UNIX_TIME", c->unix_ns / 1000000000u);
}

static void switch_to_hook_user(const struct rf_hooks_setup *s)
{
	if (!s->change_user)
		return;
	if (setgroups((size_t)s->groups, s->group) < 0 || setgid(s->gid) < 0 ||
	    setuid(s->uid) < 0) {
		fprintf(stderr,
			"Failed to switch to user %s: %s. Check [hooks] user in the "
			"configuration.\n",
			s->config.user, rf_error_text(errno));
		_exit(EXIT_CANNOT_RUN);
	}
}

/*
 * Runs a command and returns its exit code, 128 + the signal number if it was killed, or
 * EXIT_CANNOT_RUN.
 */
static int spawn_and_wait(char *const argv[])
{
	pid_t pid;
	int status, error = -rf_spawn(argv, RF_INHERIT, &pid);

	if (error) {
		fprintf(stderr,
			"%s: Failed to execute the script: %s. Check its #! line and its "
			"permissions.\n",
			argv[0], rf_error_text(error));
		return EXIT_CANNOT_RUN;
	}
	while (waitpid(pid, &status, 0) < 0)
		if (errno != EINTR)
			return EXIT_CANNOT_RUN;
	return rf_exit_code(status);
}

static int run_health_command(const char *text)
{
	if (rf_pass_script(text))
		return spawn_and_wait(RF_SCRIPT_ARGV);
	fprintf(stderr, "Failed to pass the command to the shell: %s.\n", rf_error_text(errno));
	return EXIT_CANNOT_RUN;
}

static int run_script(const char *path, const struct rf_hooks_call *c)
{
	char why[RF_PROGRAM_TEXT_BYTES], epoch[24];
	char *argv[] = {
		(char *)path, (char *)c->event, (char *)c->volume_name, (char *)c->role, epoch,
		NULL};
	struct rf_program script;
	int status;

	/* An earlier script may have deleted this script, or created the path that it needs. */
	if ((access(path, F_OK) && errno == ENOENT) || !rf_hooks_script_handles(path, c->event))
		return 0;
	if (!rf_hooks_is_script_trusted(path, why)) {
		fprintf(stderr, RF_HOOKS_REFUSED "%s\n", why);
		return EXIT_CANNOT_RUN;
	}
	snprintf(epoch, sizeof(epoch), "%" PRIu64, c->epoch);
	status = spawn_and_wait(argv);
	if (status && !rf_hooks_examine_script(&script, path, why))
		fprintf(stderr, "%s\n", why);
	if (status)
		fprintf(stderr, "%s exited with status %d\n", path, status);
	return status;
}

/*
 * Returns true if the remaining scripts of a hook event must be skipped. That happens only
 * after a script of the `reconcile` event has failed, because the node then gives up the
 * leadership.
 */
static bool should_stop_scripts(const struct rf_hooks_call *c, int status)
{
	return status && !strcmp(c->event, "reconcile");
}

static int run_scripts(const struct rf_script_list *list, const struct rf_hooks_call *c)
{
	int first_failure = 0;

	if (*list->error) {
		fprintf(stderr, RF_HOOKS_REFUSED "%s\n", list->error);
		first_failure = EXIT_CANNOT_RUN;
	}
	rf_each_script (list, path) {
		const int status =
			should_stop_scripts(c, first_failure) ? 0 : run_script(path, c);

		if (!first_failure)
			first_failure = status;
	}
	return first_failure;
}

static void kill_own_group(int sig)
{
	(void)sig;
	kill(0, SIGKILL);
}

void rf_hooks_event_main(const struct rf_hooks_setup *setup, const struct rf_hooks_call *c,
			 bool is_state_unreadable)
{
	struct rf_script_list list = {0};

	/* If the parent process is killed, kill the scripts too. */
	signal(SIGHUP, kill_own_group);
	prctl(PR_SET_PDEATHSIG, SIGHUP);
	if (chdir("/") < 0)
		_exit(EXIT_CANNOT_RUN);
	build_hook_environment(setup, c, is_state_unreadable);
	/* The hook user may be unable to read the header of a script for other events. */
	if (c && !c->is_health_check)
		rf_hooks_list_call_scripts(&list, setup, c);
	switch_to_hook_user(setup);
	/* Changing the user ID clears the parent-death signal. */
	prctl(PR_SET_PDEATHSIG, SIGHUP);
	if (!c)
		_exit(run_health_command(setup->config.health_command));
	if (c->is_health_check)
		_exit(run_health_command(setup->config.leader_command));
	_exit(run_scripts(&list, c));
}
