/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports configuration errors and warnings with their file and line. */
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "parse.h"

int rf_parse_error(struct config_parser *p, struct rf_config_location at, const char *format,
		   ...)
{
	va_list ap;
	int n;

	if (p->failed)
		return -EINVAL; /* Only the first error is reported. */
	p->failed = true;
	n = at.line ? snprintf(p->err, p->err_bytes, "%s:%u: ", p->config->file[at.file],
			       at.line)
		    : snprintf(p->err, p->err_bytes, "%s: ", p->config->file[0]);
	if (n < 0 || (size_t)n >= p->err_bytes)
		return -EINVAL;
	va_start(ap, format);
	vsnprintf(p->err + n, p->err_bytes - (size_t)n, format, ap);
	va_end(ap);
	return -EINVAL;
}

void rf_parse_warn(struct config_parser *p, struct rf_config_location at, const char *format,
		   ...)
{
	char line[512];
	va_list ap;
	int n = snprintf(line, sizeof(line), "%s:%u: ", p->config->file[at.file], at.line);

	if (!p->warn || n < 0 || (size_t)n >= sizeof(line))
		return;
	va_start(ap, format);
	vsnprintf(line + n, sizeof(line) - (size_t)n, format, ap);
	va_end(ap);
	p->warn(p->warn_arg, line);
}
