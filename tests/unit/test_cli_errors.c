/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the tool says when the system refuses something. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#undef fail /* of cmocka; here it is the tool's */

#include "ringfence/control.h"
#include "ringfence/error.h"
#include "tools/common/tool.h"

static void percent_m_uses_own_error_text(void **state)
{
	FILE *to = stderr;
	size_t bytes;
	char *text;
	int code;

	(void)state;
	stderr = open_memstream(&text, &bytes);
	assert_non_null(stderr);
	errno = EBADE;
	code = fail(RF_EXIT_IO, "%d%% of %s: %m: see %s", 7, "it", "there");
	fclose(stderr);
	stderr = to;
	assert_int_equal(code, RF_EXIT_IO);
	assert_string_equal(text,
			    "ringfence: 7% of it: a reservation of another host keeps this "
			    "one out: see there\n");
	free(text);
}

/* They go into a format, see say() in tools/common/tool.c. */
static void no_text_has_a_percent_sign(void **state)
{
	(void)state;
	for (int error = 0; error < 200; error++)
		assert_null(strchr(rf_error_text(error), '%'));
	assert_string_equal(rf_error_text(ENOENT), strerror(ENOENT));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(percent_m_uses_own_error_text),
		cmocka_unit_test(no_text_has_a_percent_sign),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
