/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Formats the timing values and constraints of daemon/lib/format/timing.h as text. */
#include <stdio.h>

#include "timing_text.h"

const struct timing_parameter timing_parameters[RF_DRIFT] = {
#define X(value, member, option, name, symbol, meaning) \
	[value] = {#member, option, name, symbol, meaning},
	TIMING_TIMES(X)
#undef X
};

static void print_timing_value(FILE *f, enum rf_timing_value v, const struct rf_timing *t)
{
	fputs(v == RF_DRIFT ? "drift" : timing_parameters[v].name, f);
	if (t && v == RF_DRIFT)
		fprintf(f, " %.4g %%", (double)rf_timing_get(t, v) / 10000);
	else if (t)
		fprintf(f, " %u ms", rf_timing_get(t, v));
}

static void print_timing_bounds(FILE *f, const struct rf_timing *t)
{
	if (!t) {
		fputs("every value is above zero and at most one hour", f);
		return;
	}
	for (int v = 0; v < RF_DRIFT; v++)
		fprintf(f, "%s%s %u", v ? ", " : "", timing_parameters[v].name,
			rf_timing_get(t, v));
	fputs(" ms: each above 0, at most 1 h", f);
}

static void print_round_trips(FILE *f, const struct rf_timing_row *r, const struct rf_timing *t,
			      uint32_t r_us)
{
	double r_ms = (double)r_us / 1000;

	if (t)
		fprintf(f, " + %u * R %.3f ms = %.3f ms", r->trips, r_ms,
			(double)r->times * rf_timing_get(t, r->right) + r->trips * r_ms);
	else
		fprintf(f, " + %u * worst measured disk round trip", r->trips);
}

static void print_timing_rule(FILE *f, const struct rf_timing_row *r, const struct rf_timing *t,
			      uint32_t r_us)
{
	print_timing_value(f, r->left, t);
	fprintf(f, " %s ", r->op);
	if (r->right == RF_TIMING_VALUES) {
		fprintf(f, "%u %%", r->times / 10000);
		return;
	}
	if (r->times > 1)
		fprintf(f, "%u * ", r->times);
	print_timing_value(f, r->right, t);
	if (r->trips)
		print_round_trips(f, r, t, r_us);
}

void timing_format_rule(char text[TIMING_TEXT_BYTES], enum rf_timing_rule rule,
			const struct rf_timing *t, uint32_t r_us)
{
	FILE *f = fmemopen(text, TIMING_TEXT_BYTES, "w");

	text[0] = 0;
	if (!f)
		return;
	if (rule == RF_TIMING_ZERO)
		print_timing_bounds(f, t);
	else
		print_timing_rule(f, &rf_timing_rules[rule], t, r_us);
	fclose(f);
}
