/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the array test, stores its results, and reports what is known about an array. Functions
 * that return int print any error and return an exit code.
 */
#ifndef RF_TOOLS_CLI_LIB_CHECKS_ARRAY_TEST_H
#define RF_TOOLS_CLI_LIB_CHECKS_ARRAY_TEST_H

#include "array_probe.h"

#define ARRAY_REASON_BYTES 512u

/*
 * Describes the array of a device for the use and the settings of volume `v`. Without `v`,
 * array->is_pool must be set. An array that cannot be identified has an empty name.
 */
void array_describe(struct rf_array *array, const char *device,
		    const struct rf_config_volume *v);
/*
 * Tests the array on an empty LUN, and stores the results in array->test. `device` must be
 * valid on the host `second`, which may be NULL. If no second initiator is available, the
 * function returns 0, leaves array->test unchanged, and explains why in `reason`.
 */
int array_test_run(struct rf_array *array, const char *device, const struct host *second,
		   char reason[ARRAY_REASON_BYTES]);
/* Returns this host's results file with array->test added. The caller frees the text. */
char *array_test_format_results(const struct rf_array *array);
/* Replaces the results file of a host. */
int array_test_store_results(const struct host *host, const char *text);

/* Returns true if the array has no PREEMPT AND ABORT, or one that is known to miss writes. */
bool array_lacks_abort(const struct rf_array *array);
/* Adds findings to `probe` that state which writes of a fenced host are stopped. */
void array_summarize_protection(struct array_probe *probe, const struct rf_array *array);
/*
 * Adds findings to `probe` that summarize the whole description and the probe. The function
 * returns how long a takeover or an eviction waits for old writes on this array.
 */
uint32_t array_summarize(struct array_probe *probe, const struct rf_array *array,
			 uint32_t grace_ms);

#endif
