/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and formats the results of the array test. The file has one line for each name of an
 * array and each reservation type. A line consists of the results, a tab, and the name.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "array.h"

#define LINE_BYTES 256u
#define WORD "%15s"
#define RESULTS(word)                                                                  \
	"use=" word " preempt=" word " abort=" word " write=" word " write-same=" word \
	" unmap=" word " empty-write=" word

const char *rf_array_results_path = "/var/lib/ringfence/arrays";

static const char *const answer_names[] = {[RF_ARRAY_UNKNOWN] = "unknown",
					   [RF_ARRAY_REJECTED] = "rejected",
					   [RF_ARRAY_ACCEPTED] = "accepted"};

static const char *get_use_name(const struct rf_array *array)
{
	return array->is_pool ? "pool" : "volume";
}

static bool parse_answer(const char *word, enum rf_array_answer *answer)
{
	for (*answer = RF_ARRAY_UNKNOWN; *answer <= RF_ARRAY_ACCEPTED; ++*answer)
		if (!strcmp(word, answer_names[*answer]))
			return true;
	return false;
}

/* Returns true if one of the array's names is `name`, which has this length. */
static bool has_array_name(const struct rf_array *array, const char *name, size_t length)
{
	for (unsigned i = 0; length && i < RF_ARRAY_NAMES_MAX; i++)
		if (strlen(array->names[i]) == length && !memcmp(array->names[i], name, length))
			return true;
	return false;
}

bool rf_array_is_same(const struct rf_array *a, const struct rf_array *b)
{
	for (unsigned i = 0; i < RF_ARRAY_NAMES_MAX; i++)
		if (has_array_name(a, b->names[i], strlen(b->names[i])))
			return true;
	return false;
}

/* Returns true if the line that starts at `line` holds valid results for this array. */
static bool parse_results(const struct rf_array *array, const char *line,
			  struct rf_array_test *test)
{
	const char *end = strchrnul(line, '\n'),
		   *tab = memchr(line, '\t', (size_t)(end - line));
	char use[16], preempt[16], abort[16], answer[RF_ARRAY_COMMANDS][16];

	if (!tab || !has_array_name(array, tab + 1, (size_t)(end - tab - 1)) ||
	    sscanf(line, RESULTS(WORD), use, preempt, abort, answer[0], answer[1], answer[2],
		   answer[3]) != 7 ||
	    strcmp(use, get_use_name(array)))
		return false;
	*test = (struct rf_array_test){.is_done = true,
				       .can_preempt = !strcmp(preempt, "yes"),
				       .has_abort = !strcmp(abort, "yes")};
	for (unsigned i = 0; i < RF_ARRAY_COMMANDS; i++)
		if (!parse_answer(answer[i], &test->answer[i]))
			return false;
	return true;
}

void rf_array_find_test(struct rf_array *array, const char *results)
{
	struct rf_array_test test;

	for (const char *line = results; *line; line += strspn(line, "\n")) {
		if (parse_results(array, line, &test))
			array->test = test;
		line += strcspn(line, "\n");
	}
}

void rf_array_load_test(struct rf_array *array)
{
	FILE *file = fopen(rf_array_results_path, "re");
	char line[LINE_BYTES];

	array->test = (struct rf_array_test){0};
	if (!file)
		return;
	while (fgets(line, sizeof(line), file))
		rf_array_find_test(array, line);
	fclose(file);
}

char *rf_array_update_results(const struct rf_array *array, const char *old)
{
	const struct rf_array_test *test = &array->test;
	struct rf_array_test replaced;
	char *text = NULL;
	size_t bytes;
	FILE *out = open_memstream(&text, &bytes);

	if (!out)
		return NULL;
	for (const char *line = old ?: ""; *line; line += strspn(line, "\n")) {
		int length = (int)strcspn(line, "\n");

		if (!parse_results(array, line, &replaced))
			fprintf(out, "%.*s\n", length, line);
		line += length;
	}
	for (unsigned i = 0; i < RF_ARRAY_NAMES_MAX && *array->names[i]; i++)
		fprintf(out, RESULTS("%s") "\t%s\n", get_use_name(array),
			test->can_preempt ? "yes" : "no", test->has_abort ? "yes" : "no",
			answer_names[test->answer[0]], answer_names[test->answer[1]],
			answer_names[test->answer[2]], answer_names[test->answer[3]],
			array->names[i]);
	if (!fclose(out))
		return text;
	free(text);
	return NULL;
}
