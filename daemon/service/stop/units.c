/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Stops the units of a volume over D-Bus (org.freedesktop.systemd1(5)). See units.h. */
#include <fcntl.h>
#include <fnmatch.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/service/local_request.h"
#include "ringfence/control.h"
#include "unit_list.h"
#include "units.h"

#define CALL_TIMEOUT_MS 5000u
#define QUERY_MIN_MS 10
#define QUERY_MAX_MS 200u
/* Without a limit from the caller, systemd may fail to reply for this long. */
#define NO_REPLY_MS 90000
/* This replaces TimeoutStopSec=infinity. systemd forces a reboot after 30 minutes. */
#define UNLIMITED_STOP_MS (15 * 60000)
#define KILL_INTERVAL_MS 1000
/* A process in uninterruptible sleep survives SIGKILL, so the wait for its exit is limited. */
#define KILLED_WAIT_MS 3000
#define UNMOUNT_MS 10000
/* This time also covers the restart of a supervisor that hangs. */
#define RELEASE_MS 20000
#define TIMEOUT_DEFECT "it exceeded its stop timeout and was killed"

struct unit_step {
	struct rf_unit_stop *stop;
	enum rf_unit_kind kind;
	sd_bus *bus;
	struct rf_unit_list list;
	bool is_loaded, has_abandoned;
	const struct rf_bound_unit *running; /* A unit of that kind that has not stopped. */
};

/* Each hold is a symbolic link that leads through this descriptor. */
static int hold_fd = -1;

void rf_units_end_hold(void)
{
	if (hold_fd >= 0)
		close(hold_fd);
	hold_fd = -1;
}

void rf_units_hold(const char *volume)
{
	char path[PATH_MAX], target[64];

	if (hold_fd < 0)
		hold_fd = open("/run", O_PATH | O_CLOEXEC);
	/* Unlike /proc/PID, this path does not reappear when the process ID is reused. */
	snprintf(target, sizeof(target), "/proc/%d/fd/%d/ringfence", (int)getpid(), hold_fd);
	snprintf(path, sizeof(path), RF_UNITS_HOLD_PREFIX "%s", volume);
	unlink(path);
	/* Without the hold, a unit that starts again is stopped again. */
	(void)!symlink(target, path);
}

bool rf_units_include_caller(const char *volume)
{
	struct rf_unit_list list = {0};
	sd_bus_message *reply = NULL;
	bool is_included = false;
	sd_bus *bus = NULL;
	const char *path;

	if (rf_bus_connect(&bus, geteuid() ? RF_BUS_SYSTEM : RF_BUS_DIRECT, CALL_TIMEOUT_MS) &&
	    rf_bus_call_manager(bus, "GetUnitByPID", &reply, "u", (uint32_t)getpid()) >= 0 &&
	    sd_bus_message_read(reply, "o", &path) > 0 && rf_unit_list_load(&list, bus, volume))
		rf_each_unit (&list, u)
			is_included |= u->kind == RF_UNIT_PROGRAM && !strcmp(u->path, path);
	sd_bus_message_unref(reply);
	rf_unit_list_free(&list);
	rf_bus_close(&bus);
	return is_included;
}

/* Appends the first defect of each unit, if there is room for it. */
static void record_defect(struct rf_unit_stop *stop, const char *unit, const char *cause)
{
	char *text = stop->defect, subject[80];
	const size_t used = strlen(text), room = sizeof(stop->defect) - used;

	snprintf(subject, sizeof(subject), "The stop of %.55s ", unit);
	if (!strstr(text, subject) &&
	    (size_t)snprintf(text + used, room, "%s%swas not clean (%.110s).", used ? " " : "",
			     subject, cause) >= room)
		text[used] = 0;
}

/*
 * Requests the stop of a unit, after that of all units that are ordered after it. systemd
 * orders only the jobs that are queued, and would start an earlier request at once. No later
 * start, such as a socket activation, can replace the job (--job-mode in systemctl(1)).
 */
