/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parse the status line and the message responses of a gate, and format table lines. This file
 * does not need libdevmapper. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "dm.h"

static enum rf_gate_state state_of(const char *word)
{
	static const char *const words[] = {RF_GATE_STATE_WORDS};
	unsigned i;

	for (i = 0; i < RF_GATE_STATES; i++)
		if (!strcmp(words[i], word))
			return (enum rf_gate_state)i;
	return RF_GATE_OPEN; /* a word we do not know: the unsafe case is assumed */
}

static void count_refused(struct rf_dm_status *s, const char *word, uint64_t n)
{
	static const struct {
		const char *word;
		enum rf_fence_refusal as;
	} words[] = {
		{"closed", RF_FENCE_REFUSED_CLOSED},
		{"expired", RF_FENCE_REFUSED_EXPIRED},
		{"superseded", RF_FENCE_REFUSED_SUPERSEDED},
		{"revoked", RF_FENCE_REFUSED_REVOKED},
	};

	s->refused += n;
	for (size_t i = 0; i < sizeof(words) / sizeof(*words); i++)
		if (!strcmp(word, words[i].word))
			s->refused_by[words[i].as] += n;
}

static void parse_word(struct rf_dm_status *s, const char *key, const char *value)
{
	uint64_t n = strtoull(value, NULL, 10);

	if (!strcmp(key, "state"))
		s->state = state_of(value);
	else if (!strcmp(key, "why"))
		snprintf(s->why, sizeof(s->why), "%.15s", value);
	else if (!strcmp(key, "epoch"))
		s->epoch = n;
	else if (!strcmp(key, "left_ms"))
		s->left_ms = n;
	else if (!strcmp(key, "seen"))
		s->seen = n;
	else if (!strcmp(key, "in_flight"))
		s->in_flight = n;
	else if (!strcmp(key, "held"))
		s->held = n;
	else if (!strcmp(key, "admitted"))
		s->admitted = n;
	else if (!strncmp(key, "refused_", 8))
		count_refused(s, key + 8, n);
}

void rf_dm_status_parse(struct rf_dm_status *s, const char *params)
{
	char copy[1024], *word, *save = NULL;

	snprintf(copy, sizeof(copy), "%s", params);
	for (word = strtok_r(copy, " ", &save); word; word = strtok_r(NULL, " ", &save)) {
		char *eq = strchr(word, '=');

		if (!eq)
			continue;
		*eq = 0;
		parse_word(s, word, eq + 1);
	}
}

uint32_t rf_gate_count(uint64_t n)
{
	return n < UINT32_MAX ? (uint32_t)n : UINT32_MAX;
}

bool rf_gate_drained(const char *answer, uint32_t *in_flight)
{
	uint64_t n = 0;

	if (!strcmp(answer, RF_GATE_DRAINED))
		return true;
	if (sscanf(answer, RF_GATE_DRAINING " %" SCNu64, &n) == 1)
		*in_flight = rf_gate_count(n);
	return false;
}

void rf_dm_table_add(struct rf_dm_table *table, uint64_t sectors, const char *type,
		     const char *fmt, ...)
{
	struct rf_dm_target *to = &table->target[table->targets++];
	va_list ap;

	to->sectors = sectors;
	snprintf(to->type, sizeof(to->type), "%s", type);
	va_start(ap, fmt);
	vsnprintf(to->params, sizeof(to->params), fmt, ap);
	va_end(ap);
}
