/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the timings that are derived from the platform and from the settings of a SAN. */
#include <scsi/sg.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include <cmocka.h>

#include "ringfence/gate.h"
#include "tools/cli/lib/format/derive.h"
#include "tools/cli/outages.h"
#include "tools/cli/output.h"
#include "tools/cli/commands/timing/recommend.h"

static const struct rf_transport iscsi = {.links = 2,
					  .is_multipath = true,
					  .link_failure_ms = 15000,
					  .settings = "iSCSI",
					  .command_ms = 30000};

static struct derived_timing derive_with(struct timing_site site, const struct rf_transport *t)
{
	struct derived_timing d;

	timing_site_add_transport(&site, t);
	timing_derive(&site, &d);
	return d;
}

static uint32_t derive_suspect_ms(enum platform platform, unsigned links, unsigned shared)
{
	struct timing_site site = {
		.platform = platform, .heartbeat_links = links, .shared_links = shared};
	struct rf_transport t = iscsi;

	t.portals = 2;
	return derive_with(site, &t).timing.suspect_ms;
}

static void suspect_follows_platform_and_links(void **state)
{
	(void)state;
	assert_int_equal(derive_suspect_ms(PLATFORM_BARE_METAL, 1, 0), 500);
	assert_int_equal(derive_suspect_ms(PLATFORM_VIRTUAL, 1, 0), 2000);
	assert_int_equal(derive_suspect_ms(PLATFORM_EMULATED, 1, 0), 5000);
	assert_int_equal(derive_suspect_ms(PLATFORM_BARE_METAL, 1, 1), 5000);
	assert_int_equal(derive_suspect_ms(PLATFORM_BARE_METAL, 2, 1), 500);
	assert_int_equal(derive_suspect_ms(PLATFORM_BARE_METAL, 0, 0), 5000);
}

static void every_result_is_valid_during_a_stall(void **state)
{
	struct rf_transport t = iscsi;

	(void)state;
	for (int p = PLATFORM_BARE_METAL; p <= PLATFORM_EMULATED; p++)
		for (uint64_t s = 0; s <= UINT32_MAX; s = 2 * s + 1) {
			struct derived_timing d;

			t.link_failure_ms = s * 1000;
			d = derive_with((struct timing_site){.platform = p}, &t);
			assert_true(d.stall_ms >= 15000 && (d.stall_ms >= s * 1000 || s > 180));
			assert_int_equal(rf_timing_check(&d.timing, d.stall_ms * 1000),
					 RF_TIMING_OK);
			assert_true(d.timing.lease_ms >= RF_GATE_STOCK_LEASE_MS_MIN);
			assert_true(d.timing.slot_timeout_ms > d.stall_ms);
			assert_true(d.timing.isolation_ms > 15000);
		}
}

static void unknown_settings_lengthen_the_timings(void **state)
{
	struct timing_site site = {0};
	struct rf_transport t = iscsi;
	struct derived_timing d = derive_with(site, &t);

	(void)state;
	assert_int_equal(d.timing.lease_ms, 35000);
	assert_int_equal(d.timing.inflight_ms, 45000);
	t.queue_ms = RF_FLIGHT_EVER;
	assert_int_equal(derive_with(site, &t).timing.inflight_ms, 120000);
	timing_site_add_device(&site, "/dev/null");
	d = derive_with(site, &iscsi);
	assert_int_equal(d.timing.lease_ms, 65000);
	assert_int_equal(d.timing.inflight_ms, 120000);
	assert_int_equal(d.path_failover_ms, 0);
}

static void single_path_lengthens_only_in_flight(void **state)
{
	struct rf_transport t = iscsi;
	struct derived_timing d;

	(void)state;
	t.is_multipath = false;
	t.link_failure_ms = 130000;
	d = derive_with((struct timing_site){0}, &t);
	assert_int_equal(d.timing.lease_ms, 35000);
	assert_int_equal(d.timing.inflight_ms, 160000);
}

static void tune_agrees_unless_it_measured_delays(void **state)
{
	struct rf_timing derived = derive_with((struct timing_site){0}, &iscsi).timing,
			 proposed;
	struct stall_histograms stalls = {0};

	(void)state;
	assert_true(recommend_san_timing(&proposed, &derived, &derived, &stalls, 15000000));
	assert_memory_equal(&proposed, &derived, sizeof(derived));
	stalls.host.bucket[RF_METRIC_BOUNDS] = 1;
	assert_true(recommend_san_timing(&proposed, &derived, &derived, &stalls, 40000000));
	assert_true(proposed.suspect_ms > derived.suspect_ms && proposed.lease_ms > 80000);
}

