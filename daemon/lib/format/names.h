/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts numeric values in records and in the control protocol to the names that are shown to
 * users.
 */
#ifndef RF_DAEMON_LIB_FORMAT_NAMES_H
#define RF_DAEMON_LIB_FORMAT_NAMES_H

#include <stdint.h>

/* These functions return the static name of an RF_CAUSE_* or enum rf_role value, or "unknown".
 */
const char *rf_cause_name(uint32_t cause);
const char *rf_role_name(uint32_t role);
/* Returns the static name of an RF_MODE_* value. */
const char *rf_lock_mode_name(uint32_t mode);

/*
 * The names of the methods by which a node can be fenced, indexed by the bit number of
 * RF_WAY_*.
 */
#define RF_EXCLUSION_METHODS 4u
extern const char *const rf_exclusion_method_names[RF_EXCLUSION_METHODS];

#endif
