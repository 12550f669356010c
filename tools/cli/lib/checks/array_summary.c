/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Summarizes the description of an array for the plan of `init` and for `doctor`. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "array_test.h"

#define RETEST_ADVICE                                                                          \
	"Map an empty LUN of this array to all hosts, and run `ringfence doctor --test-array " \
	"LUN`"

/* Lists the commands that the array has rejected, such as "WRITE and UNMAP". */
static const char *list_rejected_commands(const struct rf_array *array, char text[64])
{
	bool has_write_same = array->test.answer[RF_ARRAY_WRITE_SAME] == RF_ARRAY_REJECTED,
	     has_unmap = array->test.answer[RF_ARRAY_UNMAP] == RF_ARRAY_REJECTED;
	char *end = stpcpy(text, rf_array_command_name(array, RF_ARRAY_WRITE));

	if (has_write_same)
		end = stpcpy(stpcpy(end, has_unmap ? ", " : " and "),
			     rf_array_command_name(array, RF_ARRAY_WRITE_SAME));
	if (has_unmap)
		strcpy(stpcpy(end, " and "), rf_array_command_name(array, RF_ARRAY_UNMAP));
	return text;
}

static void summarize_fencing(struct array_probe *probe, const struct rf_array *array)
{
	const char *defect = rf_array_find_defect(array),
		   *name = *array->name ? array->name : "of this device";
	char software[64] = "", rejected[64];

	if (array->target.software)
		snprintf(software, sizeof(software), ", which runs %s,",
			 array->target.software);
	if (defect)
		array_probe_add(probe, DOCTOR_FAIL, "Use another array",
				"The array %s%s cannot protect a %s, because %s", name,
				software, array->is_pool ? "pool" : "volume", defect);
	else if (array->test.is_done)
		array_probe_add(
			probe, DOCTOR_PASS, "",
			"The array %s%s preempted a host and then rejected its %s commands",
			name, software, list_rejected_commands(array, rejected));
	else
		array_probe_add(
			probe, DOCTOR_WARN, RETEST_ADVICE,
			"The array %s%s has not been tested with the writes of a fenced host",
			name, software);
}

static void summarize_avoided_commands(struct array_probe *probe, const struct rf_array *array)
{
	if (!array->test.is_done)
		array_probe_add(
			probe, DOCTOR_PASS, "",
			"Each host disables %s for this LUN until the array has passed the "
			"test and the host has rebooted",
			array->is_nvme ? "discards" : "WRITE SAME and UNMAP");
	else if (rf_array_must_avoid(array, RF_ARRAY_WRITE_SAME))
		array_probe_add(
			probe, DOCTOR_PASS, "",
			"The array %s WRITE SAME from a fenced host, so each host disables "
			"WRITE SAME and UNMAP for this LUN. Discards have no effect",
			!array->test.answer[RF_ARRAY_WRITE_SAME] ? "may accept" : "accepts");
	else if (rf_array_must_avoid(array, RF_ARRAY_UNMAP))
		array_probe_add(probe, DOCTOR_PASS, "",
				array->test.answer[RF_ARRAY_UNMAP]
					? "The array accepts UNMAP from a fenced host, so each "
					  "host disables discards for this LUN"
					: "The tested LUN does not support UNMAP, so each host "
					  "disables discards for this LUN. To enable them, run "
					  "`ringfence doctor --test-array` on a thin LUN, and "
					  "reboot the hosts");
}

void array_summarize_protection(struct array_probe *probe, const struct rf_array *array)
{
	summarize_fencing(probe, array);
	summarize_avoided_commands(probe, array);
}

static bool is_abort_supported(const struct rf_array *array)
{
	return !array->test.is_done || array->test.has_abort;
}

bool array_lacks_abort(const struct rf_array *array)
{
	return !is_abort_supported(array) ||
	       (array->target.may_abort_locally && !rf_array_trusts_abort(array));
}

