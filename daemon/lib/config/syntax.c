/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses names, numbers and durations, and suggests corrections. See syntax.h. */
#include <errno.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "syntax.h"

int rf_syntax_error(char *error, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	vsnprintf(error, RF_SYNTAX_ERROR_BYTES, format, ap);
	va_end(ap);
	return -EINVAL;
}

int rf_syntax_name(const char *key, const char *value, char *error)
{
	if (strspn(value, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"
			  "_.-") != strlen(value) ||
	    *value == '.' || *value == '-')
		return rf_syntax_error(
			error,
			"Invalid %s \"%s\". Use only letters, digits, '_', '-' and "
			"'.', and begin with a letter, a digit or '_'.",
			key, value);
	return 0;
}

int rf_syntax_number(const char *key, const char *value, uint32_t min, uint32_t max,
		     uint32_t *to, char *error)
{
	unsigned long long n;
	char *end;

	errno = 0;
	n = strtoull(value, &end, 10);
	if (end > value && *end && strchr(".,' _", *end) && end[1] >= '0' && end[1] <= '9')
		return rf_syntax_error(error,
				       "Invalid %s \"%s\". The value must be one whole number, "
				       "without separators.",
				       key, value);
	if (*value < '0' || *value > '9' || *end)
		return rf_syntax_error(error, "Invalid %s \"%s\". The value must be a number.",
				       key, value);
	if (errno || n < min || n > max)
		return rf_syntax_error(error,
				       "Invalid %s \"%s\". The value must be from %u to %u.",
				       key, value, min, max);
	*to = (uint32_t)n;
	return 0;
}

/* Returns why `rest`, the text after the number of a duration, is not a valid unit. */
static const char *explain_invalid_unit(const char *rest)
{
	if (!*rest)
		return "The duration needs a unit: ms, s, min or h.";
	if (*rest == ',')
		return "A comma is ambiguous. Use a decimal point and no thousands separator, "
		       "as in 1.5 s or 1500 ms.";
	if (rest[strcspn(rest, "0123456789")])
		return "Write one number without separators and one unit, as in 90 s.";
	return "The unit is unknown. Use ms, s, min or h.";
}

int rf_syntax_duration(const char *key, const char *value, uint32_t min_ms, uint32_t max_ms,
		       uint32_t *to_ms, char *error)
{
	static const struct {
		const char *unit;
		unsigned ms;
	} units[] = {{"ms", 1}, {"s", 1000}, {"m", 60000}, {"min", 60000}, {"h", 3600000}};
	const char *point = strchr(value, '.');
	char *end;
	double n = strtod(value, &end);

	/*
	 * Accept only digits and a decimal point, as the command line options do. strtod()
	 * would also accept 0x10 and 1e3.
	 */
	if (*value < '0' || *value > '9' || end != value + strspn(value, "0123456789."))
		return rf_syntax_error(
			error,
			"Invalid %s \"%s\". The value must be a duration, such as "
			"500 ms, 10 s or 2 min.",
			key, value);
	end += strspn(end, " \t");
	for (size_t i = 0; i < sizeof(units) / sizeof(*units); i++) {
		/* The duration 0 needs no unit. */
		if ((n > 0 || *end) && strcasecmp(end, units[i].unit))
			continue;
		if (n * units[i].ms > max_ms || n * units[i].ms < min_ms)
			return rf_syntax_error(
				error,
				"Invalid %s \"%s\". The value must be from %u ms to %u ms.",
				key, value, min_ms, max_ms);
		*to_ms = (uint32_t)(n * units[i].ms + 0.5);
		/* The author of 30.000 ms probably means 30 seconds. */
		if ((units[i].ms == 1 && point && strspn(point + 1, "0123456789") == 3) ||
		    (n > 0 && !*to_ms))
			return rf_syntax_error(
				error,
				"Invalid %s \"%s\". The value would be read as %u ms. Write "
				"whole milliseconds without a thousands separator.",
				key, value, *to_ms);
		return 0;
	}
	return rf_syntax_error(error, "Invalid %s \"%s\". %s", key, value,
			       explain_invalid_unit(end));
}

static unsigned edit_distance(const char *a, const char *b)
{
	unsigned row[64], n = (unsigned)strlen(b);

	if (n >= 63 || strlen(a) >= 63)
		return UINT_MAX;
	for (unsigned j = 0; j <= n; j++)
		row[j] = j;
	for (unsigned i = 1; a[i - 1]; i++) {
		unsigned diagonal = row[0];

		row[0] = i;
		for (unsigned j = 1; j <= n; j++) {
			unsigned up = row[j];

			row[j] =
				MIN(MIN(up, row[j - 1]) + 1, diagonal + (a[i - 1] != b[j - 1]));
			diagonal = up;
		}
	}
	return row[n];
}

void rf_suggestion_update(struct rf_suggestion *n, const char *input, const char *name)
{
	unsigned d = edit_distance(input, name);

	if (d < n->distance) {
		n->distance = d;
		n->name = name;
	}
}

const char *rf_suggestion_get(const struct rf_suggestion *n, const char *input)
{
	return n->name && n->distance <= 2 + strlen(input) / 4 ? n->name : NULL;
}
