/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Unit tests of daemon/faults/leaderless.c and core/wait_reason.c: for each thing that keeps a
 * volume without a leader the words that people read, and the one that programs do.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "core_harness.h"
#include "daemon/faults/leaderless.h"

#define S_NS 1000000000ull
#define DISK                                                                              \
	"the quorum disks have not answered this node yet: if that lasts, look at their " \
	"devices (`ringfence doctor`)"
#define NOW_S 1796000000u /* 2026-11-30 00:53:20 UTC */

static struct rf_leaderless_context about = {.driver = "target", .priority = 1};

static int begin(void **state)
{
	struct rf_core *c = core_joined();

	about.now_ns = c->now;
	about.unix_ns = NOW_S * S_NS;
	about.fence_error = NULL;
	about.stable_text = false;
	*state = c;
	return 0;
}

static int end(void **state)
{
	free(*state);
	return 0;
}

static void says(const struct rf_core *c, const char *word, const char *text)
{
	char got[RF_CTL_TEXT_BYTES];
	struct rf_core_wait w;

	rf_core_wait(c, 0, &w);
	assert_string_equal(rf_leaderless_reason_name(w.reason), word);
	assert_true(strlen(word) < RF_METRIC_LABEL_BYTES);
	rf_leaderless_describe(got, sizeof(got), c, &about);
	assert_string_equal(got, text);
}

static void missing_votes(void **state)
{
	struct rf_core *c = *state;

	says(c, "election", "an election is under way");
	c->now += 34 * S_NS;
	about.now_ns = c->now;
	says(c, "votes", "1 of 2 votes are there; node 2 (san-b) is silent for 34 s");
	about.stable_text = true;
	says(c, "votes", "1 of 2 votes are there; node 2 (san-b) is silent");
	about.stable_text = false;
	c->peer[2].health = RF_HEALTH_STOPPED;
	says(c, "votes",
	     "1 of 2 votes are there; node 2 (san-b) is stopped by an order: restart its "
	     "ringfenced");
}

/* Votes come and go over the network meanwhile, again and again. */
static void disks_that_fail(void **state)
{
	struct rf_core *c = *state;

	c->io.failing = 1;
	says(c, "disk", DISK);
	c->disks = 3;
	says(c, "election", "an election is under way");
}

static void exclusion_with_end_time(void **state)
{
	struct rf_core *c = *state;
	struct volume *v = &c->volume[0];

	v->role = RF_ROLE_EXCLUDING;
	says(c, "disk", DISK);
	v->exclusion.node[3].until_ns = c->now + 5 * S_NS;
	v->exclusion.node[2].until_ns = c->now + 9 * S_NS;
	says(c, "exclusion", "node 2 may still write until 00:53:30");
	v->exclusion.node[2].method = RF_WAY_ACKNOWLEDGED;
	says(c, "exclusion", "node 3 may still write until 00:53:26");
}

static void fence_reasons(void **state)
{
	struct rf_core *c = *state;
	struct volume *v = &c->volume[0];

	v->role = RF_ROLE_OPENING;
	says(c, "fence", "the fence (target) has not let this node in yet");
	v->role = RF_ROLE_FOLLOWER;
	v->local.abstains = true;
	about.fence_error = "";
	says(c, "abstains",
	     "the fence (target) cannot let this node in: it has not answered yet");
	about.fence_error = "no answer from nbd://san/";
	says(c, "abstains",
	     "the fence (target) cannot let this node in: no answer from nbd://san/");
	about.fence_error = NULL;
	says(c, "abstains", "the hook pre-campaign of this node says no");
	about.priority = 0;
	says(c, "abstains", "this node does not want to lead it (priority = 0)");
	about.priority = 1;
	v->local.abstains = false;
	v->holdoff.failures = 2;
	v->closing.cause = RF_CAUSE_GATE;
	v->holdoff.until_ns = c->now + 60 * S_NS;
	says(c, "fence-fails",
	     "the fence (target) of this node fails, see the log: it tries again at 00:54:21, "
	     "or "
	     "at `ringfence resume`");
}

static void a_hook_that_fails(void **state)
{
	struct rf_core *c = *state;
	struct volume *v = &c->volume[0];

	v->holdoff.until_ns = c->now + 60 * S_NS;
	says(c, "others-first", "this node resigned and lets others go first until 00:54:21");
	v->holdoff.failures = 1;
	v->closing.cause = RF_CAUSE_RECONCILE;
	says(c, "hook-fails",
	     "the hook reconcile of this node fails, see the log: it tries again at 00:54:21, "
	     "or "
	     "at `ringfence resume`");
}

static void records_on_the_disks(void **state)
{
	struct rf_core *c = *state;
	struct volume *v = &c->volume[0];

	v->claim.unreadable = 1;
	says(c, "damaged-record",
	     "a record on the quorum disks cannot be read: see `ringfence verify`");
	c->rollback.is_fatal = true;
	says(c, "disk-put-back",
	     "the quorum disks show less than was written: see `ringfence doctor`");
	c->rollback.is_fatal = false;
	v->claim.unreadable = 0;
	v->claim.epoch = RF_COUNT_MAX;
	v->claim.state = RF_EPOCH_RELEASED;
	says(c, "last-epoch",
	     "its epoch is the last that a record can name: see `ringfence repair`");
}

static void stop_request_names_sender(void **state)
{
	struct rf_core *c = *state;

	c->admin.is_stopped = true;
	says(c, "stopped",
	     "this node obeyed a stop order of somebody's `ringfence fence`: find out why, "
	     "then "
	     "restart ringfenced here");
	c->admin.stop_from = 2;
	says(c, "stopped",
	     "this node obeyed a stop order of node 2 (san-b): find out why, then restart "
	     "ringfenced here");
}

static void operator_settings(void **state)
{
	struct rf_core *c = *state;

	c->admin.is_unhealthy = true;
	says(c, "barred", "the health command of this node keeps it from leading");
	c->admin.is_paused = true;
	says(c, "paused", "this node is paused: `ringfence resume`");
	c->admin.is_leaving = true;
	says(c, "leaving", "ringfenced is ending on this host");
	c->admin.is_halted = true;
	says(c, "none", ""); /* it does not look any more */
}

static void a_leadership_that_does_not_end(void **state)
{
	struct rf_core *c = *state;
	struct volume *v = &c->volume[0];

	v->role = RF_ROLE_CLOSING;
	v->claim.epoch = v->leadership.epoch = 3;
	v->claim.state = RF_EPOCH_CLAIMED;
	v->claim.owner = 1;
	says(c, "drain",
	     "this node led until now, and its last writes are still in flight: look at the "
	     "device "
	     "of the volume");
	v->closing.drained = true;
	says(c, "ending",
	     "this node led until now: hooks and commands under its leadership still end");
	v->closing.work_stopped = true;
	says(c, "disk", DISK); /* its slot does not say yet that its gate is shut */
	v->claim.owner = 2;    /* another one leads already */
	v->detector.seen_ns = c->now;
	c->peer[2].incarnation = v->claim.owner_incarnation = 5;
	says(c, "none", "");
}

#define EACH(f) cmocka_unit_test_setup_teardown(f, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		EACH(missing_votes),
		EACH(disks_that_fail),
		EACH(exclusion_with_end_time),
		EACH(fence_reasons),
		EACH(a_hook_that_fails),
		EACH(records_on_the_disks),
		EACH(stop_request_names_sender),
		EACH(operator_settings),
		EACH(a_leadership_that_does_not_end),
	};

	setenv("TZ", "UTC", 1);
	tzset();
	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
