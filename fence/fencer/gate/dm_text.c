/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses the status line and the message responses of the dm-ringfence target, and formats the
 * lines of device-mapper tables. This file does not need libdevmapper.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dm.h"

static enum rf_gate_state parse_gate_state(const char *token)
{
	static const char *const names[] = {RF_GATE_STATE_WORDS};
	unsigned i;

	for (i = 0; i < RF_GATE_STATES; i++)
		if (!strcmp(names[i], token))
			return (enum rf_gate_state)i;
	/*
	 * The kernel module reported an unknown state name. To be safe, assume that the device
	 * still accepts writes.
	 */
	return RF_GATE_OPEN;
}

static void add_refused_count(struct rf_dm_status *s, const char *token, uint64_t n)
{
	static const struct {
		const char *word;
		enum rf_fence_refusal as;
	} names[] = {
		{"closed", RF_FENCE_REFUSED_CLOSED},
		{"expired", RF_FENCE_REFUSED_EXPIRED},
		{"superseded", RF_FENCE_REFUSED_SUPERSEDED},
		{"revoked", RF_FENCE_REFUSED_REVOKED},
	};

	s->refused += n;
	for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++)
		if (!strcmp(token, names[i].word))
			s->refused_by[names[i].as] += n;
}

static void parse_status_field(struct rf_dm_status *s, const char *key, const char *value)
{
	uint64_t n = strtoull(value, NULL, 10);

	if (!strcmp(key, "state"))
		s->state = parse_gate_state(value);
	else if (!strcmp(key, "why"))
		snprintf(s->close_reason, sizeof(s->close_reason), "%.15s", value);
	else if (!strcmp(key, "epoch"))
		s->epoch = n;
	else if (!strcmp(key, "left_ms"))
		s->left_ms = n;
	else if (!strcmp(key, "seen"))
		s->highest_epoch = n;
	else if (!strcmp(key, "in_flight"))
		s->in_flight = n;
	else if (!strcmp(key, "held"))
		s->held = n;
	else if (!strcmp(key, "admitted"))
		s->admitted = n;
	else if (!strncmp(key, "refused_", 8))
		add_refused_count(s, key + 8, n);
}

void rf_dm_status_parse(struct rf_dm_status *s, const char *params)
{
	char copy[1024], *token, *save = NULL;

	snprintf(copy, sizeof(copy), "%s", params);
	for (token = strtok_r(copy, " ", &save); token; token = strtok_r(NULL, " ", &save)) {
		char *eq = strchr(token, '=');

		if (!eq)
			continue;
		*eq = 0;
		parse_status_field(s, token, eq + 1);
	}
}

uint32_t rf_dm_clamp_count(uint64_t n)
{
	return n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

bool rf_dm_parse_revoke_reply(const char *response, uint32_t *in_flight)
{
	uint64_t n = 0;

	if (!strcmp(response, RF_GATE_DRAINED))
		return true;
	if (sscanf(response, RF_GATE_DRAINING " %" SCNu64, &n) == 1)
		*in_flight = rf_dm_clamp_count(n);
	return false;
}

void rf_dm_table_add(struct rf_dm_table *table, uint64_t sectors, const char *type,
		     const char *fmt, ...)
{
	struct rf_dm_target *to = &table->target[table->target_count++];
	va_list ap;

	to->sectors = sectors;
	snprintf(to->type, sizeof(to->type), "%s", type);
	va_start(ap, fmt);
	vsnprintf(to->params, sizeof(to->params), fmt, ap);
	va_end(ap);
}
