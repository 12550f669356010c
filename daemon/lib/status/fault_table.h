/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Identifiers and properties of the faults and health flags that fault_table.def lists. */
#ifndef RF_DAEMON_LIB_STATUS_FAULT_TABLE_H
#define RF_DAEMON_LIB_STATUS_FAULT_TABLE_H

#include <stdint.h>

/* Faults are ordered by importance. The lowest value is the most serious fault. */
enum rf_fault {
#define FAULT(id, ...) RF_FAULT_##id,
#include "fault_table.def"
	RF_FAULT_COUNT
};

/* A set of faults is a uint64_t with one bit per fault. */
#define RF_FAULT_BIT(fault) (UINT64_C(1) << (fault))
static_assert(RF_FAULT_COUNT <= 64, "a set of faults must fit in 64 bits");

enum rf_fault_variant {
#define FAULT_VARIANT(id, ...) RF_FAULT_CAUSE_##id,
#include "fault_table.def"
	RF_FAULT_VARIANT_COUNT
};

enum rf_fault_level { RF_FAULT_LEVEL_ERROR, RF_FAULT_LEVEL_WARNING };
enum rf_fault_check { RF_FAULT_CHECK_FENCE, RF_FAULT_CHECK_HEALTH };

/* The properties of one fault. fault_table.def explains the fields. */
struct rf_fault_type {
	const char *cause;
	enum rf_fault_level level;
	enum rf_fault_check check;
	uint32_t health_flag; /* The health flag that is set while the fault is active, or 0. */
	/* The log message, or NULL if the fault's `describe` function in faults.c builds it. */
	const char *message;
	const char *summary;
};

extern const struct rf_fault_type rf_fault_types[RF_FAULT_COUNT];
extern const char *const rf_fault_variant_causes[RF_FAULT_VARIANT_COUNT];

/*
 * Look up a fault by its name. Return NULL if the fault table has no such entry. Callers must
 * accept NULL, because a daemon can report other names too: a variant of a fault, the reason
 * why a volume has no leader, or a fault of a later software version.
 */
const struct rf_fault_type *rf_fault_find_type(const char *cause);
/* Return the name of a single health flag, or NULL if the flag is not defined. */
const char *rf_health_flag_name(uint32_t flag);

#endif
