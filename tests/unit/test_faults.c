/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the fault table and daemon/faults/faults.c. The tests iterate over the table, so they
 * fail for a row that has no detector or no text. Mocks of the core's views replace the
 * core.
 */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/faults/faults.h"
#include "daemon/faults/path_monitor.h"
#include "daemon/faults/takeover.h"
#include "daemon/lib/format/timing.h"
#include "daemon/node/daemon.h"
#include "support.h"

static struct daemon daemon_state;
static struct area_state area;
static struct volume_state volumes[2];
static struct rf_core_self core_self;
static struct rf_core_volume core_volume;
static uint64_t clock_ns;
static bool is_peer_lost, is_lock_io_hung;
static struct rf_path_state paths[2][RF_LUN_USES];

const struct rf_path_state *rf_path_monitor_get(const struct volume_state *m,
						enum rf_lun_use use)
{
	return &paths[m->number][use];
}

const struct rf_core *rf_node_core(const struct rf_node *node)
{
	(void)node;
	return NULL;
}

uint64_t rf_loop_clock_ns(void)
{
	return clock_ns;
}

void rf_core_volume(const struct rf_core *core, uint32_t volume, struct rf_core_volume *out)
{
	(void)core;
	(void)volume;
	*out = core_volume;
}

void rf_core_self(const struct rf_core *core, struct rf_core_self *out)
{
	(void)core;
	*out = core_self;
}

void rf_core_peer(const struct rf_core *core, uint32_t node, struct rf_core_peer *out)
{
	(void)core;
	*out = (struct rf_core_peer){.lost = is_peer_lost && node == 2, .host = "san-b"};
	out->state = node == 3 ? RF_SLOT_FREE : RF_SLOT_JOINED;
}

void rf_core_wait(const struct rf_core *core, uint32_t volume, struct rf_core_wait *out)
{
	(void)core;
	*out = (struct rf_core_wait){.reason = volumes[volume].leaderless_reason};
}

bool rf_core_is_lock_io_hung(const struct rf_core *core)
{
	(void)core;
	return is_lock_io_hung;
}

static int reset_daemon(void **state)
{
	static const struct rf_maintenance maintenance = {.reason = "new \"switch\""};

	(void)state;
	is_peer_lost = is_lock_io_hung = false;
	clock_ns = 1;
	core_volume = (struct rf_core_volume){0};
	memset(paths, 0, sizeof(paths));
	core_self = (struct rf_core_self){.disks = 1, .maintenance = &maintenance};
	area = (struct area_state){.daemon = &daemon_state, .joined = true};
	area.area.super.id.nodes = 3;
	area.area.path[0] = UINT32_MAX;
	volumes[0] = (struct volume_state){.area_state = &area};
	volumes[1] = (struct volume_state){.area_state = &area, .number = 1};
	memset(&daemon_state, 0, sizeof(daemon_state));
	daemon_state.config.volumes = 2;
	daemon_state.config.node = 1;
	daemon_state.volume_state = volumes;
	rf_takeover_on_reply(&volumes[1], &(struct rf_fence_reply){.verb = RF_FENCE_GRANT});
	return 0;
}

/* Let the fence of volume 1 fail once a second in epoch 5. */
static void fail_evictions(int error, const char *text, unsigned count)
{
	struct rf_fence_reply r = {
		.verb = RF_FENCE_EVICT, .epoch = 5, .result = RF_FENCE_FAILED, .error = error};

	strcpy(r.text, text);
	while (count--) {
		clock_ns += 1000 * RF_MS_NS;
		rf_takeover_on_reply(&volumes[1], &r);
	}
}

