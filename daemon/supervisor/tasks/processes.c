/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the processes of units from systemd and from proc(5). See processes.h. */
#include <fnmatch.h>
#include <glob.h>
#include <stdckdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-login.h>
#include <unistd.h>

#include "daemon/lib/cache/lun_cache.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/service/systemd_bus.h"
#include "processes.h"

/* A process that outlives the start of a unit by this time is the daemon of that unit. */
#define DAEMON_AGE_US 2000000u
/* An idle server and its checks stay below these rates. */
#define PROGRESS_CPU_PERCENT 5
#define PROGRESS_REQUESTS_PER_S 5

/* Describes one activation of a unit. */
struct activation {
	uint64_t active_us;
	bool is_examined;
	bool has_daemon; /* The cgroup of the unit has contained a daemon. */
	pid_t escaped;   /* A daemon outside that cgroup; 0 = none. */
};

struct progress_sample {
	long long time_ms; /* Is 0 if there is no sample. */
	uint64_t cpu_ns, requests;
	char status[PATH_MAX];
};

static bool has_unit_processes(struct rf_bus_object *o)
{
	sd_bus_message *reply = NULL;
	bool has_any = false;

	if (sd_bus_call_method(o->bus, RF_SYSTEMD, o->path, RF_SYSTEMD ".Service",
			       "GetProcesses", NULL, &reply, "") >= 0 &&
	    sd_bus_message_enter_container(reply, 'a', "(sus)") > 0)
		has_any = !sd_bus_message_at_end(reply, false);
	else
		o->has_failed = true;
	sd_bus_message_unref(reply);
	return has_any;
}

/* Returns when an orphan was started, on CLOCK_MONOTONIC, or 0 for any other process. */
static uint64_t get_orphan_start_us(pid_t pid)
{
	/* The boot clock is read last, so that the difference cannot be negative. */
	const uint64_t monotonic_ns = rf_clock_ns(CLOCK_MONOTONIC);
	const uint64_t suspended_us = (rf_boot_ns() - monotonic_ns) / 1000;
	unsigned long long ticks = 0;
	char line[1024] = "", state = 0;
	int parent = 0;
	FILE *f;

	snprintf(line, sizeof(line), "/proc/%d/stat", (int)pid);
	f = fopen(line, "re");
	if (!f)
		return 0;
	if (fgets(line, sizeof(line), f) && strrchr(line, ')'))
		sscanf(strrchr(line, ')'),
		       ") %c %d %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s %*s "
		       "%*s "
		       "%*s %llu",
		       &state, &parent, &ticks);
	fclose(f);
	if (parent != 1 || state == 'Z')
		return 0;
	return (ticks + 1) * 1000000 / (uint64_t)sysconf(_SC_CLK_TCK) - suspended_us;
}

/*
 * su(1) and runuser(1) make pam_systemd move a daemon into the scope of a session, and
 * systemd-run(1) creates a unit for it. Returns such a process that was started in a period, or
 * 0.
 */
static pid_t find_escaped_daemon(uint64_t from_us, uint64_t until_us)
{
	glob_t directories = {0};
	pid_t found = 0;

	glob("/proc/[0-9]*", GLOB_NOSORT, NULL, &directories);
	for (size_t i = 0; !found && i < directories.gl_pathc; i++) {
		const pid_t pid = atoi(directories.gl_pathv[i] + strlen("/proc/"));
		const uint64_t start_us = get_orphan_start_us(pid);
		char *unit = NULL;

		if (start_us >= from_us && start_us <= until_us &&
		    sd_pid_get_unit(pid, &unit) >= 0 &&
		    (!fnmatch("*.scope", unit, 0) || !fnmatch("run-*.service", unit, 0)))
			found = pid;
		free(unit);
	}
	globfree(&directories);
	return found;
}

/* A unit of Type=oneshot need not start a daemon, but one of any other type must. */
static bool has_lost_daemon(struct rf_bus_object *o, const struct member *m,
			    struct activation *a)
{
	const uint64_t active_us =
		rf_bus_get_number(o, "Unit.ActiveEnterTimestampMonotonic", 't');

