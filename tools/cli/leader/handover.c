/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks a handover before it begins. See handover.h. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/format/obstacle.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/service_list.h"
#include "handover.h"
#include "tools/common/tool.h"
#include "tools/libringfence/client.h"

/* The service monitor and the status reports need this time to announce a new service. */
#define REPORT_WAIT_MS 3000
#define POLL_MS 100
#define CANCEL_S 5
#define NO_ROW UINT64_MAX

static void on_obstacles_row(void *ctx, const union rf_ctl_packet *p)
{
	struct handover_check *check = ctx;

	if (p->h.kind != RF_CTL_ROW_VALUE || strcmp(p->value.key, "obstacles"))
		return;
	check->node = p->value.index;
	check->obstacles = p->value.number;
}

int handover_check(const char *volume, struct handover_check *check)
{
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_CHECK_HANDOVER, volume);

	*check = (struct handover_check){.node = check->node, .obstacles = NO_ROW};
	request.node = check->node;
	request.epoch = RF_CTL_WITH_VALUES;
	rc = rc ?: control_query_text(&request, on_obstacles_row, check, check->text);
	if (check->obstacles != NO_ROW)
		return rc;
	/* A daemon of release 0.3.0 states its choice and a warning only in the text. */
	check->obstacles = !rc && strchr(check->text, ',');
	if (!rc)
		sscanf(check->text, "node %u", &check->node);
	return rc;
}

int handover_await_check(const char *volume, struct handover_check *check)
{
	const long long until_ms = rf_boot_ms() + REPORT_WAIT_MS;
	int rc;

	while ((rc = handover_check(volume, check)) &&
	       check->obstacles & 1ull << RF_OBSTACLE_NO_SERVICE) {
		if (rf_boot_ms() >= until_ms)
			return RF_EXIT_CONFIG;
		tool_sleep_ms(POLL_MS);
	}
	return rc;
}

struct service_warning {
	const struct control_status *status;
	const char *volume;
	bool has_warned;
};

static void warn_about_service(const struct service *s, void *ctx)
{
	struct service_warning *w = ctx;
	char devices[sizeof("/dev/ringfence/") + RF_NAME_BYTES];

	snprintf(devices, sizeof(devices), "/dev/ringfence/%s", s->volume);
	if (access(devices, F_OK) ||
	    !control_is_same_group(control_find_volume(w->status, w->volume),
				   control_find_volume(w->status, s->volume)))
		return;
	w->has_warned = true;
	note("Warning: For the running service %s, this acts like a power failure, and "
	     "unsynced data is lost. `ringfence move %s` stops the service cleanly first.",
	     s->name, s->name);
}

void handover_warn_about_services(const char *volume)
{
	struct control_status status = {0};
	struct service_warning w = {&status, volume, false};

	if (!access(SERVICES_DIR, F_OK) && !control_get_status(&status))
		service_for_each(warn_about_service, &w);
	control_status_free(&status);
	if (!w.has_warned || tool.quiet || !should_prompt(false))
		return;
	note("Continuing in %d s. Press Ctrl-C to cancel.", CANCEL_S);
	tool_sleep_ms(CANCEL_S * 1000);
}