/* Set the flag of a fault. Most flags belong to the core. */
static void inject_flag(enum rf_fault fault)
{
	if (rf_fault_types[fault].health_flag > UINT16_MAX)
		fail_msg("%s: add a case to inject_fault()", rf_fault_types[fault].cause);
	core_self.health |= rf_fault_types[fault].health_flag;
	area.leftover_key_node =
		fault == RF_FAULT_LEFTOVER_KEY ? 3 : 2; /* Node 2 has returned. */
	area.is_lock_table_full = fault == RF_FAULT_LOCKS_FULL;
	if (fault == RF_FAULT_REHEARSAL)
		volumes[1].takeover =
			(struct rf_takeover_record){.rehearsal = RF_OBSTACLE_CANNOT_START,
						    .error.text = "Unmask the unit."};
	if (fault == RF_FAULT_SERVICE_AT_RISK) {
		static struct rf_local_service service = {
			.report.name = "db", .finding.kind = RF_FINDING_OTHER_FILES};

		service.finding_since_ns = rf_loop_clock_ns() - 11000000000ull;
		volumes[1].first_service = &service;
	}
	if (fault == RF_FAULT_LUN_STALLED)
		paths[1][RF_LUN_DATA].stalled_lun = "/dev/mapper/data";
	if (fault == RF_FAULT_LOCKS_BLOCKED) {
		area.area.super.incompat = RF_INCOMPAT_POOL;
		area.area.super.id.nodes = 1;
		volumes[1].role = RF_ROLE_ACTIVE;
		is_lock_io_hung = true;
	}
	if (fault == RF_FAULT_LEFTOVER)
		strcpy(volumes[1].leftover, "The end of epoch 5 waits for the mount /srv.");
	if (fault == RF_FAULT_BROKEN_HOOK)
		strcpy(volumes[1].takeover.warning.text, "Correct the mode.");
	if (fault == RF_FAULT_ARRAY_LOSES_KEYS)
		volumes[1].capabilities |= RF_FENCE_LOSES_KEYS;
	if (fault == RF_FAULT_ARRAY_UNTESTED)
		volumes[1].capabilities |= RF_FENCE_UNTESTED;
}

/* Create the condition of a fault on volume 1. */
static void inject_fault(enum rf_fault fault)
{
	switch (fault) {
	case RF_FAULT_LEADERLESS:
		volumes[1].leaderless_reason = RF_WAIT_PAUSED;
		break;
	case RF_FAULT_FENCE:
		volumes[1].fence_status_overdue = true;
		break;
	case RF_FAULT_TAKEOVER:
		fail_evictions(EBUSY, "The device has a foreign reservation", 3);
		break;
	case RF_FAULT_AREA_OVERWRITTEN:
		core_self.disks_bad = core_self.disks_overwritten = 1;
		break;
	case RF_FAULT_DISK_NOT_SHARED:
		core_self.unshared_node = 2;
		break;
	case RF_FAULT_QUORUM_DISK:
		core_self.disks_bad = 1;
		break;
	case RF_FAULT_UNSAFE_FENCE:
		rf_unsafe_set(&volumes[1], RF_UNSAFE_DRIVER, "Add a gate.");
		break;
	case RF_FAULT_SERVICE_CHECK:
		volumes[1].is_service_failing = true;
		break;
	case RF_FAULT_NODE_SILENT:
		is_peer_lost = true;
		break;
	case RF_FAULT_DEVICE_MISSING:
		volumes[1].missing_count = 1;
		break;
	case RF_FAULT_PATH_LOST:
		paths[1][RF_LUN_QUORUM].degraded_device = "/dev/mapper/quorum";
		break;
	case RF_FAULT_SINGLE_PATH:
		strcpy(area.single_path.text, "Use the multipath device.");
		break;
	case RF_FAULT_MULTICAST_LOSS:
		strcpy(area.multicast_fault, "Node 2 does not receive multicast.");
		break;
	case RF_FAULT_LOCAL_NETWORK:
		strcpy(area.local_network_fault, "Check this host.");
		break;
	case RF_FAULT_NO_NETWORK:
		strcpy(area.network_fault, "Check this host.");
		break;
	case RF_FAULT_MEMORY_LIMIT:
		strcpy(area.daemon->memory_fault, "Check this host.");
		break;
	case RF_FAULT_RUN_FULL:
		strcpy(area.daemon->run_fault, "Check this host.");
		break;
	case RF_FAULT_CONFIG_INVALID:
		strcpy(area.daemon->config_fault, "Check this host.");
		break;
	case RF_FAULT_HOST_RENAMED:
		strcpy(area.daemon->name_fault, "Check this host.");
		break;
	case RF_FAULT_KEY_MISMATCH:
		area.key_mismatch_until_ns = UINT64_MAX;
		break;
	case RF_FAULT_TIMINGS_TOO_SHORT:
		area.timings_too_short = true;
		break;
	case RF_FAULT_HELPER_DIED:
		daemon_state.helper_died = true;
		break;
	default:
		inject_flag(fault);
	}
}

