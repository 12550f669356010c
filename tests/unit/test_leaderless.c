/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests daemon/faults/leaderless.c and daemon/core/wait_reason.c. For each reason why a volume
 * has no leader, the tests check the message for people and the keyword for programs.
 */
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "core_harness.h"
#include "daemon/faults/leaderless.h"

#define S_NS 1000000000ull
#define DISK                                                                             \
	"This node is waiting for the quorum disks to respond. If this persists, check " \
	"the devices and run `ringfence doctor`."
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

	says(c, "election", "An election is in progress.");
	c->now += 34 * S_NS;
	about.now_ns = c->now;
	says(c, "votes",
	     "1 of 2 votes required for a quorum are available. Node 2 (san-b) has not "
	     "responded for 34 s");
	about.stable_text = true;
	says(c, "votes",
	     "1 of 2 votes required for a quorum are available. Node 2 (san-b) has not "
	     "responded");
	about.stable_text = false;
	c->peer[2].health = RF_HEALTH_STOPPED;
	says(c, "votes",
	     "1 of 2 votes required for a quorum are available. Node 2 (san-b) was ordered to "
	     "stop (see `ringfence fence`). Restart ringfenced on that node");
}

/* Votes come and go over the network meanwhile, again and again. */
static void disks_that_fail(void **state)
{
	struct rf_core *c = *state;

	c->io.failing = 1;
	says(c, "disk", DISK);
	c->disks = 3;
	says(c, "election", "An election is in progress.");
}

static void exclusion_with_end_time(void **state)
{
	struct rf_core *c = *state;
	struct volume *v = &c->volume[0];

	v->role = RF_ROLE_EXCLUDING;
	says(c, "disk", DISK);
	v->exclusion.node[3].until_ns = c->now + 5 * S_NS;
	v->exclusion.node[2].until_ns = c->now + 9 * S_NS;
	says(c, "exclusion", "Node 2 may still be writing, so this node waits until 00:53:30.");
	v->exclusion.node[2].method = RF_WAY_ACKNOWLEDGED;
	says(c, "exclusion", "Node 3 may still be writing, so this node waits until 00:53:26.");
}

static void fence_reasons(void **state)
{
	struct rf_core *c = *state;
	struct volume *v = &c->volume[0];

	v->role = RF_ROLE_OPENING;
	says(c, "fence", "This node is waiting for the fence (target) to grant write access.");
	v->role = RF_ROLE_FOLLOWER;
	v->local.abstains = true;
	about.fence_error = "";
	says(c, "abstains",
	     "The fence (target) is unavailable: The fencer has not responded yet.");
	about.fence_error = "no answer from nbd://san/";
	says(c, "abstains", "The fence (target) is unavailable: no answer from nbd://san/");
	about.fence_error = NULL;
	says(c, "abstains", "The pre-campaign hook does not allow this node to campaign.");
	about.priority = 0;
	says(c, "abstains",
	     "This node never campaigns to lead the volume because its configuration has "
	     "priority = 0 for the volume.");
	about.priority = 1;
	v->local.abstains = false;
	v->holdoff.failures = 2;
	v->closing.cause = RF_CAUSE_GATE;
	v->holdoff.until_ns = c->now + 60 * S_NS;
	says(c, "fence-fails",
	     "The fence (target) failed on this node. The node tries to become leader again "
	     "at 00:54:21. Check the "
	     "log. Run `ringfence resume` to retry now.");
}

static void a_hook_that_fails(void **state)
{
	struct rf_core *c = *state;
	struct volume *v = &c->volume[0];

	v->holdoff.until_ns = c->now + 60 * S_NS;
	says(c, "others-first",
	     "This node resigned as leader and does not campaign until 00:54:21, so that "
	     "another node "
	     "can take over.");
	v->holdoff.failures = 1;
	v->closing.cause = RF_CAUSE_RECONCILE;
	says(c, "hook-fails",
	     "The reconcile hook failed on this node. The node tries to become leader again "
	     "at 00:54:21. Check the "
	     "log. Run `ringfence resume` to retry now.");
}

static void records_on_the_disks(void **state)
{
	struct rf_core *c = *state;
	struct volume *v = &c->volume[0];

	v->claim.unreadable = 1;
	says(c, "damaged-record",
	     "A record on the quorum disks is corrupt or unreadable. Run `ringfence verify`.");
	c->rollback.is_fatal = true;
	says(c, "disk-put-back",
	     "The quorum disks were rolled back and have lost recent writes, for example "
	     "because a snapshot was restored. "
	     "Run `ringfence doctor`.");
	c->rollback.is_fatal = false;
	v->claim.unreadable = 0;
	v->claim.epoch = RF_COUNT_MAX;
	v->claim.state = RF_EPOCH_RELEASED;
	says(c, "last-epoch",
	     "The epoch number of the volume has reached its maximum. See "
	     "ringfence-repair(8).");
}

static void stop_request_names_sender(void **state)
{
	struct rf_core *c = *state;

	c->admin.is_stopped = true;
	says(c, "stopped",
	     "This node was fenced by a stop request from `ringfence fence`. Find out why, "
	     "then restart ringfenced on this host.");
	c->admin.stop_from = 2;
	says(c, "stopped",
	     "This node was fenced by a stop request from node 2 (san-b). Find out why, then "
	     "restart ringfenced on this host.");
}

static void operator_settings(void **state)
{
	struct rf_core *c = *state;

	c->admin.is_unhealthy = true;
	says(c, "barred",
	     "This node does not campaign because its health command fails or its gateway does "
	     "not reply. `ringfence status` names the cause.");
	c->admin.is_paused = true;
	says(c, "paused",
	     "This node is paused. Run `ringfence resume`, or `ringfence admit` after a "
	     "drain.");
	c->admin.is_leaving = true;
	says(c, "leaving", "ringfenced is shutting down on this host.");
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
	     "This node was the leader, and its last writes are still in flight. Check the "
	     "volume's device and its paths.");
	v->closing.drained = true;
	says(c, "ending",
	     "This node was the leader and is waiting for its hooks and commands to stop.");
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
