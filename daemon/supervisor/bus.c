/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Uses the private socket of systemd, which works during a shutdown and delivers all signals
 * without a subscription. org.freedesktop.systemd1(5) describes them. See bus.h.
 */
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "bus.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/service/systemd_bus.h"

#define RECONNECT_MS 200
#define PROPERTIES "org.freedesktop.DBus.Properties"
#define UNIT_INTERFACE RF_SYSTEMD ".Unit"

/* These times of a unit are on CLOCK_MONOTONIC. */
struct unit_times {
	uint64_t start_us, active_us, stop_us, exit_us;
};

static sd_bus *bus;
static struct watch *watches;

static void record_event(struct watch *w, enum unit_event event, const char *cause)
{
	supervisor.has_news = w->has_changed = true;
	if (event == UNIT_EXITED)
		w->exit_ms = rf_boot_ms();
	if (!event || (w->event && w->event <= UNIT_EXITED))
		return;
	w->event = event;
	snprintf(w->cause, sizeof(w->cause), "%s", cause);
}

static uint64_t *find_unit_time(struct unit_times *t, const char *name)
{
	return !strcmp(name, "InactiveExitTimestampMonotonic")   ? &t->start_us
	       : !strcmp(name, "ActiveEnterTimestampMonotonic")  ? &t->active_us
	       : !strcmp(name, "ActiveExitTimestampMonotonic")   ? &t->stop_us
	       : !strcmp(name, "ExecMainExitTimestampMonotonic") ? &t->exit_us
								 : NULL;
}

static int read_property(sd_bus_message *m, const char *name, struct unit_properties *p,
			 struct unit_times *t)
{
	const char *text = "";
	int r, is_met = 0;

	if (find_unit_time(t, name))
		return sd_bus_message_read(m, "v", "t", find_unit_time(t, name));
	if (!strcmp(name, "MainPID"))
		return sd_bus_message_read(m, "v", "u", &p->pid);
	if (!strcmp(name, "Job"))
		return sd_bus_message_read(m, "v", "(uo)", &p->job, NULL);
	if (!strcmp(name, "ConditionResult")) {
		r = sd_bus_message_read(m, "v", "b", &is_met);
		p->is_condition_met = is_met;
		return r;
	}
	if (strcmp(name, "ActiveState") && strcmp(name, "SubState") && strcmp(name, "Result"))
		return sd_bus_message_skip(m, "v");
	r = sd_bus_message_read(m, "v", "s", &text);
	if (*name == 'A') {
		p->activity = unit_parse_activity(text);
	} else if (*name == 'S') {
		p->is_exited = !strcmp(text, "exited");
		p->is_cleaning_up = !strcmp(text, "stop-post");
	} else {
		snprintf(p->result, sizeof(p->result), "%s", text);
	}
	return r;
}

/* After a request, a unit leaves the active state before its main process exits. */
static void read_properties(sd_bus_message *m, struct unit_properties *p)
{
	struct unit_times t = {0};
	const char *name;

	sd_bus_message_enter_container(m, 'a', "{sv}");
	while (sd_bus_message_enter_container(m, 'e', "sv") > 0 &&
	       sd_bus_message_read(m, "s", &name) > 0 && read_property(m, name, p, &t) >= 0)
		sd_bus_message_exit_container(m);
	p->has_ended_itself = t.active_us < t.start_us
				      ? p->activity == UNIT_FAILED
				      : t.exit_us > t.active_us && t.exit_us <= t.stop_us;
}

static void apply_properties(struct watch *w)
{
	record_event(w, unit_on_properties(&w->state, &w->staged), w->staged.result);
}

static int on_all_properties(sd_bus_message *m, void *watch, sd_bus_error *error)
{
	struct watch *w = watch;

	(void)error;
	if (sd_bus_message_is_method_error(m, NULL)) {
		/* The connection was closed, or no unit can have this name. */
		if (sd_bus_message_is_method_error(m, SD_BUS_ERROR_NO_REPLY))
			return 0;
		w->staged = (struct unit_properties){.activity = UNIT_INACTIVE};
	} else {
		read_properties(m, &w->staged);
	}
	apply_properties(w);
	return 0;
}

static void query_unit(struct watch *w)
{
	if (bus)
		sd_bus_call_method_async(bus, NULL, RF_SYSTEMD, w->path, PROPERTIES, "GetAll",
					 on_all_properties, w, "s", "");
}

/* The signal for the type of a unit precedes the one for its generic interface. */
static void on_properties_changed(sd_bus_message *m)
{
	const char *path = sd_bus_message_get_path(m), *interface;
	struct watch *w = watches;

	while (w && strcmp(w->path, path))
		w = w->next;
	if (!w || !w->state.now.activity || sd_bus_message_read(m, "s", &interface) <= 0)
		return;
	read_properties(m, &w->staged);
	if (!strcmp(interface, UNIT_INTERFACE))
		apply_properties(w);
}

static struct watch *find_watch(const char *name)
{
	struct watch *w = watches;

	while (w && strcmp(w->name, name))
		w = w->next;
	return w;
}

static void on_job_removed(sd_bus_message *m)
{
	const char *name, *result;
	struct watch *w;
	uint32_t job;

	if (sd_bus_message_read(m, "uoss", &job, NULL, &name, &result) > 0 &&
	    (w = find_watch(name)))
		record_event(w, unit_on_job_end(&w->state, job, result),
			     strcmp(result, "failed") || !*w->staged.result ? result
									    : w->staged.result);
}

