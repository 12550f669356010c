/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that valid UTF-8 is preserved and that invalid bytes are replaced. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/lib/format/utf8.h"

static void becomes(const char *bytes, const char *text)
{
	char room[64];

	snprintf(room, sizeof(room), "%s", bytes);
	assert_string_equal(rf_utf8_sanitize(room), text);
}

static void valid_text_is_unchanged(void **state)
{
	static const char *const good[] = {"",
					   "db-1.example",
					   "\x7f",
					   "b\xc3\xbcro",
					   "\xc2\x80",
					   "\xe0\xa0\x80",
					   "\xed\x9f\xbf",
					   "\xef\xbf\xbf",
					   "\xf0\x90\x80\x80",
					   "\xf4\x8f\xbf\xbf"};

	(void)state;
	for (size_t i = 0; i < sizeof(good) / sizeof(*good); i++)
		becomes(good[i], good[i]);
}

/* A name of another host reaches terminals. */
static void control_characters_are_replaced(void **state)
{
	char room[] = "a b\x1b[31m\n\x7f\xc2\x9bred\xff b\xc3\xbcro",
	     all[] = "\xc2\x80\xc2\xa0";

	(void)state;
	assert_string_equal(rf_utf8_make_printable(room), "a b?[31m????red? b\xc3\xbcro");
	assert_string_equal(rf_utf8_make_printable(all), "??\xc2\xa0");
}

static void invalid_bytes_are_replaced(void **state)
{
	(void)state;
	becomes("b\xfcro", "b?ro");                          /* Latin-1 */
	becomes("b\xc3", "b?");                              /* cut */
	becomes("b\xe2\x82", "b??");                         /* cut */
	becomes("\xe2\x82x\xe2\x82\xac", "??x\xe2\x82\xac"); /* and what follows is read */
	becomes("\x80\xbf", "??");
	becomes("\xc0\x80\xc1\xbf", "????"); /* longer than need be */
	becomes("\xe0\x9f\xbf", "???");
	becomes("\xf0\x8f\xbf\xbf", "????");
	becomes("\xed\xa0\x80", "???"); /* half of a pair */
	becomes("\xf4\x90\x80\x80", "????");
	becomes("\xf8\x88\x80\x80\x80", "?????");
	becomes("\xff\xfe", "??");
}

static void a_cut_is_marked_and_keeps_characters_whole(void **state)
{
	char to[8];

	(void)state;
	assert_string_equal(rf_utf8_abbreviate(to, sizeof(to), "1234567"), "1234567");
	assert_string_equal(rf_utf8_abbreviate(to, sizeof(to), "12345678"), "1234...");
	assert_string_equal(rf_utf8_abbreviate(to, sizeof(to), "12\xe2\x82\xacxyz"), "12...");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(valid_text_is_unchanged),
		cmocka_unit_test(control_characters_are_replaced),
		cmocka_unit_test(invalid_bytes_are_replaced),
		cmocka_unit_test(a_cut_is_marked_and_keeps_characters_whole),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