static void transition_times_are_those_of_linux(void **state)
{
	/* An extended header, and two port groups with one port each. */
	uint8_t reply[32] = {[3] = 28, [4] = 0x10, [15] = 1, [27] = 1};
	uint8_t plain[28] = {[3] = 12, [5] = 0x8f, [11] = 1};
	uint8_t id[RF_NVME_IDENTIFY_BYTES] = {[342] = 10};

	(void)state;
	assert_int_equal(rf_transition_parse_alua(reply, sizeof(reply)).ms, 60000);
	assert_int_equal(rf_transition_parse_alua(reply, 16).ms, 60000);
	assert_int_equal(rf_transition_parse_alua(reply, 0).ms, 60000);
	reply[3] = 16; /* LIO has one group by default. */
	assert_int_equal(rf_transition_parse_alua(reply, 20).ms, 0);
	reply[5] = 120;
	assert_int_equal(rf_transition_parse_alua(reply, 20).ms, 120000);
	assert_int_equal(rf_transition_parse_alua(plain, 16).ms, 0);
	plain[3] = 24;
	assert_int_equal(rf_transition_parse_alua(plain, sizeof(plain)).ms, 60000);

	assert_int_equal(rf_transition_parse_ana(id).ms, 0);
	id[76] = 0x0b;
	assert_int_equal(rf_transition_parse_ana(id).ms, 20000);
}

static struct {
	unsigned unit_attentions;
	bool has_extended_header, is_path_down;
} array;

/* Answers REPORT TARGET PORT GROUPS with one group, and with 30 s in an extended header. */
int ioctl(int fd, unsigned long request, ...)
{
	static const uint8_t plain[16] = {[3] = 12, [11] = 1};
	static const uint8_t extended[20] = {[3] = 16, [4] = 0x10, [5] = 30, [15] = 1};
	struct sg_io_hdr *io;
	bool is_extended;
	size_t bytes;
	va_list ap;

	(void)fd;
	assert_int_equal(request, SG_IO);
	va_start(ap, request);
	io = va_arg(ap, struct sg_io_hdr *);
	va_end(ap);
	assert_int_equal(io->cmdp[0] << 8 | (io->cmdp[1] & 0x1f), 0xa30a);
	assert_int_equal(io->cmdp[8] << 8 | io->cmdp[9], io->dxfer_len);
	is_extended = io->cmdp[1] & 0x20;
	io->host_status = array.is_path_down;
	io->status =
		array.unit_attentions || (is_extended && !array.has_extended_header) ? 2 : 0;
	array.unit_attentions -= !!array.unit_attentions;
	bytes = is_extended ? sizeof(extended) : sizeof(plain);
	memcpy(io->dxferp, is_extended ? extended : plain, bytes);
	io->resid = (int)(io->dxfer_len - bytes);
	return 0;
}

static void alua_query_retries_and_falls_back(void **state)
{
	(void)state;
	assert_int_equal(rf_transition_query("null").ms, 0);
	array.has_extended_header = true;
	array.unit_attentions = 2;
	assert_int_equal(rf_transition_query("null").ms, 30000);
	array.unit_attentions = 100;
	assert_int_equal(rf_transition_query("null").ms, 60000);
	array.is_path_down = true;
	assert_int_equal(rf_transition_query("null").ms, 0);
}

static void lease_outlasts_a_controller_failover(void **state)
{
	struct rf_transport t = iscsi;
	struct derived_timing d;

	(void)state;
	t.transition = (struct rf_transition){60000, "ALUA"};
	d = derive_with((struct timing_site){0}, &t);
	assert_int_equal(d.timing.lease_ms, 155000);
	assert_non_null(strstr(d.reason[REASON_LEASE], "75 s (a path failover + ALUA)"));
	d = derive_with((struct timing_site){.array_pause_ms = 20000}, &t);
	assert_int_equal(d.timing.lease_ms, 45000);
	d = derive_with((struct timing_site){.array_pause_ms = 1000}, &t);
	assert_int_equal(d.timing.lease_ms, 35000);
	d = derive_with((struct timing_site){.array_pause_ms = ARRAY_PAUSE_MAX_MS}, &t);
	assert_int_equal(d.stall_ms, ARRAY_PAUSE_MAX_MS);
	assert_int_equal(rf_timing_check(&d.timing, d.stall_ms * 1000), RF_TIMING_OK);
	t.transition.ms = 510000;
	d = derive_with((struct timing_site){0}, &t);
	assert_non_null(strstr(d.reason[REASON_LEASE], "can therefore restart the service"));
}