static void every_fault_is_detected_and_described(void **state)
{
	for (unsigned i = 0; i < RF_FAULT_COUNT; i++) {
		const struct rf_fault_type *type = &rf_fault_types[i];
		struct rf_fault_report report;

		reset_daemon(state);
		assert_int_equal(rf_faults_detect(&daemon_state, 1), 0);
		assert_int_equal(rf_faults_get_health(&area), 0);
		inject_fault(i);
		if (rf_faults_detect(&daemon_state, 1) != RF_FAULT_BIT(i))
			fail_msg("%s is not detected, or not as the only fault", type->cause);
		assert_int_equal(rf_faults_get_health(&area),
				 type->health_flag ?: rf_faults_get_health_flag(i));

		rf_faults_describe(&report, &daemon_state, 1, i);
		assert_string_equal(report.cause,
				    i == RF_FAULT_LEADERLESS ? "paused" : type->cause);
		/* The log treats an empty text as recovery, and encloses the text in quotes. */
		if (!report.text[0] || strchr(report.text, '"'))
			fail_msg("%s has an invalid text: %s", type->cause, report.text);
		if (type->message)
			assert_string_equal(report.text, type->message);
	}
}

static void write_errors_name_their_cause(void **state)
{
	struct rf_fault_report report;

	reset_daemon(state);
	inject_fault(RF_FAULT_QUORUM_DISK);
	core_self.write_error[0] = ENOSPC;
	rf_faults_describe(&report, &daemon_state, 1, RF_FAULT_QUORUM_DISK);
	assert_non_null(strstr(report.text, "thin pool"));
	core_self.write_error[0] = EBUSY;
	rf_faults_describe(&report, &daemon_state, 1, RF_FAULT_QUORUM_DISK);
	assert_non_null(strstr(report.text, "mounted device"));
}

static void names_and_flags_are_unique(void **state)
{
	uint32_t flags = 0;

	(void)state;
	for (unsigned i = 0; i < RF_FAULT_COUNT; i++)
		assert_ptr_equal(rf_fault_find_type(rf_fault_types[i].cause),
				 &rf_fault_types[i]);
	for (unsigned i = 0; i < RF_FAULT_VARIANT_COUNT; i++)
		assert_null(rf_fault_find_type(rf_fault_variant_causes[i]));
#define HEALTH_FLAG(flag, name, manual)                               \
	if (flag) {                                                   \
		assert_int_equal(__builtin_popcount(flag), 1);        \
		assert_false(flags & (flag));                         \
		assert_string_equal(rf_health_flag_name(flag), name); \
		flags |= (flag);                                      \
	}
#define FAULT(id, cause, level, check, flag, ...) HEALTH_FLAG(flag, cause, "")
#include "daemon/lib/status/fault_table.def"
	assert_null(rf_health_flag_name(0));
}

static void volume_fault_affects_only_its_volume(void **state)
{
	(void)state;
	inject_fault(RF_FAULT_UNSAFE_FENCE);
	inject_fault(RF_FAULT_NODE_SILENT);
	core_self.health = RF_HEALTH_UNSAFE; /* the core announces it for the whole node */
	assert_int_equal(rf_faults_detect(&daemon_state, 0),
			 RF_FAULT_BIT(RF_FAULT_NODE_SILENT));
	area.joined = false;
	assert_int_equal(rf_faults_detect(&daemon_state, 1), 0);
}

static void fault_that_explains_missing_leader_replaces_it(void **state)
{
	(void)state;
	volumes[1].leaderless_reason = RF_WAIT_FENCE;
	inject_fault(RF_FAULT_HOST_CHECK);
	assert_true(rf_faults_detect(&daemon_state, 1) & RF_FAULT_BIT(RF_FAULT_LEADERLESS));
	inject_fault(RF_FAULT_UNSAFE_FENCE);
	assert_false(rf_faults_detect(&daemon_state, 1) & RF_FAULT_BIT(RF_FAULT_LEADERLESS));
}

