/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests when the daemon logs a volume's faults, and with which text and level
 * (daemon/health/fault_notify.c and daemon/faults/faults.c).
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "core_harness.h"
#include "daemon/faults/cluster_view.h"
#include "daemon/faults/path_monitor.h"
#include "daemon/control/server.h"
#include "daemon/hooks/dispatch.h"
#include "daemon/lib/log/log.h"
#include "daemon/faults/faults.h"
#include "daemon/node/daemon.h"
#include "daemon/health/health.h"
#include "daemon/health/network_faults.h"

#define S_NS 1000000000ull

static struct daemon d;
static struct volume_state managed;
static struct area_state member;
static struct rf_core *core;
static struct rf_timer *timer;
static uint64_t next_ns;
static void (*after_round)(void *owner);
static char said[4096];
static enum rf_log_level last_level;
static enum rf_service_status service_state;
static unsigned recoveries;

/* ---- what the daemon has around it ---- */

const struct rf_core *rf_node_core(const struct rf_node *node)
{
	(void)node;
	return core;
}

void rf_volume_core_view(const struct volume_state *m, struct rf_core_volume *view)
{
	*view = (struct rf_core_volume){.role = core->volume[m->number].role};
}

const struct rf_path_state *rf_path_monitor_get(const struct volume_state *m,
						enum rf_lun_use use)
{
	static const struct rf_path_state no_paths;

	(void)m;
	(void)use;
	return &no_paths;
}

uint64_t rf_loop_clock_ns(void)
{
	return 100 * S_NS;
}

void rf_loop_set_timer(struct rf_loop *loop, struct rf_timer *t, uint64_t at_ns)
{
	(void)loop;
	timer = t;
	next_ns = at_ns;
}

void rf_loop_set_after_round(struct rf_loop *loop, void (*call)(void *owner), void *owner)
{
	(void)loop;
	(void)owner;
	after_round = call;
}

void rf_log(enum rf_log_level level, const char *format, ...)
{
	size_t used = strlen(said);
	va_list ap;

	last_level = level;
	va_start(ap, format);
	vsnprintf(said + used, sizeof(said) - used, format, ap);
	va_end(ap);
	strncat(said, "\n", sizeof(said) - strlen(said) - 1);
}

void rf_control_broadcast_event(struct rf_control *control, struct rf_ctl_event *event)
{
	(void)control;
	(void)event;
}

void rf_hook_dispatch_fault(struct daemon *daemon, uint32_t volume,
			    const struct rf_fault_report *account)
{
	(void)daemon;
	(void)volume;
	recoveries += !account;
}

void rf_get_volume_verdict(struct rf_verdict *verdict, const struct volume_state *volume)
{
	(void)volume;
	*verdict = (struct rf_verdict){.state = service_state};
}

void rf_network_faults_poll(struct daemon *daemon, uint64_t now_ns)
{
	(void)daemon;
	(void)now_ns;
}

bool rf_network_faults_is_idle(const struct daemon *daemon)
{
	(void)daemon;
	return true;
}

/* ---- tests ---- */

static int begin(void **state)
{
	(void)state;
	core = core_joined();
	member = (struct area_state){.daemon = &d, .area.super = core->super, .joined = true};
	managed = (struct volume_state){.area_state = &member, .driver = "target"};
	d.config.volumes = d.areas = d.config.node = 1;
	strcpy(d.config.volume[0].name, "vol0");
	d.config.volume[0].priority = 1;
	d.area_state[0] = &member;
	d.volume_state = &managed;
	rf_fault_notify_attach(&d);
	return 0;
}

static int end(void **state)
{
	(void)state;
	free(core);
	return 0;
}

static void goes_on_for(uint64_t ns)
{
	uint64_t until_ns = next_ns + ns;

	said[0] = 0;
	while (next_ns < until_ns)
		timer->fire(timer, next_ns);
}

