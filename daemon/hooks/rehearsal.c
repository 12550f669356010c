/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Rehearses the hooks. See observers.h. */
#include <dirent.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "observers.h"
#include "runner.h"

#define ROUND_INTERVAL_MS 5000
/* On a slow host or with many hooks, the interval is this multiple of a round's CPU time. */
#define IDLE_FACTOR 100
/* A round follows this long after a change, so that a command can write all of its files. */
#define SETTLE_MS 200
/* A new failure is often an installation in progress, so the first retries are quick. */
#define QUICK_RETRIES 5
#define QUICK_RETRY_MS 500
/* The runner replaces this process if a round takes longer than this. */
#define STEP_TIMEOUT_S 30

struct rehearsal_round {
	uint64_t start_ns;
	int changes; /* An inotify descriptor, or -1 if only the interval starts a round. */
	bool has_failed;
};

__attribute__((format(printf, 4, 5))) static void report_rehearsal(
	struct rehearsal_round *round, enum rf_observation finding, const char *volume,
	const char *format, ...)
{
	char text[RF_HOOKS_LINE_BYTES];
	va_list ap;

	va_start(ap, format);
	vsnprintf(text, sizeof(text), format, ap);
	va_end(ap);
	round->has_failed |= finding != RF_REHEARSAL_COMPLETE;
	rf_observer_send(&(struct rf_observer_report){finding, round->start_ns, volume, text});
}

static void watch_directory(const struct rehearsal_round *round, const char *path)
{
	inotify_add_watch(round->changes, path,
			  IN_ATTRIB | IN_CLOSE_WRITE | IN_CREATE | IN_DELETE | IN_MOVE);
}

/* Returns true unless a shell rejects the script. With -n, a shell executes no command. */
static bool has_valid_syntax(struct rf_program *script, char why[RF_PROGRAM_TEXT_BYTES])
{
	const char *shell = basename(script->interpreter);

	/* A script may enable this option of bash before it uses extended patterns. */
	return (strcmp(shell, "sh") && strcmp(shell, "dash") && strcmp(shell, "bash")) ||
	       rf_program_succeeds((char *[]){script->interpreter, "-n", script->path, NULL},
				   (char *[]){"BASHOPTS=extglob", NULL}, why);
}

static bool is_takeover_script(const char *path)
{
	return rf_hooks_script_handles(path, "reconcile") ||
	       rf_hooks_script_handles(path, "promote") ||
	       (rf_runner.setup->config.pre_campaign &&
		rf_hooks_script_handles(path, "pre-campaign"));
}

static void rehearse_script(struct rehearsal_round *round, const char *volume, const char *path)
{
	const struct rf_hooks_setup *setup = rf_runner.setup;
	char why[RF_PROGRAM_TEXT_BYTES];
	struct rf_program script;
	bool can_run;

	/* access(2) applies the real IDs, so this process can keep its privileges. */
	if (setup->change_user && (setgroups((size_t)setup->groups, setup->group) ||
				   setregid(setup->gid, -1) || setreuid(setup->uid, -1)))
		_exit(1);
	can_run = rf_hooks_is_script_trusted(path, why) &&
		  rf_hooks_examine_script(&script, path, why);
	if (setreuid(geteuid(), -1) || setregid(getegid(), -1))
		_exit(1);
	if (!can_run || !has_valid_syntax(&script, why))
		report_rehearsal(round,
				 is_takeover_script(path) ? RF_REHEARSAL_TAKEOVER_HOOK
							  : RF_REHEARSAL_OTHER_HOOK,
				 volume, "The hook %s cannot run. %s", basename(path), why);
	else if (rf_hooks_has_unknown_event(path))
		report_rehearsal(
			round, RF_REHEARSAL_OTHER_HOOK, volume,
			"The hook %s lists an unknown event, so it runs for all events and can "
			"block a takeover. Correct its ringfence-events line.",
			path);
}

/* Rehearses the scripts of one volume or, if `volume` is "", those that all volumes share. */
static void rehearse_script_directory(struct rehearsal_round *round, const char *volume)
{
	struct rf_script_list list = {0};
	char directory[PATH_MAX];

	snprintf(directory, sizeof(directory), "%s%s%s", rf_runner.setup->config.dir,
		 *volume ? "/" : "", volume);
	watch_directory(round, directory);
	rf_hooks_list_scripts(&list, directory, NULL);
	if (*list.error)
		report_rehearsal(round, RF_REHEARSAL_TAKEOVER_HOOK, volume, "%s", list.error);
	rf_each_script (&list, path)
		rehearse_script(round, volume, path);
	free(list.paths);
}

static void rehearse_hooks(struct rehearsal_round *round)
{
	DIR *directory = opendir(rf_runner.setup->config.dir);

	watch_directory(round, "/etc/ringfence");
	rehearse_script_directory(round, "");
	if (!directory)
		return;
	/* The daemon ignores the findings for a directory that belongs to no volume. */
	for (const struct dirent *e; (e = readdir(directory));)
		if (e->d_type != DT_REG && strcmp(e->d_name, ".") && strcmp(e->d_name, ".."))
			rehearse_script_directory(round, e->d_name);
	closedir(directory);
}

/* Returns the CPU time that this process and its children have used. */
static long long get_used_cpu_ms(void)
{
	struct rusage u;

	getrusage(RUSAGE_CHILDREN, &u);
	return (u.ru_utime.tv_sec + u.ru_stime.tv_sec) * 1000ll +
	       (u.ru_utime.tv_usec + u.ru_stime.tv_usec) / 1000 +
	       (long long)(rf_clock_ns(CLOCK_PROCESS_CPUTIME_ID) / 1000000);
}

static void await_next_round(int changes, int interval_ms, int cost_ms)
{
	char events[4096];

	alarm(0);
	if (poll(&(struct pollfd){.fd = changes, .events = POLLIN}, 1, interval_ms) <= 0)
		return;
	/* The pause also limits the load while a watched directory changes constantly. */
	poll(NULL, 0, MAX(SETTLE_MS, 5 * cost_ms));
	while (read(changes, events, sizeof(events)) > 0)
		;
}

void rf_rehearsal_main(void)
{
	const int changes = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);

	signal(SIGALRM, SIG_DFL);
	/* A round must not take CPU time from a real takeover. */
	setpriority(PRIO_PROCESS, 0, 10);
	for (unsigned failures = 0; !rf_runner.daemon_gone;) {
		struct rehearsal_round round = {.start_ns = rf_boot_ns(), .changes = changes};
		const long long used_ms = get_used_cpu_ms();
		int cost_ms, interval_ms;

		alarm(STEP_TIMEOUT_S);
		rehearse_hooks(&round);
		cost_ms = (int)(get_used_cpu_ms() - used_ms);
		interval_ms = MAX(ROUND_INTERVAL_MS, IDLE_FACTOR * cost_ms);
		report_rehearsal(&round, RF_REHEARSAL_COMPLETE, "", "%d",
				 2 * interval_ms + STEP_TIMEOUT_S * 1000);
		failures = round.has_failed ? failures + 1 : 0;
		if (failures && failures <= QUICK_RETRIES)
			interval_ms = QUICK_RETRY_MS;
		await_next_round(changes, interval_ms, cost_ms);
	}
	_exit(0);
}
