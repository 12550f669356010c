/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Edits the parameters of a multipath target, as multipath_status() in drivers/md/dm-mpath.c
 * prints them. Each N is the number of words or items that follow:
 *
 *   N FEATURE... N HANDLER... GROUPS FIRST_GROUP
 *   SELECTOR N ARGUMENT... PATHS N (MAJOR:MINOR ARGUMENT...)...     (once for each group)
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include "multipath.h"

struct table_reader {
	const char *at;
	bool is_invalid;
};

/* Skip words, and return the position of the first. Each but the table's first has a space. */
static const char *skip_words(struct table_reader *r, unsigned count)
{
	const char *begin = r->at;

	while (!r->is_invalid && count--) {
		r->at += strspn(r->at, " ");
		r->is_invalid = !*r->at;
		r->at += strcspn(r->at, " ");
	}
	return begin;
}

static unsigned read_count(struct table_reader *r)
{
	char *end;
	const unsigned long count = strtoul(skip_words(r, 1), &end, 10);

	r->is_invalid |= end != r->at || count >= RF_PR_TABLE_BYTES;
	return r->is_invalid ? 0 : (unsigned)count;
}

/* Append a group to `out`, unless it has no path left. Return the number of its paths. */
static unsigned filter_group(struct table_reader *r, rf_pr_path_filter keeps, const void *ctx,
			     char *out)
{
	const char *selector = skip_words(r, 1);
	char paths[RF_PR_TABLE_BYTES] = "";
	unsigned count, arguments, kept = 0;
	int selector_bytes;

	skip_words(r, read_count(r));
	selector_bytes = (int)(r->at - selector);
	count = read_count(r);
	arguments = read_count(r);
	while (!r->is_invalid && count--) {
		const char *path = skip_words(r, 1 + arguments);
		unsigned major_number, minor_number;

		r->is_invalid |= sscanf(path, "%u:%u", &major_number, &minor_number) != 2;
		if (!r->is_invalid && keeps(makedev(major_number, minor_number), ctx)) {
			strncat(paths, path, (size_t)(r->at - path));
			kept++;
		}
	}
	if (kept)
		sprintf(out + strlen(out), "%.*s %u %u%s", selector_bytes, selector, kept,
			arguments, paths);
	return kept;
}

/* The result is never longer than the table, because no number grows. */
int rf_pr_filter_table(const char *table, rf_pr_path_filter keeps, const void *ctx,
		       char result[RF_PR_TABLE_BYTES])
{
	struct table_reader r = {.at = table, .is_invalid = strlen(table) >= RF_PR_TABLE_BYTES};
	unsigned count, first, kept_groups = 0, kept_first = 1, kept_paths = 0;
	char groups[RF_PR_TABLE_BYTES] = "";
	int head_bytes;

	skip_words(&r, read_count(&r));
	skip_words(&r, read_count(&r));
	head_bytes = (int)(r.at - table);
	count = read_count(&r);
	first = read_count(&r);
	for (unsigned group = 1; !r.is_invalid && group <= count; group++) {
		const unsigned paths = filter_group(&r, keeps, ctx, groups);

		kept_paths += paths;
		kept_groups += !!paths;
		if (paths && group == first)
			kept_first = kept_groups;
	}
	if (r.is_invalid || r.at[strspn(r.at, " ")])
		return -EPROTO;
	sprintf(result, "%.*s %u %u%s", head_bytes, table, kept_groups,
		kept_groups ? kept_first : 0, groups);
	return (int)kept_paths;
}

static bool is_same_path(dev_t number, const void *other)
{
	return number == *(const dev_t *)other;
}

bool rf_pr_table_has_path(const char *table, dev_t number)
{
	char result[RF_PR_TABLE_BYTES];

	return rf_pr_filter_table(table, is_same_path, &number, result) > 0;
}