/* The fence that kept this node from leading serves again: what follows is an election. */
static void reason_ends_with_its_fault(void **state)
{
	(void)state;
	managed.fence_unavailable = core->volume[0].local.abstains = true;
	strcpy(managed.fence_error, "no answer from nbd://san/");
	managed.fence_advice = "look there";
	goes_on_for(9 * S_NS);
	assert_string_equal(said, "degraded volume=vol0 cause=fence msg=\"no answer from "
				  "nbd://san/. Look there\"\n");
	managed.fence_unavailable = core->volume[0].local.abstains = false;
	managed.fence_error[0] = 0;
	goes_on_for(S_NS);
	assert_string_equal(said, "recovered volume=vol0 cause=fence\n");
}

/* Elections come and go meanwhile: it is said once. */
static void a_reason_lasts_through_elections(void **state)
{
	(void)state;
	core->volume[0].local.abstains = true;
	goes_on_for(9 * S_NS);
	assert_string_equal(said,
			    "degraded volume=vol0 cause=abstains msg=\"no leader: The "
			    "pre-campaign hook does not allow this node to campaign.\"\n");
	core->volume[0].local.abstains = false;
	goes_on_for(S_NS);
	core->volume[0].local.abstains = true;
	goes_on_for(S_NS);
	assert_string_equal(said, "");
}

static void only_a_fault_wakes_the_daemon(void **state)
{
	(void)state;
	member.area.super.timing.heartbeat_ms = 1000;
	core->volume[0].role = RF_ROLE_ACTIVE;
	rf_fault_notify_attach(&d);
	goes_on_for(S_NS);
	after_round(&d);
	assert_true(timer->slack_ns > S_NS / 2);
	managed.fence_status_overdue = true;
	after_round(&d);
	assert_int_equal(timer->slack_ns, 0);
}

static void log_level_comes_from_fault_table(void **state)
{
	(void)state;
	managed.is_service_failing = true;
	goes_on_for(S_NS / 10);
	assert_non_null(strstr(said, "cause=service-fails"));
	assert_int_equal(last_level, RF_LOG_WARNING);
	managed.fence_status_overdue = true;
	goes_on_for(S_NS / 10);
	assert_non_null(strstr(said, "cause=fence"));
	assert_int_equal(last_level, RF_LOG_ERR);
}

static void recovery_waits_for_the_service(void **state)
{
	static struct rf_local_service service;

	(void)state;
	managed.first_service = &service;
	managed.is_service_failing = true;
	service_state = RF_STATE_DOWN;
	goes_on_for(S_NS);
	recoveries = 0;
	managed.is_service_failing = false;
	goes_on_for(S_NS);
	assert_int_equal(recoveries, 0);
	service_state = RF_STATE_UP;
	goes_on_for(S_NS);
	assert_int_equal(recoveries, 1);
}

static void slow_step_is_logged_while_it_lasts(void **state)
{
	(void)state;
	core->volume[0].role = RF_ROLE_RECONCILING;
	goes_on_for(2 * S_NS);
	assert_null(strstr(said, "slow-step"));
	goes_on_for(2 * S_NS);
	assert_string_equal(said, "slow-step volume=vol0 role=reconciling waited_ms=2000 "
				  "msg=\"This node is waiting for the reconcile hook.\"\n");
	goes_on_for(S_NS);
	assert_non_null(strstr(said, "waited_ms=4000"));
	core->volume[0].role = RF_ROLE_ACTIVE;
	goes_on_for(9 * S_NS);
	assert_string_equal(said, "");
	managed.is_service_down = managed.is_service_starting = true;
	goes_on_for(3 * S_NS);
	assert_string_equal(said, "slow-step volume=vol0 role=active waited_ms=2000 "
				  "msg=\"This node is waiting for its services to start.\"\n");
}

#define EACH(f) cmocka_unit_test_setup_teardown(f, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		EACH(reason_ends_with_its_fault),     EACH(a_reason_lasts_through_elections),
		EACH(only_a_fault_wakes_the_daemon),  EACH(log_level_comes_from_fault_table),
		EACH(recovery_waits_for_the_service), EACH(slow_step_is_logged_while_it_lasts),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
