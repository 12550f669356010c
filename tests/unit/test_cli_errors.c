/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the text that the ringfence command prints for system errors. */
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
			    "ringfence: 7% of it: Invalid exchange (reservation conflict): "
			    "see there\n");
	free(text);
}

/* print_tool_message() in tools/common/tool.c inserts these texts into a format string. */
static void no_text_has_a_percent_sign(void **state)
{
	(void)state;
	for (int error = 0; error < 200; error++)
		assert_null(strchr(rf_error_text(error), '%'));
	assert_string_equal(rf_error_text(ENOENT), strerror(ENOENT));
}

static void standard_text_comes_first(void **state)
{
	(void)state;
#ifdef __GLIBC__
	for (int error = 1; error < 130; error++) {
		char standard[128];

		snprintf(standard, sizeof(standard), "%s", strerror(error));
		assert_int_equal(strncmp(rf_error_text(error), standard, strlen(standard)), 0);
	}
#else
	skip();
#endif
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(percent_m_uses_own_error_text),
		cmocka_unit_test(no_text_has_a_percent_sign),
		cmocka_unit_test(standard_text_comes_first),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
