/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Composes the messages about services from service_table.def. */
#include <stdio.h>
#include <string.h>

#include "service_table.h"

const struct rf_run_state_type rf_run_state_types[RF_RUN_STATES] = {
#define RUN_STATE(id, ...) [RF_RUN_##id] = {__VA_ARGS__},
#include "service_table.def"
};

const struct rf_problem_type rf_problem_types[RF_PROBLEMS] = {
#define PROBLEM(id, ...) [RF_PROBLEM_##id] = {__VA_ARGS__},
#include "service_table.def"
};

const struct rf_finding_type rf_finding_types[RF_FINDINGS] = {
#define FINDING(id, name, obstacle, ...) [RF_FINDING_##id] = {name, __VA_ARGS__},
#include "service_table.def"
};

#define REMEDY_BYTES 256u

static void expand_remedy(char to[REMEDY_BYTES], const char *remedy,
			  const struct rf_service_subject *s)
{
	const char *const words[][2] = {
		{"SERVICE", s->service}, {"VOLUME", s->volume}, {"HOST", s->host}};
	const size_t count = sizeof(words) / sizeof(*words);

	*to = 0;
	for (size_t used = 0; *remedy && used < REMEDY_BYTES - 1; used = strlen(to)) {
		size_t i = 0;

		while (i < count && strncmp(remedy, words[i][0], strlen(words[i][0])))
			i++;
		snprintf(to + used, REMEDY_BYTES - used, "%s",
			 i < count ? words[i][1] : (char[]){*remedy, 0});
		remedy += i < count ? strlen(words[i][0]) : 1;
	}
}

/* Appends the detail and the remedy to a summary. Only the detail is shortened to fit. */
static void complete_message(char *text, size_t bytes, const struct rf_service_subject *s,
			     const char *detail, const char *remedy)
{
	const size_t used = strlen(text);
	size_t length = strlen(detail), fixed;
	char expanded[REMEDY_BYTES];
	const char *end;

	expand_remedy(expanded, remedy, s);
	fixed = used + strlen(expanded) + sizeof(" ... ");
	end = length && !strchr(".?!", detail[length - 1]) ? "." : "";
	if (fixed + length > bytes) {
		length = bytes > fixed ? bytes - fixed : 0;
		while (length && (detail[length] & 0xc0) == 0x80)
			length--; /* Do not split a character of UTF-8. */
		end = length ? "..." : "";
	}
	snprintf(text + used, bytes - used, "%s%.*s%s%s%s", length ? " " : "", (int)length,
		 detail, end, *expanded ? " " : "", expanded);
	for (char *quote = text; (quote = strchr(quote, '"'));)
		*quote = '\''; /* A double quote would terminate msg="..." in the log. */
}

void rf_describe_problem(char *text, size_t bytes, const struct rf_service_subject *s,
			 enum rf_run_problem problem, const char *detail)
{
	snprintf(text, bytes, "%s %s on %s.", s->service, rf_problem_types[problem].summary,
		 s->host);
	complete_message(text, bytes, s, detail, rf_problem_types[problem].remedy);
}

void rf_describe_finding(char *text, size_t bytes, const struct rf_service_subject *s,
			 enum rf_run_finding finding, const char *detail)
{
	snprintf(text, bytes, "%s %s %s.", s->host, rf_finding_types[finding].summary,
		 s->service);
	complete_message(text, bytes, s, detail, rf_finding_types[finding].remedy);
}
