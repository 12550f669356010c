/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the choice of a fence, the matching of host names, and commands on other hosts. */
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>
#undef fail /* tool.h declares a function with this name. */

#include "tools/cli/lib/cluster/fence_choice.h"
#include "tools/cli/lib/hosts/hosts.h"

static struct rf_config config;

static const char *choose_fence(const struct fence_facts *facts, const char *requested)
{
	const char *refusal;
	const struct fence_choice *c =
		fence_choose(facts, requested ? fence_find_choice(requested) : NULL, &refusal);

	assert_true(!c != !refusal);
	return c ? c->list : "refused";
}

static void chooses_the_strongest_safe_fence(void **state)
{
	struct fence_facts f = {
		.has_reservations = true, .has_quorum_disk = true, .is_inflight_bounded = true};

	(void)state;
	assert_string_equal(choose_fence(&f, NULL), "reservation");
	assert_string_equal(choose_fence(&f, "reservation,gate"), "refused");
	f.has_gate_module = true;
	assert_string_equal(choose_fence(&f, NULL), "reservation, gate");
	f.has_quorum_disk = false;
	assert_string_equal(choose_fence(&f, NULL), "refused");
	assert_string_equal(choose_fence(&f, "expiry"), "refused");
	f.has_reservations = false;
	assert_string_equal(choose_fence(&f, NULL), "gate");
	f.is_virtual = true;
	assert_string_equal(choose_fence(&f, NULL), "refused");
	assert_string_equal(choose_fence(&f, "gate"), "gate");
	f = (struct fence_facts){.has_gate_module = true, .has_quorum_disk = true};
	assert_string_equal(choose_fence(&f, NULL), "refused");
	assert_string_equal(choose_fence(&f, "gate"), "refused");
	assert_string_equal(choose_fence(&f, "expiry"), "expiry");
}

static int parse_hosts(const char *hosts)
{
	char text[512], err[512];

	snprintf(
		text, sizeof(text),
		"[cluster]\nname=c\nnode-id=3\nhosts=%s\n[volume v]\ndevice=/v\nfence=expiry\n",
		hosts);
	return rf_config_parse(&config, "c", text, strlen(text), NULL, NULL, err, sizeof(err));
}

static void matches_host_names(void **state)
{
	(void)state;
	assert_int_equal(parse_hosts("a, b.east, db.east, db.west"), 0);
	assert_int_equal(config.node, 3);
	assert_int_equal(rf_config_find_host(&config, "A.east"), 1);
	assert_int_equal(rf_config_find_host(&config, "b"), 2);
	assert_int_equal(rf_config_find_host(&config, "db.west"), 4);
	assert_int_equal(rf_config_find_host(&config, "b.west"), 0);
	assert_int_equal(rf_config_find_host(&config, "db"), 0);
	assert_int_equal(rf_config_find_host(&config, "ab"), 0);
	assert_int_equal(parse_hosts("a, A.east"), -EINVAL);
	assert_int_equal(parse_hosts("a, -b"), -EINVAL);
}

static void passes_arguments_and_input_unchanged(void **state)
{
	const struct host remote = {.name = "b"};
	const struct host_command command = {
		.argv = HOST_ARGV("sh", "-c", "printf '<%s>' \"$@\"; cat; echo e >&2; exit 3",
				  "sh", "it's $HOME", "", "*\n"),
		.input = "in",
		.input_bytes = 2,
		.timeout_ms = 60000,
		.captures_errors = true};
	struct host_output output;

	(void)state;
	/* Like sshd, this command passes the command line to a shell. */
	hosts_ssh_option = "sh -c 'eval \"$1\"'";
	assert_int_equal(host_run(&remote, &command, &output), 3);
	assert_string_equal(output.text, "<it's $HOME><><*\n>in");
	assert_string_equal(output.errors, "e\n");
	host_output_free(&output);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(chooses_the_strongest_safe_fence),
		cmocka_unit_test(matches_host_names),
		cmocka_unit_test(passes_arguments_and_input_unchanged),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
