/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements json_input.h. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "json_input.h"
#include "tools/common/tool.h"

#define LIMIT_BYTES (JSON_INPUT_MIB << 20)

/* Only the pages that the input fills use memory. */
int json_input_read(int fd, const char *source, struct json_object **doc)
{
	char *text = check_alloc(calloc(1, LIMIT_BYTES + 1));
	size_t bytes = 0;
	int rc = 0;

	*doc = nullptr;
	for (ssize_t n; !rc && (n = read(fd, text + bytes, LIMIT_BYTES + 1 - bytes));)
		if (n < 0 && errno != EINTR)
			rc = fail(RF_EXIT_IO, "%s: Failed to read the input: %m.", source);
		else if (n > 0 && (bytes += (size_t)n) > LIMIT_BYTES)
			rc = fail(RF_EXIT_BAD_DATA,
				  "%s: The input is larger than %u MiB. Check that it is the "
				  "output of a ringfence command.",
				  source, JSON_INPUT_MIB);
	if (!rc)
		*doc = json_tokener_parse(text);
	free(text);
	return rc;
}