/* A reload by the supervisor must not cause the next one, even if it has changed nothing. */
static void on_reloading(sd_bus_message *m)
{
	static bool is_own;
	int begins = 0;

	sd_bus_message_read(m, "b", &begins);
	if (begins)
		is_own = supervisor.is_syncing;
	else if (!is_own)
		supervisor.has_news = supervisor.has_reloaded = true;
}

static int on_message(sd_bus_message *m, void *unused, sd_bus_error *error)
{
	(void)unused;
	(void)error;
	if (sd_bus_message_is_signal(m, PROPERTIES, "PropertiesChanged"))
		on_properties_changed(m);
	else if (sd_bus_message_is_signal(m, RF_SYSTEMD ".Manager", "JobRemoved"))
		on_job_removed(m);
	else if (sd_bus_message_is_signal(m, RF_SYSTEMD ".Manager", "Reloading"))
		on_reloading(m);
	else if (sd_bus_message_is_signal(m, "org.freedesktop.DBus.Local", "Disconnected"))
		supervisor.has_news = true;
	return 0;
}

/* No call times out, because a late reply is still valid. A new systemd closes the socket. */
static bool connect_to_systemd(void)
{
	return sd_bus_new(&bus) >= 0 &&
	       sd_bus_set_address(bus, "unix:path=" RF_SYSTEMD_SOCKET) >= 0 &&
	       sd_bus_set_method_call_timeout(bus, UINT64_MAX) >= 0 &&
	       sd_bus_add_filter(bus, NULL, on_message, NULL) >= 0 &&
	       sd_bus_attach_event(bus, supervisor.loop, SD_EVENT_PRIORITY_NORMAL) >= 0 &&
	       sd_bus_start(bus) >= 0;
}

void bus_maintain(void)
{
	static long long retry_ms;

	if (bus && sd_bus_is_open(bus) > 0)
		return;
	rf_bus_close(&bus);
	for (struct watch *w = watches; w; w = w->next)
		w->state = (struct unit_state){.has_completed = w->state.has_completed};
	if (!has_time_come(retry_ms))
		return;
	retry_ms = supervisor.now_ms + RECONNECT_MS;
	if (!connect_to_systemd()) {
		rf_bus_close(&bus);
		has_time_come(retry_ms);
	}
	for (struct watch *w = watches; w; w = w->next)
		query_unit(w);
}

struct watch *bus_watch(const char *format, ...)
{
	char name[RF_SERVICE_UNIT_BYTES];
	struct watch *w;
	va_list ap;

	va_start(ap, format);
	vsnprintf(name, sizeof(name), format, ap);
	va_end(ap);
	w = find_watch(name);
	if (w)
		return w;
	w = require_memory(calloc(1, sizeof(*w)));
	strcpy(w->name, name);
	sd_bus_path_encode(RF_SYSTEMD_PATH "/unit", name, &w->path);
	require_memory(w->path);
	w->is_marked = true;
	w->next = watches;
	watches = w;
	query_unit(w);
	return w;
}

void bus_clear_events(void)
{
	for (struct watch *w = watches; w; w = w->next) {
		w->event = UNIT_NO_EVENT;
		w->has_changed = false;
	}
}

static int on_job_queued(sd_bus_message *m, void *watch, sd_bus_error *unused)
{
	const sd_bus_error *error = sd_bus_message_get_error(m);
	struct watch *w = watch;
	const char *path;

	(void)unused;
	supervisor.has_news = true;
	w->state.calls -= !!w->state.calls;
	if (!error && sd_bus_message_read(m, "o", &path) > 0)
		w->state.own_job = (uint32_t)strtoul(strrchr(path, '/') + 1, NULL, 10);
	else if (error && !w->is_stop_requested && sd_bus_is_open(bus) > 0)
		record_event(w, UNIT_START_FAILED, error->message ?: error->name);
	return 0;
}

static void request_job(struct watch *w, const char *method, bool is_stop)
{
	w->is_stop_requested = is_stop;
	w->request_ms = supervisor.now_ms;
	w->state.is_own_start = !is_stop;
	if (bus && sd_bus_call_method_async(bus, NULL, RF_SYSTEMD, RF_SYSTEMD_PATH,
					    RF_SYSTEMD ".Manager", method, on_job_queued, w,
					    "ss", w->name, "replace") >= 0)
		w->state.calls++;
}

void bus_start_unit(struct watch *w)
{
	request_job(w, "StartUnit", false);
}

void bus_stop_unit(struct watch *w)
{
	request_job(w, "StopUnit", true);
}

void bus_kill_unit(struct watch *w)
{
	w->request_ms = supervisor.now_ms;
	if (bus)
		sd_bus_call_method_async(bus, NULL, RF_SYSTEMD, RF_SYSTEMD_PATH,
					 RF_SYSTEMD ".Manager", "KillUnit", NULL, NULL, "ssi",
					 w->name, "all", SIGKILL);
}

void bus_reset_unit(struct watch *w)
{
	if (bus &&
	    sd_bus_call_method_async(bus, NULL, RF_SYSTEMD, RF_SYSTEMD_PATH,
				     RF_SYSTEMD ".Manager", "ResetFailedUnit", NULL, NULL, "s",
				     w->name) >= 0 &&
	    w->state.now.activity == UNIT_FAILED)
		w->state.now.activity = UNIT_INACTIVE;
}
