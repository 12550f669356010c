/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts values of the on-disk format and of the control protocol to names and JSON. */
#include <stdio.h>

#include "daemon/lib/format/names.h"
#include "daemon/lib/status/fault_table.h"
#include "output.h"
#include "ringfence/control.h"
#include "timing_text.h"
#include "names.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

static const char *lookup_enum_name(const char *const *table, size_t count, unsigned value)
{
	return value < count && table[value] ? table[value] : "unknown";
}

const char *area_place_name(unsigned place)
{
	static const char *const t[] = {
		[RF_PLACE_START] = "start", [RF_PLACE_END] = "end", [RF_PLACE_WHOLE] = "whole"};

	return lookup_enum_name(t, COUNT(t), place);
}

const char *quorum_rule_name(unsigned rule)
{
	static const char *const t[] = {[RF_QUORUM_MAJORITY] = "majority",
					[RF_QUORUM_SURVIVORS] = "survivors"};

	return lookup_enum_name(t, COUNT(t), rule);
}

const char *control_event_name(unsigned event)
{
	static const char *const t[] = {[RF_CTL_EV_DECISION] = "decision",
					[RF_CTL_EV_ROLE] = "role",
					[RF_CTL_EV_LEADER] = "leader",
					[RF_CTL_EV_BEGIN] = "begin",
					[RF_CTL_EV_END] = "end"};

	return lookup_enum_name(t, COUNT(t), event);
}

const char *watchdog_state_name(unsigned state)
{
	static const char *const t[] = {[RF_CTL_WATCHDOG_OFF] = "off",
					[RF_CTL_WATCHDOG_ARMED] = "armed",
					[RF_CTL_WATCHDOG_SOFT] = "soft",
					[RF_CTL_WATCHDOG_NONE] = "none",
					[RF_CTL_WATCHDOG_FIRING] = "firing"};

	return lookup_enum_name(t, COUNT(t), state);
}

const char *slot_state_name(uint32_t state)
{
	switch (state) {
	case RF_SLOT_FREE:
		return "free";
	case RF_SLOT_JOINED:
		return "joined";
	case 0:
		return "never-read";
	case 1:
		return "unreadable";
	default:
		return "unknown";
	}
}

const char *epoch_state_name(uint32_t state)
{
	switch (state) {
	case RF_EPOCH_NONE:
		return "none";
	case RF_EPOCH_CLAIMED:
		return "claimed";
	case RF_EPOCH_RELEASED:
		return "released";
	default:
		return "unknown";
	}
}

const char *mailbox_order_name(uint32_t order)
{
	switch (order) {
	case RF_ORDER_NONE:
		return "none";
	case RF_ORDER_STOP:
		return "stop";
	default:
		return "unknown";
	}
}

static const char *format_flag_names(char buf[FLAG_NAMES_BYTES], const char *const *names,
				     size_t count, uint32_t value, const char *none)
{
	size_t i, used = 0;

	if (!value)
		return none;
	buf[0] = 0;
	for (i = 0; i < 32 && used < FLAG_NAMES_BYTES; i++)
		if (value >> i & 1)
			used += (size_t)snprintf(buf + used, FLAG_NAMES_BYTES - used, "%s%s",
						 used ? "," : "",
						 i < count && names[i] ? names[i] : "unknown");
	return buf;
}

const char *format_exclusion_methods(char buf[FLAG_NAMES_BYTES], uint32_t methods)
{
	return format_flag_names(buf, rf_exclusion_method_names, RF_EXCLUSION_METHODS, methods,
				 "none");
}

const char *format_fencing_methods(char buf[FLAG_NAMES_BYTES], uint32_t methods)
{
	static const char *const names[RF_EXCLUSION_METHODS] = {"closed", "acknowledged",
								"storage", "expired"};

	return format_flag_names(buf, names, RF_EXCLUSION_METHODS, methods, "none");
}

const char *format_health_flags(char buf[FLAG_NAMES_BYTES], uint32_t health)
{
	const char *names[32];

	for (size_t i = 0; i < COUNT(names); i++)
		names[i] = rf_health_flag_name(1u << i);
	return format_flag_names(buf, names, COUNT(names), health, "good");
}

void out_timing(struct json_object *o, const struct rf_timing *t)
{
	for (int v = 0; v < RF_DRIFT; v++)
		out_int(o, timing_parameters[v].key, rf_timing_get(t, v));
	out_int(o, "epsilon_ppm", t->epsilon_ppm);
}

static int64_t round_up_to_ms(uint64_t ns)
{
	return (int64_t)((ns + RF_MS_NS - 1) / RF_MS_NS);
}

void out_failover_times(struct json_object *o, const struct rf_timing *t, uint32_t r_us,
			uint32_t rtt_us)
{
	out_int(o, "failover_expiry_ms",
		round_up_to_ms(rf_timing_failover_expiry_ns(t, r_us, rtt_us)));
	out_int(o, "failover_target_ms",
		round_up_to_ms(rf_timing_failover_target_ns(t, r_us, rtt_us)));
}

void out_timing_rules(struct json_object *o, const struct rf_timing *t, uint32_t r_us)
{
	struct json_object *a = out_array(o, "inequalities");
	char text[TIMING_TEXT_BYTES];

	for (int rule = RF_TIMING_ZERO; rule < RF_TIMING_RULES; rule++) {
		struct json_object *row = out_row(a);

		timing_format_rule(text, rule, NULL, 0);
		out_text(row, "rule", text);
		timing_format_rule(text, rule, t, r_us);
		out_text(row, "values", text);
		out_bool(row, "holds", rf_timing_rule_holds(rule, t, r_us));
		out_text(row, "reason", rf_timing_rules[rule].reason);
	}
}

void out_bitmap(struct json_object *o, const char *key, const uint8_t *map, uint32_t count,
		uint32_t first)
{
	struct json_object *a = out_array(o, key);
	uint32_t i;

	for (i = 0; i < count; i++)
		if (rf_bit_get(map, i))
			json_object_array_add(a, json_object_new_int64(i + first));
}