static void request_unit_stop(struct unit_step *s, struct rf_bound_unit *u)
{
	if (u->kind != s->kind || !u->is_running || u->is_stopping || u->is_requested)
		return;
	u->is_requested = true;
	rf_each_unit (&s->list, later)
		if (rf_bus_list_has(later->after, u->name))
			request_unit_stop(s, later);
	rf_bus_call_manager(s->bus, "StopUnit", NULL, "ss", u->name, "replace-irreversibly");
}

/* Stops each unit that runs, also if it was started again. Returns false without a reply. */
static bool advance_unit_step(struct unit_step *s)
{
	s->running = NULL;
	if (!rf_bus_connect(&s->bus, RF_BUS_DIRECT, CALL_TIMEOUT_MS) ||
	    !(s->is_loaded =
		      s->is_loaded || rf_unit_list_load(&s->list, s->bus, s->stop->volume)) ||
	    !rf_unit_list_query(&s->list, s->bus)) {
		rf_bus_close(&s->bus);
		return false;
	}
	rf_each_unit (&s->list, u) {
		request_unit_stop(s, u);
		if (u->kind == s->kind && u->is_running &&
		    !(s->running && s->running->is_deactivating))
			s->running = u;
	}
	return true;
}

/* systemd signals each change of a unit on a direct connection, which ends the wait. */
static void await_unit_change(struct unit_step *s)
{
	char awaited[RF_STOP_TEXT_BYTES] = "systemd to reply";

	if (s->running)
		snprintf(awaited, sizeof(awaited), "%.150s to stop", s->running->name);
	if (s->stop->on_wait)
		s->stop->on_wait(s->stop->ctx, awaited);
	if (s->bus)
		sd_bus_wait(s->bus, QUERY_MAX_MS * 1000);
	poll(NULL, 0, s->bus ? QUERY_MIN_MS : (int)QUERY_MAX_MS);
}

/* Returns true if the last start of a service has ended before its main process was started. */
static bool has_never_started(struct rf_bus_object *o)
{
	const uint64_t begin_us =
		rf_bus_get_number(o, "Unit.InactiveExitTimestampMonotonic", 't');

	return rf_bus_get_number(o, "Unit.ActiveEnterTimestampMonotonic", 't') < begin_us &&
	       rf_bus_get_number(o, "Service.ExecMainStartTimestampMonotonic", 't') <
		       begin_us &&
	       !o->has_failed;
}

/* Returns why the stop of a unit was not clean, or NULL. */
static const char *find_stop_defect(struct rf_bus_object *o, const struct rf_bound_unit *u,
				    char text[PATH_MAX])
{
	uint64_t status;

	if (u->was_running && u->has_failed && !fnmatch("*.scope", u->name, 0))
		return TIMEOUT_DEFECT;
	if (!u->was_running || !strstr(u->name, ".service"))
		return NULL;
	if (!u->has_failed)
		return NULL;
	if (!strcmp(rf_bus_get_text(o, "Service.Result", text), "timeout"))
		return TIMEOUT_DEFECT;
	/* systemd counts its own SIGTERM to ExecStartPre= as a failure. */
	if (has_never_started(o))
		return NULL;
	status = rf_bus_get_number(o, "Service.ExecMainStatus", 'i');
	/* Shells and Java exit with this status after an orderly stop. */
	return status == 128 + SIGTERM ? NULL : "it has failed";
}

static void finish_unit_step(struct unit_step *s)
{
	char text[PATH_MAX];

	if (!s->bus)
		record_defect(s->stop, "the units", "systemd did not reply");
	rf_each_unit (&s->list, u) {
		struct rf_bus_object o = {.bus = s->bus, .path = u->path};
		const char *defect =
			s->bus && u->kind == s->kind ? find_stop_defect(&o, u, text) : NULL;

		if (o.has_failed)
			defect = "systemd did not report its result";
		if (defect)
			record_defect(s->stop, u->name, defect);
		if (s->bus && u->kind == s->kind && u->has_failed)
			rf_bus_call_manager(s->bus, "ResetFailedUnit", NULL, "s", u->name);
	}
	rf_bus_close(&s->bus);
	rf_unit_list_free(&s->list);
}

