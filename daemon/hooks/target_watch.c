/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports the state of the leader targets. See observers.h. */
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/service/systemd_bus.h"
#include "observers.h"
#include "runner.h"

#define QUERY_TIMEOUT_MS 2000u
#define LEADER_TARGET "ringfence-leader@"

void rf_observer_send(const struct rf_observer_report *m)
{
	struct hook_reply r = {.kind = HOOK_OBSERVED, .hook = m->finding, .epoch = m->round_ns};

	snprintf(r.from, sizeof(r.from), "%s", m->volume);
	snprintf(r.text, sizeof(r.text), "%s", m->text);
	while (!rf_runner_reply(&r))
		poll(NULL, 0, RF_OBSERVER_INTERVAL_MS);
}

static void on_leader_target(const struct rf_bus_unit *u, void *round_ns)
{
	const bool is_stopping = !strcmp(u->job, "stop");
	char volume[RF_NAME_BYTES];

	snprintf(volume, sizeof(volume), "%.*s",
		 (int)(strlen(u->name) - strlen(LEADER_TARGET ".target")),
		 u->name + strlen(LEADER_TARGET));
	if (is_stopping || !strcmp(u->active, "active"))
		rf_observer_send(&(struct rf_observer_report){
			is_stopping ? RF_TARGET_STOPPING : RF_TARGET_ACTIVE,
			*(uint64_t *)round_ns, volume, ""});
}

void rf_target_watch_main(void)
{
	while (!rf_runner.daemon_gone) {
		uint64_t round_ns = rf_boot_ns();
		sd_bus *bus = NULL;
		const bool is_complete =
			rf_bus_connect(&bus, RF_BUS_DIRECT, QUERY_TIMEOUT_MS) &&
			rf_bus_list_units(bus, (char *[]){LEADER_TARGET "*.target", NULL}, true,
					  on_leader_target, &round_ns) >= 0;

		rf_bus_close(&bus);
		rf_observer_send(&(struct rf_observer_report){
			is_complete ? RF_TARGETS_COMPLETE : RF_TARGETS_TIMED_OUT, round_ns, "",
			""});
		poll(NULL, 0, RF_OBSERVER_INTERVAL_MS);
	}
	_exit(0);
}
