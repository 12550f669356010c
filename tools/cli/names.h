/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts values of the on-disk format and of the control protocol to names and JSON. */
#ifndef RF_TOOLS_CLI_NAMES_H
#define RF_TOOLS_CLI_NAMES_H

#include <stdint.h>

#include "daemon/lib/format/codec.h"

struct json_object;

#define FLAG_NAMES_BYTES 160
/* The network round-trip time that is assumed if none was measured. */
#define RTT_ASSUMED_US 1000u

/* These functions return the name of a value, or "unknown". They never return NULL. */
const char *area_place_name(unsigned place);
const char *quorum_rule_name(unsigned rule);
const char *slot_state_name(uint32_t state);
const char *epoch_state_name(uint32_t state);
const char *mailbox_order_name(uint32_t order);
const char *control_event_name(unsigned event);
const char *watchdog_state_name(unsigned state);
/*
 * These functions return the names of the set flags, separated by commas. If no flag is set,
 * format_exclusion_methods() returns "none" and format_health_flags() returns "good".
 */
const char *format_exclusion_methods(char buf[FLAG_NAMES_BYTES], uint32_t methods);
/* Does the same for people. It shows "storage" for "aborted", which not every array can do. */
const char *format_fencing_methods(char buf[FLAG_NAMES_BYTES], uint32_t methods);
const char *format_health_flags(char buf[FLAG_NAMES_BYTES], uint32_t health);

/* Adds one key for each timing parameter to a JSON object. */
void out_timing(struct json_object *o, const struct rf_timing *t);
/*
 * Computes the worst-case failover times and adds them to a JSON object. `r_us` is the disk
 * latency and `rtt_us` is the network round-trip time, both in microseconds.
 */
void out_failover_times(struct json_object *o, const struct rf_timing *t, uint32_t r_us,
			uint32_t rtt_us);
/*
 * Adds the array "inequalities" to a JSON object. Each element describes one constraint that
 * the timing settings must satisfy, and states whether they do so at a disk latency of `r_us`
 * microseconds.
 */
void out_timing_rules(struct json_object *o, const struct rf_timing *t, uint32_t r_us);
/*
 * Adds an array to a JSON object that lists the positions of the set bits in a bitmap.
 * Positions are counted from `first`.
 */
void out_bitmap(struct json_object *o, const char *key, const uint8_t *map, uint32_t bits,
		uint32_t first);

#endif