/* Returns true if a program still runs for which systemd has no stop timeout. */
static bool has_unlimited_stop(const struct unit_step *s)
{
	rf_each_unit (&s->list, u) {
		struct rf_bus_object o = {.bus = s->bus, .path = u->path};

		if (u->kind == RF_UNIT_PROGRAM && u->is_running &&
		    rf_bus_get_number(&o, "Service.TimeoutStopUSec", 't') == UINT64_MAX)
			return true;
	}
	return false;
}

static void kill_programs(struct unit_step *s)
{
	record_defect(s->stop, s->running->name, "it did not stop in time and was killed");
	rf_each_unit (&s->list, u)
		if (u->kind == RF_UNIT_PROGRAM && u->is_running)
			rf_bus_call_manager(s->bus, "KillUnit", NULL, "ssi", u->name, "all",
					    SIGKILL);
}

/*
 * Ends the wait for each program that has survived the SIGKILL after its stop timeout. systemd
 * would wait for that timeout up to three more times (service_dispatch_timer() in its
 * service.c).
 */
static void abandon_unkillable_programs(struct unit_step *s, long long now_ms)
{
	char result[PATH_MAX];

	rf_each_unit (&s->list, u) {
		struct rf_bus_object o = {.bus = s->bus, .path = u->path};

		u->killed_ms = u->is_killed ? u->killed_ms ?: now_ms : 0;
		if (u->kind != RF_UNIT_PROGRAM || !u->is_running || !u->killed_ms ||
		    now_ms - u->killed_ms < KILLED_WAIT_MS ||
		    strcmp(rf_bus_get_text(&o, "Service.Result", result), "timeout"))
			continue;
		u->is_abandoned = s->has_abandoned = true;
		record_defect(s->stop, u->name, "it has not exited after SIGKILL");
	}
}

static bool has_running_successor(const struct unit_step *s, const struct rf_bound_unit *u)
{
	rf_each_unit (&s->list, later)
		if (later->kind == s->kind && later->is_running &&
		    rf_bus_list_has(later->after, u->name))
			return true;
	return false;
}

/*
 * Starts the next of the stop jobs that systemd has queued behind an abandoned unit, or behind
 * the stop of the daemon, which in turn waits for these jobs.
 */
static void bypass_blocked_jobs(struct unit_step *s)
{
	if (!s->running || s->running->is_deactivating)
		return;
	rf_each_unit (&s->list, u)
		if (u->kind == s->kind && u->is_running && !has_running_successor(s, u) &&
		    (s->has_abandoned ||
		     (u->is_stopping && rf_bus_precedes_daemon(s->bus, u->name) > 0)))
			rf_bus_call_manager(s->bus, "StopUnit", NULL, "ss", u->name,
					    "ignore-dependencies");
}

void rf_units_stop_programs(struct rf_unit_stop *stop)
{
	struct unit_step s = {.stop = stop, .kind = RF_UNIT_PROGRAM};
	const long long start_ms = rf_boot_ms();
	long long limit_ms = 0, reply_ms = start_ms;

	for (long long kill_ms = 0;; await_unit_change(&s)) {
		const bool has_replied = advance_unit_step(&s);
		const long long now_ms = rf_boot_ms();

		if (stop->kill_ns && *stop->kill_ns)
			limit_ms = (long long)(*stop->kill_ns / 1000000);
		if (has_replied) {
			reply_ms = now_ms;
			abandon_unkillable_programs(&s, now_ms);
			bypass_blocked_jobs(&s);
		}
		if (!limit_ms && s.running && now_ms - start_ms >= UNLIMITED_STOP_MS &&
		    has_unlimited_stop(&s))
			limit_ms = now_ms;
		if ((has_replied && !s.running) || now_ms - reply_ms >= NO_REPLY_MS)
			break;
		if (!limit_ms || now_ms < limit_ms)
			continue;
		if (s.running && now_ms >= kill_ms) {
			kill_programs(&s);
			kill_ms = now_ms + KILL_INTERVAL_MS;
		}
		if (now_ms >= limit_ms + KILLED_WAIT_MS)
			break;
	}
	stop->has_service |= s.list.has_service || !s.is_loaded;
	rf_each_unit (&s.list, u)
		stop->has_mount_units |= u->kind == RF_UNIT_STORAGE;
	finish_unit_step(&s);
}

