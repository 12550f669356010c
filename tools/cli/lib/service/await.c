/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waits for the leader of a volume and for its services. See await.h. */
#include <string.h>

#include "await.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/service/service_state.h"
#include "tools/common/control_client.h"
#include "tools/common/tool.h"

#define POLL_MS 250
#define BUS_TIMEOUT_MS 5000
/* The limit applies if the cause persists, for example because another service is stopped. */
#define VERDICT_TIMEOUT_MS 5000

int service_await_leader(const char *volume, long long until_ms, struct status_volume *row)
{
	struct progress progress = progress_begin(0);
	int rc;

	while (!(rc = control_get_volume(volume, row))) {
		if (row->role == RF_ROLE_ACTIVE ||
		    (row->has_leader && row->role == RF_ROLE_FOLLOWER))
			break;
		if (rf_boot_ms() >= until_ms)
			return fail(RF_EXIT_NOBODY_LEADS,
				    "Timed out while waiting for a leader of volume %s. Run "
				    "`ringfence status` to find the cause.",
				    volume);
		progress_note(&progress, "a leader of volume %s", volume);
		tool_sleep_ms(POLL_MS);
	}
	return rc;
}

static enum rf_service_state query_service_once(const struct service *s, char *text)
{
	sd_bus *bus = NULL;
	enum rf_service_state state = rf_bus_connect(&bus, RF_BUS_DIRECT, BUS_TIMEOUT_MS)
					      ? rf_service_query(bus, s, text)
					      : RF_SERVICE_UNKNOWN;

	rf_bus_close(&bus);
	return state;
}

int service_await_running(const struct service *s, long long until_ms)
{
	enum rf_service_state previous = RF_SERVICE_UNKNOWN;
	struct progress progress = progress_begin(0);
	char text[RF_SERVICE_TEXT_BYTES] = "";
	struct status_volume row;
	int rc;

	while (!(rc = control_get_volume(s->volume, &row))) {
		enum rf_service_state state = query_service_once(s, text);

		/* Require the same state twice, to notice a program that exits immediately. */
		if (state == previous && state == RF_SERVICE_RUNNING)
			break;
		if (state == previous &&
		    (state == RF_SERVICE_FAILED || state == RF_SERVICE_DEGRADED))
			return fail(RF_EXIT_NO, "%s", text);
		if (row.role != RF_ROLE_ACTIVE)
			return fail(RF_EXIT_NO,
				    "Service %s did not start, because this host no longer "
				    "leads volume %s. Run `ringfence status`.",
				    s->name, s->volume);
		if (rf_boot_ms() >= until_ms)
			return fail(RF_EXIT_TIMED_OUT,
				    "Timed out while waiting for service %s to start. Run "
				    "`ringfence status` to follow its progress.",
				    s->name);
		previous = state;
		progress_note(&progress, "service %s to start", s->name);
		tool_sleep_ms(POLL_MS);
	}
	return rc;
}

struct service_wait {
	const char *volume;
	long long until_ms;
	int rc;
};

static void await_volume_service(const struct service *s, void *ctx)
{
	struct service_wait *w = ctx;

	if (!w->rc && !strcmp(s->volume, w->volume))
		w->rc = service_await_running(s, w->until_ms);
}

int service_await_volume(const char *volume, uint32_t timeout_ms)
{
	struct service_wait w = {volume, rf_boot_ms() + timeout_ms, 0};
	struct status_volume row;

	w.rc = service_await_leader(volume, w.until_ms, &row);
	if (!w.rc && row.role != RF_ROLE_ACTIVE)
		return fail(RF_EXIT_NO,
			    "Volume %s is now led by %s instead of this host. Run `ringfence "
			    "status` and `ringfence history` on this host to find the cause.",
			    volume, row.owner_host);
	service_for_each(await_volume_service, &w);
	return w.rc;
}

/* Returns true if the volume is unprotected for a cause that a setup or a move has removed. */
static bool is_verdict_outdated(const struct control_status *s)
{
	const char *cause = status_find_value(s->volume->object, "protection_cause")->text;

	return !strcmp(cause, "service-down") || !strcmp(cause, "no-service") ||
	       !strcmp(cause, "other-service") || !strcmp(cause, "leader-change") ||
	       !strcmp(cause, "no-leader");
}

void service_await_verdict(const char *volume)
{
	long long until_ms = rf_boot_ms() + VERDICT_TIMEOUT_MS;

	while (rf_boot_ms() < until_ms) {
		struct control_status s;
		bool is_outdated =
			!control_volume_status(volume, &s) && is_verdict_outdated(&s);

		control_status_free(&s);
		if (!is_outdated)
			break;
		tool_sleep_ms(POLL_MS);
	}
}