/* Returns why an abort does not prove that old writes have ended, or NULL if it does. */
static const char *explain_wait(const struct rf_array *array)
{
	if (!is_abort_supported(array))
		return "the array does not support PREEMPT AND ABORT";
	if (rf_array_trusts_abort(array))
		return NULL;
	return array->target.may_abort_locally
		       ? "an abort on this array misses the writes that entered through "
			 "another controller"
		       : "it is unknown whether an abort on this array covers all writes";
}

/* The grace period suffices only after an abort that reaches all controllers (rule PR_WAIT). */
static uint32_t get_wait_ms(const struct rf_array *array, uint32_t grace_ms)
{
	return array_lacks_abort(array) ? MAX(grace_ms, RF_ARRAY_ABORT_MS) : grace_ms;
}

static uint32_t summarize_takeover(struct array_probe *probe, const struct rf_array *array,
				   uint32_t grace_ms)
{
	const uint32_t wait_ms = get_wait_ms(array, grace_ms);
	const char *cause = explain_wait(array);

	if (array->test.is_done && array->test.has_abort)
		array_probe_add(probe, DOCTOR_PASS, "", "The array supports PREEMPT AND ABORT");
	if (!cause)
		return 0;
	array_probe_add(probe, DOCTOR_PASS, "",
			"A takeover after a failure waits %.1f s for older writes, because %s",
			wait_ms / 1000.0, cause);
	return wait_ms;
}

static uint32_t summarize_eviction(struct array_probe *probe, const struct rf_array *array,
				   uint32_t grace_ms)
{
	uint32_t wait_ms = MAX(grace_ms, RF_ARRAY_ABORT_MS);
	const char *cause = explain_wait(array);
	char advice[192] = "";

	/* A fencer sets this limit before its host joins. */
	if (rf_array_get_write_limit_kb(array)) {
		array_probe_add(probe, DOCTOR_PASS, "",
				"An eviction uses PREEMPT and a logical unit reset, so each "
				"host limits "
				"its requests to %u KiB",
				rf_array_get_write_limit_kb(array));
		return 0;
	}
	if (rf_array_evicts_by_reset(array)) {
		array_probe_add(probe, DOCTOR_PASS, "",
				"An eviction uses PREEMPT and a logical unit reset");
		return 0;
	}
	if (!rf_array_evicts_by_abort(array) && array->is_iscsi) {
		cause = "a logical unit reset can hang this array during writes without "
			"immediate data";
		snprintf(advice, sizeof(advice),
			 "To avoid the wait, enable ImmediateData for the iSCSI sessions of "
			 "all hosts");
	} else if (!rf_array_evicts_by_abort(array)) {
		cause = "this array needs a logical unit reset, which the adapter may not "
			"forward";
		snprintf(advice, sizeof(advice),
			 "To avoid the wait, attach the LUN with this host's own iSCSI "
			 "initiator");
	} else if (!cause) {
		array_probe_add(probe, DOCTOR_PASS, "", "An eviction uses PREEMPT AND ABORT%s",
				array->test.is_done ? "" : " if the array supports it");
		return 0;
	} else {
		wait_ms = get_wait_ms(array, grace_ms);
	}
	array_probe_add(probe, *advice ? DOCTOR_WARN : DOCTOR_PASS, advice,
			"An eviction waits %.1f s for the host's writes, because %s",
			wait_ms / 1000.0, cause);
	return wait_ms;
}

uint32_t array_summarize(struct array_probe *probe, const struct rf_array *array,
			 uint32_t grace_ms)
{
	array_summarize_protection(probe, array);
	if (probe->lacks_aptpl)
		array_probe_add(
			probe, DOCTOR_WARN, "Enable APTPL on the array if possible",
			"Keys do not survive a power loss (APTPL), so no host is fenced "
			"after a restart of the array until a host registers again");
	return array->is_pool ? summarize_eviction(probe, array, grace_ms)
			      : summarize_takeover(probe, array, grace_ms);
}
