/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence-fencer --examine reservation`, which runs the probe or a step of the
 * array test and prints the results for tools/cli/lib/checks/array_probe.c.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#include "array_test.h"
#include "fence/fencer/driver.h"
#include "fence/fencer/params.h"
#include "probe.h"

struct examination {
	struct rf_pr_probe probe;
	const char *step; /* The step of the array test, or NULL for the probe. */
};

static void print_finding(enum rf_pr_finding finding, const char *text, const char *advice)
{
	static const char *const labels[] = {[RF_PR_FINDING_PASS] = "PASS",
					     [RF_PR_FINDING_WARN] = "WARN",
					     [RF_PR_FINDING_FAIL] = "FAIL",
					     [RF_PR_FINDING_SKIP] = "SKIP"};

	printf("%s\t%s\t%s\n", labels[finding], text, advice ? advice : "");
	fflush(stdout);
}

static void print_holder(uint64_t key)
{
	printf("HOLDER %016" PRIx64 "\n", key);
}

static void print_key(uint64_t key)
{
	printf("KEY %016" PRIx64 "\n", key);
}

static void print_fact(const char *name, unsigned value)
{
	printf("FACT %s %u\n", name, value);
}

static bool parse_try_param(void *ctx, const char *value)
{
	struct examination *e = ctx;

	e->step = rf_pr_is_test_step(value) ? value : NULL;
	e->probe.may_be_in_use = !strcmp(value, "always");
	e->probe.may_register = e->probe.may_be_in_use || !strcmp(value, "idle");
	return e->step || e->probe.may_register || !strcmp(value, "no");
}

int rf_pr_examine(char *const *params, struct rf_fence_reply *reply)
{
	struct examination e = {.probe = {.ops = &rf_pr_dev_ops,
					  .report_finding = print_finding,
					  .report_holder = print_holder,
					  .report_key = print_key,
					  .report_fact = print_fact}};
	struct rf_pr_probe *t = &e.probe;
	uint32_t pool = 0, test = 0, path = 0;
	struct rf_param table[] = {
		{.key = "device", .path = &t->name, .required = true},
		{.key = "try", .parse = parse_try_param, .required = true},
		{.key = "pool", .number = &pool, .max = 1},
		{.key = "test", .number = &test, .max = INT32_MAX},
		{.key = "path", .number = &path, .max = RF_PR_PATHS_MAX},
		{.key = NULL},
	};
	char text[RF_FENCE_TEXT_BYTES];
	int rc = rf_params_parse("reservation", table, &e, params, reply->text,
				 sizeof(reply->text));

	if (rc)
		return rc;
	if (getrandom(&t->key, sizeof(t->key), 0) != (ssize_t)sizeof(t->key))
		return -errno;
	t->key = rf_pr_key_for_test(e.step ? (uint64_t)test << 8 : t->key);
	t->dev = rf_pr_dev_create(t->name, rf_fencer_has_urgent_request);
	if (!t->dev)
		return -ENOMEM;
	rf_pr_dev_wait_for_each_path(t->dev);
	t->is_pool = pool;
	if (pool)
		rf_pr_dev_use_for_pool(t->dev);
	if (e.step)
		rf_pr_run_test_step(t, e.step, path);
	else
		rf_pr_probe_device(t);
	/* An array that does not report its capabilities has answered the REGISTER. */
	if (rf_pr_dev_loses_keys(t->dev))
		print_fact("APTPL", 0);
	if (!e.step && rf_pr_dev_lacks_iostats(t->dev, text, sizeof(text)))
		print_finding(RF_PR_FINDING_FAIL, text, NULL);
	rf_pr_dev_free(t->dev);
	return 0;
}
