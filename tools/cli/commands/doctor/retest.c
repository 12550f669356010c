/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements `ringfence doctor --test-array`, which repeats the array test on a spare LUN. */
#include <stdlib.h>

#include "doctor.h"
#include "tools/cli/lib/checks/array_test.h"
#include "daemon/lib/area/multipath.h"
#include "daemon/lib/format/fence_caps.h"
#include "tools/cli/lib/disk/luns.h"

/* A data device can be blank and unused on this host, but the test would fence its users. */
static int check_not_configured(const struct rf_config *config, const char *device)
{
	for (const struct rf_config_volume *v = config->volume;
	     v < config->volume + config->volumes; v++)
		for (uint32_t i = 0; i < v->devices; i++)
			if (rf_block_device_number(rf_config_device(config, v, i)) ==
			    rf_block_device_number(device))
				return fail(
					RF_EXIT_UNSAFE,
					"%s: The device belongs to %s, and the test writes to "
					"its LUN. Specify a spare, empty LUN.",
					device, v->name);
	return 0;
}

static void store_results_on_hosts(const struct rf_array *array, const struct host_list *hosts)
{
	char *text = array_test_format_results(array);

	for (const struct host *h = hosts->host; h < hosts->host + hosts->count; h++)
		if (array_test_store_results(h, text))
			doctor_report(
				DOCTOR_FAIL, "array", h->name,
				"Run the command again when that host is reachable.",
				"The host has not received the results of the array test.");
	free(text);
}

/* Tests the spare LUN `device`, and stores the results for the data LUN that `array` describes.
 */
static int retest_array(struct rf_array *array, const char *device,
			const struct rf_config *config)
{
	static struct host_list hosts;
	static struct array_probe summary;
	char reason[ARRAY_REASON_BYTES] = "";
	const struct host *second = NULL;
	int rc = 0;

	hosts_list(config, &hosts);
	for (const struct host *h = hosts.host; h < hosts.host + hosts.count && !second; h++)
		second = h->is_local ? NULL : h;
	array->test = (struct rf_array_test){0};
	if (!rf_array_find_defect(array))
		rc = array_test_run(array, device, second, reason);
	if (rc)
		return rc;
	if (array->test.is_done)
		store_results_on_hosts(array, &hosts);
	else if (!rf_array_find_defect(array))
		return fail(RF_EXIT_AGAIN, "%s: Failed to test the array. %s.", device, reason);
	summary = (struct array_probe){0};
	array_summarize_protection(&summary, array);
	for (const struct array_finding *f = summary.finding;
	     f < summary.finding + summary.findings; f++)
		doctor_report(f->verdict, "array", device, *f->advice ? f->advice : NULL, "%s",
			      f->text);
	return 0;
}

int doctor_test_array(const struct rf_config *config, const char *device)
{
	static struct lun lun;
	struct rf_array spare = {0}, used;
	bool is_tested[2] = {false, false}; /* The index is 1 for the type of a pool. */
	int rc = lun_open(&lun, device) ?: check_not_configured(config, device);

	rc = rc ?: lun_check_blank(&lun.disk, NULL, 0) ?: lun_check_unused(device);
	array_describe(&spare, device, NULL);
	for (const struct rf_config_volume *v = config->volume;
	     !rc && v < config->volume + config->volumes; v++) {
		if (!rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE))
			continue;
		for (uint32_t i = 0; !rc && i < v->devices && !is_tested[v->is_pool]; i++) {
			array_describe(&used, rf_config_device(config, v, i), v);
			is_tested[v->is_pool] = rf_array_is_same(&used, &spare);
			if (is_tested[v->is_pool])
				rc = retest_array(&used, lun.shared_path, config);
		}
	}
	if (!rc && !is_tested[0] && !is_tested[1])
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: No device with a reservation comes from the same array (%s). "
			    "Specify an empty LUN of the array that holds the data.",
			    device, *spare.name ? spare.name : "unknown");
	return rc ?: doctor_print_summary();
}
