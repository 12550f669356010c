/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Formats the protocol core's decisions as text, using the table in decision.def. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "decision_text.h"
#include "daemon/lib/format/fence_caps.h"
#include "daemon/lib/format/names.h"

struct decision_info {
	const char *name, *a, *b, *description;
	char level;
};

static const struct decision_info decision_table[RF_DECISION_COUNT] = {
#define LEVEL_d 'd'
#define LEVEL_i 'i'
#define LEVEL_w 'w'
#define LEVEL_e 'e'
/*
 * Build a table entry from each line of decision.def. `a` and `b` are the names of two log
 * fields. An unused field is written as "" there, so its stringified name in this table starts
 * with a double quote.
 */
#define RF_DECISION(code, name, level, a, b, words) \
	[RF_DECISION_##code] = {#name, #a, #b, words, LEVEL_##level},
#include "daemon/core/decision.def"
#undef RF_DECISION
};

char rf_decision_level(uint32_t code)
{
	return code < RF_DECISION_COUNT ? decision_table[code].level : 'e';
}

const char *rf_decision_description(uint32_t code)
{
	return code < RF_DECISION_COUNT
		       ? decision_table[code].description
		       : "Internal error: the protocol core reported an unknown decision code.";
}

bool rf_decision_has_disk(uint32_t code)
{
	return code < RF_DECISION_COUNT && !strcmp(decision_table[code].a, "disk");
}

static const char *const join_reasons[RF_JOIN_REASONS] = {
	[RF_JOIN_FOR_DISKS] = "disks",           [RF_JOIN_FOR_OLD_WRITES] = "old-writes",
	[RF_JOIN_FOR_OLD_GATES] = "old-gates",   [RF_JOIN_FOR_OLD_LEASE] = "old-lease",
	[RF_JOIN_FOR_SLOT_CHECK] = "slot-check",
};

const char *rf_impairment_name(uint64_t kind)
{
	static const char *const names[RF_IMPAIRMENTS] = {
		[RF_IMPAIRED_DISKS] = "quorum-paths",  [RF_IMPAIRED_DEVICE] = "data-paths",
		[RF_IMPAIRED_FENCE] = "fence",         [RF_IMPAIRED_CARRIER] = "carrier",
		[RF_IMPAIRED_PARTITION] = "partition", [RF_IMPAIRED_START] = "service-start",
		[RF_IMPAIRED_SERVICE] = "service",     [RF_IMPAIRED_GATEWAY] = "gateway",
		[RF_IMPAIRED_HOST] = "host-check",
	};

	return kind < RF_IMPAIRMENTS ? names[kind] : "?";
}

struct line_buffer {
	char *at;
	size_t left; /* Remaining space in bytes, including the terminating NUL. */
	size_t used;
};

__attribute__((format(printf, 2, 3))) static void append_to_line(struct line_buffer *l,
								 const char *format, ...)
{
	va_list ap;
	int n;

	va_start(ap, format);
	n = vsnprintf(l->at, l->left, format, ap);
	va_end(ap);
	if (n < 0 || !l->left)
		return;
	if ((size_t)n >= l->left)
		n = (int)l->left - 1;
	l->at += n;
	l->left -= (size_t)n;
	l->used += (size_t)n;
}

void rf_format_exclusion_methods(char *out, size_t bytes, uint32_t methods)
{
	struct line_buffer l = {out, bytes, 0};

	if (bytes)
		*out = 0;
	for (unsigned i = 0; i < RF_EXCLUSION_METHODS; i++)
		if (methods >> i & 1)
			append_to_line(&l, "%s%s", l.used ? "+" : "",
				       rf_exclusion_method_names[i]);
	if (!l.used)
		append_to_line(&l, "none");
}

static bool has_prefix(const char *s, const char *affix)
{
	return !strncmp(s, affix, strlen(affix));
}

static bool has_suffix(const char *s, const char *affix)
{
	size_t n = strlen(s), m = strlen(affix);

	return n >= m && !strcmp(s + n - m, affix);
}

static void append_milliseconds(struct line_buffer *l, int64_t ns)
{
	int64_t us = ns / 1000;
	const char *sign = us < 0 ? "-" : "";

	if (us < 0)
		us = -us;
	if (us % 1000)
		append_to_line(l, "%s%" PRId64 ".%03" PRId64, sign, us / 1000, us % 1000);
	else
		append_to_line(l, "%s%" PRId64, sign, us / 1000);
}

static void append_decision_field(struct line_buffer *l, const char *name, uint64_t value)
{
	char text[64];

	if (*name == '"')
		return;
	append_to_line(l, " %s=", name);
	if (has_suffix(name, "_ms")) {
		append_milliseconds(l, (int64_t)value);
	} else if (has_prefix(name, "cause")) {
		append_to_line(
			l, "%s",
			rf_cause_name(value > UINT32_MAX ? UINT32_MAX : (uint32_t)value));
	} else if (has_prefix(name, "role")) {
		append_to_line(l, "%s",
			       rf_role_name(value > UINT32_MAX ? UINT32_MAX : (uint32_t)value));
	} else if (has_prefix(name, "fenced")) {
		append_to_line(l, "%s", rf_fence_kind_name((uint32_t)value));
	} else if (has_prefix(name, "waits_for")) {
		append_to_line(l, "%s", value < RF_JOIN_REASONS ? join_reasons[value] : "?");
	} else if (!strcmp(name, "impairment")) {
		append_to_line(l, "%s", rf_impairment_name(value));
	} else if (has_prefix(name, "way")) {
		rf_format_exclusion_methods(text, sizeof(text), (uint32_t)value);
		append_to_line(l, "%s", text);
	} else if (!strcmp(name, "incarnation")) {
		append_to_line(l, "%016" PRIx64, value);
	} else if (!strcmp(name, "status") || !strcmp(name, "error")) {
		append_to_line(l, "%" PRId64, (int64_t)value);
	} else {
		append_to_line(l, "%" PRIu64, value);
	}
}

size_t rf_decision_format(char *out, size_t bytes, const struct rf_decision *d,
			  const char *volume)
{
	struct line_buffer l = {out, bytes, 0};
	const struct decision_info *e;

	if (bytes)
		*out = 0;
	if (d->code >= RF_DECISION_COUNT) {
		append_to_line(&l, "decision-%u", d->code);
		return l.used;
	}
	e = &decision_table[d->code];
	append_to_line(&l, "%s", e->name);
	if (d->volume != RF_NO_VOLUME && volume)
		append_to_line(&l, " volume=%s", volume);
	else if (d->volume != RF_NO_VOLUME)
		append_to_line(&l, " volume=%u", d->volume);
	if (d->node)
		append_to_line(&l, " node=%u", d->node);
	if (d->epoch)
		append_to_line(&l, " epoch=%" PRIu64, d->epoch);
	append_decision_field(&l, e->a, d->a);
	append_decision_field(&l, e->b, d->b);
	return l.used;
}
