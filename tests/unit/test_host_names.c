/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the matching of host names, and the edits of `ringfence retire` to a configuration. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include "ringfence/control.h"
#include "tools/cli/lib/cluster/host_entry.h"
#include "tools/cli/node_arg.h"

#include <cmocka.h>

static void resolves_only_unambiguous_names(void **state)
{
	static const char *const hosts[] = {"db.east.org", "db.west.org",  "",
					    "Web",         "web.east.org", "db2"};
	static const struct {
		const char *name;
		int rc;
		uint32_t node;
	} cases[] = {
		{"db", RF_EXIT_BAD_VALUE, 0},    {"DB.West.org.", 0, 2},
		{"db.west", RF_EXIT_NO_SUCH, 0}, {"db.north.org", RF_EXIT_NO_SUCH, 0},
		{"", RF_EXIT_NO_SUCH, 0},        {"web", 0, 4},
		{"web.east.org", 0, 5},          {"DB2.east.org", 0, 6},
		{"d", RF_EXIT_NO_SUCH, 0},       {"03", 0, 3},
		{"7", RF_EXIT_NO_SUCH, 0},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct rf_host_match match = {.wanted = cases[i].name};
		uint32_t node = 0;

		/* A node that appears twice, as in two areas, is not ambiguous. */
		for (uint32_t n = 0; n < 12; n++)
			rf_host_match_add(&match, n % 6 + 1, hosts[n % 6]);
		assert_int_equal(node_arg_resolve(&match, 6, &node), cases[i].rc);
		assert_int_equal(node, cases[i].node);
	}
}

static void edits_only_the_retired_host(void **state)
{
	static const char *const cases[][2] = {
		{"# hosts = x, y\nhosts = a # b\nHosts=\"b\", c\r\n",
		 "# hosts = x, y\nhosts = a # b\nHosts=\"-\", c\r\n"},
		{"peers = 10.0.0.2  # b\npeers = 10.0.0.3  # b2\n", "peers = 10.0.0.3  # b2\n"},
		{"peers = a, B.org:7411, [::2]:9 # all\n", "peers = a, [::2]:9  # all\n"},
		{"peers = 10.0.0.2, 10.0.0.3 # b\n", "peers = 10.0.0.2, 10.0.0.3 # b\n"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		struct host_edit edit = {.node = 2, .old_name = "b"};
		char *text = host_entry_edit_text(&edit, cases[i][0]);

		assert_string_equal(text, cases[i][1]);
		free(text);
	}
}

static void appends_a_host_at_its_node_id(void **state)
{
	struct host_edit e = {
		.node = 4, .entries = 2, .old_name = "", .replacement = {"d", "192.0.2.4"}};
	char *text = host_entry_edit_text(
		&e, "hosts = a\nhosts = b\n[network]\npeers = 192.0.2.1\n");

	(void)state;
	assert_string_equal(text, "hosts = a\nhosts = b\nhosts = -\nhosts = d\n[network]\n"
				  "peers = 192.0.2.4  # d\npeers = 192.0.2.1\n");
	free(text);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(appends_a_host_at_its_node_id),
		cmocka_unit_test(resolves_only_unambiguous_names),
		cmocka_unit_test(edits_only_the_retired_host),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