/*
 * The services come last. A socket would stop as soon as the job of its service is cancelled,
 * and cannot start while that service is still stopping (socket_start() in systemd's socket.c).
 */
static void cancel_stop_jobs(struct unit_step *s)
{
	for (int of_services = 0; of_services < 2; of_services++)
		rf_each_unit (&s->list, u)
			if (u->is_stopping && of_services == !!strstr(u->name, ".service"))
				rf_bus_call_manager(s->bus, "CancelJob", NULL, "u", u->job_id);
}

void rf_units_undo_stop(const char *volume)
{
	struct unit_step s = {0};

	if (rf_bus_connect(&s.bus, RF_BUS_DIRECT, CALL_TIMEOUT_MS) &&
	    rf_unit_list_load(&s.list, s.bus, volume) && rf_unit_list_query(&s.list, s.bus)) {
		cancel_stop_jobs(&s);
		/* A start reaches no unit behind a target that has remained active. */
		rf_each_unit (&s.list, u)
			if (u->is_running && strstr(u->name, ".target"))
				rf_bus_call_manager(s.bus, "StartUnit", NULL, "ss", u->name,
						    "replace");
	}
	rf_bus_close(&s.bus);
	rf_unit_list_free(&s.list);
}

/* Returns true if any mount unit was active. */
static bool stop_mount_units(struct rf_unit_stop *stop)
{
	struct unit_step s = {.stop = stop, .kind = RF_UNIT_STORAGE};
	const long long limit_ms = rf_boot_ms() + UNMOUNT_MS;
	bool was_running = false;

	for (; !advance_unit_step(&s) || s.running; await_unit_change(&s)) {
		was_running = true;
		if (rf_boot_ms() < limit_ms)
			continue;
		if (s.running)
			record_defect(stop, s.running->name, "it timed out");
		break;
	}
	finish_unit_step(&s);
	return was_running;
}

/* The request is repeated if the supervisor restarts. */
static bool release_services(struct rf_unit_stop *stop)
{
	struct rf_local_reply reply = {.code = RF_EXIT_UNREACHABLE};
	const long long limit_ms = rf_boot_ms() + RELEASE_MS;
	int fd = -1;

	while (reply.code == RF_EXIT_UNREACHABLE && rf_boot_ms() < limit_ms) {
		if (fd < 0)
			fd = rf_local_request_send(RF_LOCAL_RELEASE, RF_LEVEL_NONE,
						   stop->volume);
		/* Without a connection, this call only waits. */
		if (rf_local_request_receive(fd, QUERY_MAX_MS, &reply)) {
			close(fd);
			fd = -1;
		} else if (stop->on_wait) {
			stop->on_wait(stop->ctx, fd < 0 ? "ringfence-supervisor to start"
							: "the filesystems to be unmounted");
		}
	}
	if (fd >= 0)
		close(fd);
	if (reply.code == RF_EXIT_UNREACHABLE)
		strcpy(reply.text, "ringfence-supervisor has not completed it in time");
	if (*reply.text && reply.text[strlen(reply.text) - 1] == '.')
		reply.text[strlen(reply.text) - 1] = 0;
	if (*reply.text)
		record_defect(stop, "the storage", reply.text);
	return reply.code || reply.has_work;
}

bool rf_units_stop_storage(struct rf_unit_stop *stop)
{
	const bool had_mount_units = stop->has_mount_units && stop_mount_units(stop);

	return (stop->has_service && release_services(stop)) || had_mount_units;
}
