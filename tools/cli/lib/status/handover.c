/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks a handover before it begins. See handover.h. */
#include "daemon/lib/format/obstacle.h"
#include "daemon/lib/sys/clock.h"
#include "handover.h"
#include "tools/common/tool.h"
#include "tools/libringfence/client.h"

/* The service monitor and the status reports need this time to announce a new service. */
#define REPORT_WAIT_MS 3000
#define POLL_MS 100
#define DEFAULT_WAIT_MS 10000
#define STOP_WAIT_MS (24 * 3600 * 1000)

static void on_obstacles_row(void *ctx, const union rf_ctl_packet *p)
{
	struct handover_check *check = ctx;

	if (p->h.kind != RF_CTL_ROW_OBSTACLES)
		return;
	check->node = p->obstacles.node;
	check->obstacles = p->obstacles.obstacles;
}

int handover_check(const char *volume, struct handover_check *check)
{
	struct rf_ctl_request request;
	int rc = control_init_request(&request, RF_CTL_CHECK_HANDOVER, volume);

	*check = (struct handover_check){.node = check->node};
	request.node = check->node;
	return rc ?: control_query_text(&request, on_obstacles_row, check, check->text);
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

void handover_set_timeout(struct rf_ctl_request *request, struct handover_timeout timeout)
{
	request->timeout_ms = timeout.is_given ? timeout.ms : STOP_WAIT_MS;
	request->epoch = timeout.is_given ? 0 : DEFAULT_WAIT_MS;
}