/* Commands compare this prefix, so that they do not report a missing leader twice. */
static void missing_leader_has_prefix(void **state)
{
	struct rf_fault_report report;

	(void)state;
	inject_fault(RF_FAULT_LEADERLESS);
	rf_faults_describe(&report, &daemon_state, 1, RF_FAULT_LEADERLESS);
	assert_memory_equal(report.text, "no leader: ", 11);
}

static void quorum_disk_fault_has_variants(void **state)
{
	struct rf_fault_report report;

	(void)state;
	core_self.health = RF_HEALTH_READ_FAILING;
	assert_int_equal(rf_faults_detect(&daemon_state, 0),
			 RF_FAULT_BIT(RF_FAULT_QUORUM_DISK));
	rf_faults_describe(&report, &daemon_state, 0, RF_FAULT_QUORUM_DISK);
	assert_string_equal(report.cause, "disk-errors");

	core_self.health = 0;
	area.heartbeat_stall_logged = true;
	assert_int_equal(rf_faults_detect(&daemon_state, 0),
			 RF_FAULT_BIT(RF_FAULT_QUORUM_DISK));
	assert_int_equal(rf_faults_get_health(&area), RF_CTL_HEALTH_STILL);
	rf_faults_describe(&report, &daemon_state, 0, RF_FAULT_QUORUM_DISK);
	assert_string_equal(report.cause, "heartbeat");
}

static void takeover_may_wait_for_abort_and_grace(void **state)
{
	struct rf_fault_report report;

	(void)state;
	area.area.super.timing.grace_ms = 10000;
	fail_evictions(EIO, "A path has failed", 1);
	for (unsigned i = 0; i < 35; i++) {
		fail_evictions(EINPROGRESS, "The abort is running.", 1);
		fail_evictions(ETIMEDOUT, "timed out", 1);
	}
	assert_int_equal(rf_faults_detect(&daemon_state, 1), 0);
	fail_evictions(ETIMEDOUT, "timed out", 4);
	assert_int_equal(rf_faults_detect(&daemon_state, 1), RF_FAULT_BIT(RF_FAULT_TAKEOVER));
	rf_faults_describe(&report, &daemon_state, 1, RF_FAULT_TAKEOVER);
	assert_non_null(strstr(report.text, "failing for 74 s: The abort is running. Fix"));
}

static void old_failure_does_not_count_for_next_takeover(void **state)
{
	(void)state;
	fail_evictions(EIO, "A path has failed", 1);
	clock_ns += 3600000 * RF_MS_NS;
	fail_evictions(EINPROGRESS, "The abort is running", 20);
	assert_int_equal(rf_faults_detect(&daemon_state, 1), 0);
}

static void takeover_fault_stays_until_another_node_succeeds(void **state)
{
	(void)state;
	inject_fault(RF_FAULT_TAKEOVER);
	core_volume =
		(struct rf_core_volume){.epoch = 6, .has_leader = true, .fenced_below = 4};
	assert_true(rf_is_takeover_failing(&volumes[1]));
	core_volume.fenced_below = 6;
	assert_false(rf_is_takeover_failing(&volumes[1]));

	core_volume = (struct rf_core_volume){.epoch = 6};
	clock_ns += 3600000 * RF_MS_NS;
	assert_true(rf_is_takeover_failing(&volumes[1]));
	core_volume.has_leader = true; /* A leader with a gate declares no opened epoch. */
	assert_false(rf_is_takeover_failing(&volumes[1]));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(write_errors_name_their_cause),
		cmocka_unit_test(every_fault_is_detected_and_described),
		cmocka_unit_test(names_and_flags_are_unique),
		cmocka_unit_test_setup(volume_fault_affects_only_its_volume, reset_daemon),
		cmocka_unit_test_setup(fault_that_explains_missing_leader_replaces_it,
				       reset_daemon),
		cmocka_unit_test_setup(missing_leader_has_prefix, reset_daemon),
		cmocka_unit_test_setup(quorum_disk_fault_has_variants, reset_daemon),
		cmocka_unit_test_setup(takeover_may_wait_for_abort_and_grace, reset_daemon),
		cmocka_unit_test_setup(old_failure_does_not_count_for_next_takeover,
				       reset_daemon),
		cmocka_unit_test_setup(takeover_fault_stays_until_another_node_succeeds,
				       reset_daemon),
	};

	cmocka_set_message_output(CM_OUTPUT_TAP);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
