/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses the KEY=VALUE parameters of a fence driver. See params.h. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "params.h"
#include "ringfence/limits.h"

static bool parse_number_param(const struct rf_param *p, const char *text)
{
	unsigned long v;
	char *end;

	errno = 0;
	v = strtoul(text, &end, 10);
	if (errno || end == text || *end || strspn(text, "0123456789") != strlen(text))
		return false;
	if (v < p->min || v > p->max)
		return false;
	*p->number = (uint32_t)v;
	return true;
}

static bool parse_uuid_param(uint8_t *uuid, const char *text)
{
	if (strlen(text) != 2 * RF_UUID_BYTES ||
	    strspn(text, "0123456789abcdefABCDEF") != 2 * RF_UUID_BYTES)
		return false;
	for (unsigned i = 0; i < RF_UUID_BYTES; i++) {
		char pair[3] = {text[2 * i], text[2 * i + 1], 0};

		uuid[i] = (uint8_t)strtoul(pair, NULL, 16);
	}
	return true;
}

static bool parse_param_value(const struct rf_param *p, void *ctx, const char *value)
{
	if (p->text)
		return *(*p->text = value);
	if (p->path)
		return *(*p->path = value) == '/';
	if (p->uuid)
		return parse_uuid_param(p->uuid, value);
	if (p->number)
		return parse_number_param(p, value);
	return !p->parse || p->parse(ctx, value);
}

static struct rf_param *find_param(struct rf_param *table, const char *param)
{
	for (struct rf_param *p = table; p->key; p++) {
		size_t n = strlen(p->key);

		if (!strncmp(param, p->key, n) && param[n] == '=')
			return p;
	}
	return NULL;
}

static int report_invalid_param(const char *driver, const struct rf_param *p, const char *param,
				char *err, size_t bytes)
{
	const char *cause = "The value is empty or not supported";
	char range[80];

	if (!p) {
		cause = "Expected KEY=VALUE with a key from ringfence-fencer(8)";
	} else if (p->number) {
		snprintf(range, sizeof(range),
			 "Expected an integer from %u to %u without a unit", p->min, p->max);
		cause = range;
	} else if (p->path) {
		cause = "Expected an absolute path";
	} else if (p->uuid) {
		cause = "Expected 32 hexadecimal digits";
	}
	snprintf(err, bytes, "Invalid parameter %.80s for the driver %s. %s", param, driver,
		 cause);
	return -EINVAL;
}

static int report_required_params(const char *driver, const struct rf_param *table, char *err,
				  size_t bytes)
{
	int n = snprintf(err, bytes, "A parameter is missing. The driver %s requires", driver);

	for (; table->key; table++)
		if (table->required && n >= 0 && (size_t)n < bytes)
			n += snprintf(err + n, bytes - (size_t)n, " %s=", table->key);
	return -EINVAL;
}

int rf_params_parse(const char *driver, struct rf_param *table, void *ctx, char *const *params,
		    char *err, size_t err_bytes)
{
	for (; *params; params++) {
		struct rf_param *p = find_param(table, *params);

		if (!p || !parse_param_value(p, ctx, *params + strlen(p->key) + 1))
			return report_invalid_param(driver, p, *params, err, err_bytes);
		p->given = true;
	}
	for (const struct rf_param *p = table; p->key; p++)
		if (p->required && !p->given)
			return report_required_params(driver, table, err, err_bytes);
	return 0;
}
