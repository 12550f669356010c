/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Lookup tables for faults and health flags, generated from fault_table.def. */
#include <string.h>

#include "fault_table.h"
#include "ringfence/control.h"

#define FAULT(id, cause, ...)                                 \
	static_assert(sizeof(cause) <= RF_METRIC_LABEL_BYTES, \
		      "a fault name is too long for a Prometheus metric label: " cause);
#define FAULT_VARIANT FAULT
#include "fault_table.def"

const struct rf_fault_type rf_fault_types[RF_FAULT_COUNT] = {
#define FAULT(id, cause, level, check, flag, alert, message, manual, summary) \
	{cause, RF_FAULT_LEVEL_##level, RF_FAULT_CHECK_##check, flag, message, summary},
#include "fault_table.def"
};

const char *const rf_fault_variant_causes[RF_FAULT_VARIANT_COUNT] = {
#define FAULT_VARIANT(id, cause, alert, manual) cause,
#include "fault_table.def"
};

const struct rf_fault_type *rf_fault_find_type(const char *cause)
{
	for (unsigned i = 0; i < RF_FAULT_COUNT; i++)
		if (!strcmp(rf_fault_types[i].cause, cause))
			return &rf_fault_types[i];
	return NULL;
}

const char *rf_health_flag_name(uint32_t flag)
{
	static const struct {
		uint32_t flag;
		const char *name;
	} flags[] = {
#define FAULT(id, cause, level, check, flag, ...) {flag, cause},
#define HEALTH_FLAG(flag, name, manual) {flag, name},
#include "fault_table.def"
	};

	for (size_t i = 0; flag && i < sizeof(flags) / sizeof(*flags); i++)
		if (flags[i].flag == flag)
			return flags[i].name;
	return NULL;
}
