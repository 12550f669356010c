/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the outages and the users that `ringfence history` derives from the service records. */
#include <stdlib.h>
#include <string.h>

#include "support.h"
#include "tools/cli/lib/history/service_events.h"

#define SECOND_NS 1000000000ull
#define AT(s) ((1796000000ull + (s)) * SECOND_NS)

struct step {
	uint64_t at_s, epoch;
	enum rf_service_action action;
	const char *service, *state;
	const char *user; /* The user of a request, or the one expected for a change. */
	uint64_t outage_s;
};

static void check_steps(struct rf_history *entry, unsigned count, const struct step *steps)
{
	static uint8_t buffer[8192];
	struct rf_service_log log = {buffer, 0, sizeof(buffer)};
	struct history p = {.count = count, .entry = entry};

	for (const struct step *s = steps; s->epoch; s++) {
		struct rf_service_event e = {
			.unix_ns = AT(s->at_s), .epoch = s->epoch, .action = s->action};

		strcpy(e.service, s->service);
		strcpy(e.state, s->state);
		strcpy(e.user, s->action ? s->user : "");
		assert_int_equal(rf_service_log_add(&log, &e), 0);
	}
	history_load_events(&p, &log);
	history_explain_events(&p);
	for (unsigned i = 0; i < p.events || steps[i].epoch; i++) {
		const struct history_event *e = &p.event[i];

		assert_int_equal(e->e.unix_ns, AT(steps[i].at_s));
		assert_string_equal(e->request ? e->request->user : e->e.user, steps[i].user);
		if (e->e.epoch == 4 && !e->e.action)
			assert_string_equal(e->leader_change, "silence");
		assert_int_equal(e->outage_ns, steps[i].outage_s * SECOND_NS);
	}
	free(p.event);
}

static void a_request_causes_the_changes_up_to_a_stable_state(void **state)
{
	struct rf_history entry[] = {{.epoch = 1, .start_unix_ns = AT(0)}};

	(void)state;
	check_steps(entry, 1,
		    (const struct step[]){{1, 1, 0, "db", "running", "", 0},
					  {2, 1, 0, "web", "running", "", 0},
					  {10, 1, RF_ACTION_STOP, "db", "", "ann", 0},
					  {11, 1, 0, "db", "stopping", "ann", 0},
					  {12, 1, 0, "web", "restarting", "", 0},
					  {13, 1, 0, "db", "stopped", "ann", 0},
					  {15, 1, 0, "web", "running", "", 3},
					  {20, 1, RF_ACTION_START, "db", "", "bob", 0},
					  {21, 1, 0, "db", "starting", "bob", 0},
					  {25, 1, 0, "db", "running", "bob", 14},
					  {30, 1, 0, "db", "restarting", "", 0},
					  {0}});
}

static void an_outage_spans_leaders(void **state)
{
	struct rf_history entry[] = {
		{.epoch = 1,
		 .start_unix_ns = AT(0),
		 .end_unix_ns = AT(13),
		 .end_cause = RF_CAUSE_HANDOVER},
		{.epoch = 2, .start_unix_ns = AT(14), .cause = RF_CAUSE_HANDOVER},
		{.epoch = 4,
		 .start_unix_ns = AT(45),
		 .cause = RF_CAUSE_SILENCE,
		 .suspect_us = 5000000},
		{.epoch = 5,
		 .start_unix_ns = AT(65),
		 .cause = RF_CAUSE_SILENCE,
		 .suspect_us = 5000000},
	};

	(void)state;
	check_steps(entry, 4,
		    (const struct step[]){{1, 1, 0, "db", "running", "", 0},
					  {10, 1, RF_ACTION_MOVE, "", "", "ann", 0},
					  {11, 1, 0, "db", "stopping", "ann", 0},
					  {16, 2, 0, "db", "running", "ann", 5},
					  {17, 2, 0, "db", "restarting", "", 0},
					  {18, 2, 0, "db", "running", "", 1},
					  /* The leader refuses this move, and crashes later. */
					  {20, 2, RF_ACTION_MOVE, "", "", "bob", 0},
					  {47, 4, 0, "db", "running", "", 7},
					  {59, 4, RF_ACTION_FAILOVER_TEST, "", "", "eve", 0},
					  {66, 5, 0, "db", "starting", "eve", 0},
					  {68, 5, 0, "db", "running", "eve", 8},
					  {0}});
}

/* Release 0.4.0 records no events, so the service may have run in its epoch. */
static void a_leader_without_records_leaves_the_outage_unknown(void **state)
{
	struct rf_history entry[] = {
		{.epoch = 1, .start_unix_ns = AT(0), .end_unix_ns = AT(10)},
		{.epoch = 2, .start_unix_ns = AT(11), .end_unix_ns = AT(90)},
		{.epoch = 3, .start_unix_ns = AT(91)}};

	(void)state;
	check_steps(entry, 3,
		    (const struct step[]){{1, 1, 0, "db", "running", "", 0},
					  {92, 3, 0, "db", "running", "", 0},
					  {0}});
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_request_causes_the_changes_up_to_a_stable_state),
		cmocka_unit_test(an_outage_spans_leaders),
		cmocka_unit_test(a_leader_without_records_leaves_the_outage_unknown),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