static int64_t estimate_eviction_ms(uint32_t fence_wait_ms, const char *note)
{
	struct rf_timing timing = derive_with((struct timing_site){0}, &iscsi).timing;
	struct json_object *doc = out_doc(), *row;
	int64_t ms;

	outages_add(doc, &(struct outage_inputs){.is_pool = true,
						 .timing = &timing,
						 .fence_wait_ms = fence_wait_ms});
	assert_non_null(strstr(json_object_to_json_string(doc), note));
	assert_null(strstr(json_object_to_json_string(doc), "leader"));
	row = json_object_array_get_idx(json_object_object_get(doc, "outages"), 0);
	ms = json_object_get_int64(json_object_object_get(row, "outage_ms"));
	json_object_put(doc);
	return ms;
}

static void eviction_includes_and_names_the_wait(void **state)
{
	int64_t ms = estimate_eviction_ms(0, "\"outage_note\": null");

	(void)state;
	assert_int_equal(estimate_eviction_ms(30000, "An eviction includes a wait of 30.0 s"),
			 ms + 30000);
	assert_int_equal(estimate_eviction_ms(2000, "the grace period of 2.0 s"), ms + 2000);
}

static const char *find_hypervisor(const char *attribute, const char *text)
{
	char root[] = "/tmp/rf-dmi-XXXXXX", command[256];
	const struct hypervisor *found;

	assert_non_null(mkdtemp(root));
	snprintf(command, sizeof(command),
		 "cd %s && mkdir -p class/dmi/id && cd class/dmi/id && echo Virtual Machine "
		 ">product_name && echo %s >%s",
		 root, text, attribute);
	assert_int_equal(system(command), 0);
	found = platform_find_hypervisor(root);
	snprintf(command, sizeof(command), "rm -r %s", root);
	assert_int_equal(system(command), 0);
	return found ? found->name : "none";
}

static void firmware_names_the_hypervisor(void **state)
{
	(void)state;
	assert_string_equal(find_hypervisor("chassis_asset_tag", "None"), "Hyper-V");
	assert_string_equal(
		find_hypervisor("chassis_asset_tag", "7783-7084-3265-9085-8269-3286-77"),
		"Azure");
	assert_string_equal(find_hypervisor("sys_vendor", "Amazon EC2"), "AWS");
	assert_string_equal(find_hypervisor("product_name", "KVM"), "KVM");
	assert_string_equal(find_hypervisor("product_name", "PowerEdge R650"), "none");
}

/* Judges a host whose sysfs a shell command creates in the directory of the DMI attributes. */
static bool is_physical(enum platform detected, const char *setup)
{
	char root[] = "/tmp/rf-dmi-XXXXXX", command[256];
	bool result;

	assert_non_null(mkdtemp(root));
	snprintf(command, sizeof(command),
		 "cd %s && mkdir -p hypervisor class/dmi/id && cd class/dmi/id && %s", root,
		 setup);
	assert_int_equal(system(command), 0);
	result = platform_is_certainly_physical(detected, root);
	snprintf(command, sizeof(command), "rm -r %s", root);
	assert_int_equal(system(command), 0);
	return result;
}

static void only_known_hardware_is_certainly_physical(void **state)
{
	(void)state;
#if defined(__x86_64__) || defined(__i386__)
	assert_true(is_physical(PLATFORM_BARE_METAL, "echo HPE >sys_vendor"));
#else
	assert_false(is_physical(PLATFORM_BARE_METAL, "echo HPE >sys_vendor"));
#endif
	assert_false(is_physical(PLATFORM_VIRTUAL, "echo HPE >sys_vendor"));
	assert_false(is_physical(PLATFORM_EMULATED, "echo HPE >sys_vendor"));
	assert_false(is_physical(PLATFORM_BARE_METAL, "echo VMware, Inc. >sys_vendor"));
	assert_false(is_physical(PLATFORM_BARE_METAL, "echo QEMU >sys_vendor"));
	assert_false(is_physical(PLATFORM_BARE_METAL,
				 "echo HPE >sys_vendor && echo xen >../../../hypervisor/type"));
	assert_false(is_physical(PLATFORM_BARE_METAL, "echo >sys_vendor"));
	assert_false(is_physical(PLATFORM_BARE_METAL, "true"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(firmware_names_the_hypervisor),
		cmocka_unit_test(only_known_hardware_is_certainly_physical),
		cmocka_unit_test(suspect_follows_platform_and_links),
		cmocka_unit_test(every_result_is_valid_during_a_stall),
		cmocka_unit_test(unknown_settings_lengthen_the_timings),
		cmocka_unit_test(single_path_lengthens_only_in_flight),
		cmocka_unit_test(tune_agrees_unless_it_measured_delays),
		cmocka_unit_test(transition_times_are_those_of_linux),
		cmocka_unit_test(alua_query_retries_and_falls_back),
		cmocka_unit_test(lease_outlasts_a_controller_failover),
		cmocka_unit_test(eviction_includes_and_names_the_wait),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
