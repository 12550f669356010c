/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Numbers of the format and of the control socket as words. */
#ifndef RF_TOOLS_CLI_NAMES_H
#define RF_TOOLS_CLI_NAMES_H

#include <stdint.h>

#include "daemon/lib/format/codec.h"

struct json_object;

#define FLAG_NAMES_BYTES 160
#define RTT_ASSUMED_US 1000u /* where the network was not measured */

/* "unknown" for a value without a word; never NULL. */
const char *area_place_name(unsigned place);
const char *quorum_rule_name(unsigned rule);
/* of roles and causes: daemon/node/decision_text.h */
const char *slot_state_name(uint32_t state);
const char *epoch_state_name(uint32_t state);
const char *mailbox_order_name(uint32_t order);
const char *control_event_name(unsigned event);
const char *watchdog_state_name(unsigned state);
/* Bits as words, joined by commas; "none" or "good" without bits. */
const char *format_exclusion_methods(char buf[FLAG_NAMES_BYTES], uint32_t methods);
const char *format_health_flags(char buf[FLAG_NAMES_BYTES], uint32_t health);

/* heartbeat_ms ... epsilon_ppm */
void out_timing(struct json_object *o, const struct rf_timing *t);
/* failover_expiry_ms, failover_target_ms with these round trips of disk and network */
void out_failover_times(struct json_object *o, const struct rf_timing *t, uint32_t r_us,
			uint32_t rtt_us);
/* inequalities: each with its values, and whether it holds with a round trip of r_us */
void out_timing_rules(struct json_object *o, const struct rf_timing *t, uint32_t r_us);
/* key: array of the bits that are set, counted from `first` */
void out_bitmap(struct json_object *o, const char *key, const uint8_t *map, uint32_t bits,
		uint32_t first);

#endif
