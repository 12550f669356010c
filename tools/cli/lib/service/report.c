/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Derives the overall state of a service from its systemd units, and finds the unit that blocks
 * a start or stop.
 */
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/service/service_state.h"
#include "report.h"
#include "tools/common/control_client.h"
#include "tools/common/tool.h"

#define NO_REPLY_TEXT \
	"systemd did not reply in time. The service may still be running. Try again."
#define SYSTEMCTL_TIMEOUT_S 5

struct report_list {
	struct service_report *row;
	unsigned count;
	/*
	 * Is true once a query of systemd has failed or timed out. The remaining services are
	 * then skipped, because each of their queries could time out as well.
	 */
	bool systemd_timed_out;
};

static void describe_blocking_unit(struct service_report *r, const struct unit_state *u)
{
	uint64_t seconds = (rf_clock_ns(CLOCK_MONOTONIC) / 1000 - u->changed_us) / 1000000;
	int n = snprintf(r->text, sizeof(r->text), "%s", u->text[0] ? u->text : u->sub);

	strcpy(r->unit, u->name);
	if (u->pid)
		n += snprintf(r->text + n, sizeof(r->text) - (size_t)n, ", process %" PRIu64,
			      u->pid);
	if (u->changed_us)
		snprintf(r->text + n, sizeof(r->text) - (size_t)n, ", for %" PRIu64 " s",
			 seconds);
}

/* Returns the first of the units that is in the state `active`, or NULL. */
static const struct unit_state *find_unit(const struct unit_state *unit, unsigned units,
					  const char *active)
{
	for (unsigned i = 0; i < units; i++)
		if (!strcmp(unit[i].active, active))
			return &unit[i];
	return NULL;
}

/*
 * Returns the unit that a stop waits for, or NULL. systemd stops the units in the reverse of
 * their start order. If a unit stops because an earlier one has failed, that failure is
 * reported instead, unless the unit itself reports what blocks it.
 */
static const struct unit_state *find_stopping_unit(const struct unit_state *unit,
						   unsigned units)
{
	for (unsigned i = units; i--;)
		if (!strcmp(unit[i].active, "deactivating") &&
		    (unit[i].text[0] || !find_unit(unit, i, "failed")))
			return &unit[i];
	return NULL;
}

static void derive_service_state(struct service_report *r, const struct unit_state *unit,
				 unsigned units)
{
	const struct unit_state *u;

	if ((u = find_stopping_unit(unit, units)))
		r->state = "stopping";
	else if ((u = find_unit(unit, units, "failed")))
		r->state = "failed";
	else if ((u = find_unit(unit, units, "activating")))
		r->state = "starting";
	else if ((u = find_unit(unit, units, "inactive")))
		r->state = "stopped";
	else
		r->state = "running";
	/* If even the first unit is stopped, the service is not meant to run on this host. */
	if (u && (u != unit || strcmp(r->state, "stopped")))
		describe_blocking_unit(r, u);
}

static void report_lost_part(struct service_report *r, const struct service *s)
{
	struct service_part part;

	static_assert(sizeof(r->text) >= RF_SERVICE_TEXT_BYTES, "The message must fit.");
	for (unsigned i = 0; i < s->files; i++) {
		service_part_load(&s->file[i], &part);
		if (service_part_is_lost(s, &part, r->text)) {
			r->state = "failed";
			strcpy(r->unit, part.unit);
			return;
		}
	}
}

/* An active unit may have lost its processes, and a job need not be active. */
static void apply_monitor_rules(struct service_report *r, const struct service *s)
{
	enum rf_service_state state = RF_SERVICE_UNKNOWN;
	char text[RF_SERVICE_TEXT_BYTES];
	sd_bus *bus = NULL;

	if (rf_bus_connect(&bus, RF_BUS_DIRECT, SYSTEMCTL_TIMEOUT_S * 1000))
		state = rf_service_query(bus, s, text);
	rf_bus_close(&bus);
	if (state == RF_SERVICE_RUNNING) {
		r->state = "running";
		*r->unit = *r->text = 0;
	} else if ((state == RF_SERVICE_FAILED || state == RF_SERVICE_DEGRADED) &&
		   !strcmp(r->state, "running")) {
		r->state = "failed";
		strcpy(r->text, text);
	} else if (state == RF_SERVICE_UNKNOWN && !strcmp(r->state, "running")) {
		r->state = "unknown";
		strcpy(r->text, NO_REPLY_TEXT);
	}
}

static void on_volume_role_row(void *is_standby, const union rf_ctl_packet *p)
{
	if (p->h.kind == RF_CTL_ROW_VOLUME)
		*(bool *)is_standby = p->volume.role != RF_ROLE_ACTIVE;
}

/* Returns true on a standby whose devices, which are removed last, no longer exist. */
static bool is_idle_standby(const char *volume)
{
	char devices[sizeof("/dev/ringfence/") + RF_NAME_BYTES];
	struct rf_ctl_request request;
	bool is_standby = false;

	snprintf(devices, sizeof(devices), "/dev/ringfence/%s", volume);
	if (access(devices, F_OK) && !control_init_request(&request, RF_CTL_VOLUME, volume))
		control_query_quiet(&request, on_volume_role_row, &is_standby);
	return is_standby;
}

static void add_service_report(const struct service *s, void *arg)
{
	struct unit_state unit[SERVICE_FILES_MAX] = {0};
	struct report_list *all = arg;
	struct service_report *r;
	unsigned units = 0;

	all->row = check_alloc(reallocarray(all->row, all->count + 1, sizeof(*r)));
	r = &all->row[all->count++];
	*r = (struct service_report){.state = "unknown"};
	strcpy(r->name, s->name);
	strcpy(r->volume, s->volume);
	for (unsigned i = 0; i < s->files; i++)
		if (service_file_unit(&s->file[i], unit[units].name))
			units++;
	if (!units) {
		strcpy(r->text,
		       "The service state is unknown, because no systemd unit is listed in the "
		       "service's file in " SERVICES_DIR);
		return;
	}
	if (is_idle_standby(s->volume)) {
		r->state = "stopped";
		return;
	}
	all->systemd_timed_out = all->systemd_timed_out ||
				 !systemd_query_units(unit, units, SYSTEMCTL_TIMEOUT_S);
	if (all->systemd_timed_out)
		strcpy(r->text, NO_REPLY_TEXT);
	else
		derive_service_state(r, unit, units);
	if (!strcmp(r->state, "running"))
		report_lost_part(r, s);
	if (!all->systemd_timed_out)
		apply_monitor_rules(r, s);
}

struct service_report *service_collect_reports(unsigned *count)
{
	struct report_list all = {0};

	service_for_each(add_service_report, &all);
	*count = all.count;
	return all.row;
}