	if (active_us != a->active_us)
		*a = (struct activation){.active_us = active_us};
	if (rf_clock_ns(CLOCK_MONOTONIC) / 1000 < active_us + DAEMON_AGE_US)
		return false;
	if (!a->is_examined) {
		a->has_daemon = has_unit_processes(o);
		if (!a->has_daemon && !m->is_oneshot)
			a->escaped = find_escaped_daemon(
				rf_bus_get_number(o, "Unit.InactiveExitTimestampMonotonic",
						  't'),
				active_us + DAEMON_AGE_US);
		a->is_examined = !o->has_failed;
	}
	/* A daemon that replaces itself stays in its scope, which then is all that is known. */
	if (a->escaped)
		return !get_orphan_start_us(a->escaped) &&
		       !(a->escaped = find_escaped_daemon(active_us, UINT64_MAX));
	return (a->has_daemon || !m->is_oneshot) && !has_unit_processes(o);
}

static char *open_unit(struct rf_bus_object *o, sd_bus **bus, const char *name)
{
	char *path = NULL;

	o->has_failed = !rf_bus_connect(bus, RF_BUS_DIRECT, TASK_BUS_TIMEOUT_MS) ||
			sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", name, &path) < 0;
	o->bus = *bus;
	o->path = path;
	return path;
}

uint64_t processes_find_dead(const struct members *list, uint64_t exited)
{
	static struct activation activation[MEMBERS_MAX];
	char state[PATH_MAX];
	sd_bus *bus = NULL;
	uint64_t dead = 0;

	for (unsigned i = 0; i < list->count; i++) {
		const struct member *m = &list->member[i];
		struct activation *a = &activation[i];
		struct rf_bus_object o;
		char *path;

		if (!(exited >> i & 1))
			*a = (struct activation){0};
		if (!(exited >> i & 1) || (m->is_oneshot && a->is_examined && !a->has_daemon))
			continue;
		path = open_unit(&o, &bus, m->name);
		if (!o.has_failed && has_lost_daemon(&o, m, a) &&
		    !strcmp(rf_bus_get_text(&o, "Unit.SubState", state), "exited") &&
		    rf_bus_get_number(&o, "Unit.ActiveEnterTimestampMonotonic", 't') ==
			    a->active_us)
			dead |= 1ull << i;
		free(path);
	}
	rf_bus_close(&bus);
	return dead;
}

/* Returns UINT64_MAX if a device has no statistics. A recovery may then be reading it. */
static uint64_t count_volume_requests(const char *volume)
{
	char path[PATH_MAX];
	uint64_t requests = 0;
	glob_t links = {0};

	snprintf(path, sizeof(path), "/dev/ringfence/%s/*", volume);
	glob(path, 0, NULL, &links);
	for (size_t i = 0; i < links.gl_pathc; i++)
		if (realpath(links.gl_pathv[i], path) &&
		    ckd_add(&requests, requests, rf_lun_count_requests(basename(path))))
			requests = UINT64_MAX;
	globfree(&links);
	return requests;
}

/* EXTEND_TIMEOUT_USEC= is not visible on the bus, but its senders also set STATUS=. */
static void sample_units(const struct members *list, struct progress_sample *sample)
{
	char text[PATH_MAX];
	sd_bus *bus = NULL;

	for (const struct member *m = list->member; m < list->member + list->count; m++) {
		struct rf_bus_object o;
		uint64_t cpu_ns;
		char *path;

		if (m->role != MEMBER_MAIN || fnmatch("*.service", m->name, 0))
			continue;
		path = open_unit(&o, &bus, m->name);
		cpu_ns = rf_bus_get_number(&o, "Service.CPUUsageNSec", 't');
		sample->cpu_ns += cpu_ns == UINT64_MAX ? 0 : cpu_ns;
		strncat(sample->status, rf_bus_get_text(&o, "Service.StatusText", text),
			sizeof(sample->status) - 1 - strlen(sample->status));
		free(path);
	}
	rf_bus_close(&bus);
}

static bool has_grown(uint64_t before, uint64_t now, uint64_t amount)
{
	return now > before && now - before >= amount;
}

bool processes_make_progress(const struct task_context *c, bool is_starting)
{
	static struct progress_sample last;
	struct progress_sample now = {.time_ms = is_starting ? rf_boot_ms() : 0};
	const uint64_t ms = (uint64_t)(now.time_ms - last.time_ms);
	bool has_progress = false;

	if (is_starting) {
		now.requests = count_volume_requests(c->service.volume);
		sample_units(&c->members, &now);
	}
	if (is_starting && last.time_ms)
		has_progress =
			now.requests == UINT64_MAX ||
			has_grown(last.cpu_ns, now.cpu_ns, ms * 10000 * PROGRESS_CPU_PERCENT) ||
			has_grown(last.requests, now.requests,
				  ms * PROGRESS_REQUESTS_PER_S / 1000) ||
			strcmp(last.status, now.status);
	last = now;
	return has_progress;
}
