/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence-fencer --examine reservation`, which runs the probe or a step of the
 * array test and prints the results for tools/cli/lib/checks/array_probe.c.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "array_test.h"
#include "fence/fencer/driver.h"
#include "fence/fencer/params.h"
#include "hold.h"
#include "hold_claim.h"
#include "hold_state.h"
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
	return e->step || !strcmp(value, "no");
}

static void report_withdrawn_path(const struct rf_pr_blockdev *path)
{
	char text[192], advice[256];
	unsigned loop;
	uint64_t key;

	if (rf_pr_find_claim(path, &key, &loop) <= 0) {
		snprintf(text, sizeof(text),
			 "The path %s stays out of the multipath device until it has been "
			 "tested",
			 path->name);
		print_finding(RF_PR_FINDING_WARN, text,
			      "Repair the path, and check that ringfenced runs");
		return;
	}
	snprintf(text, sizeof(text),
		 "The path %s is held by /dev/loop%u, because it may have the unconfirmed key "
		 "%016" PRIx64,
		 path->name, loop, key);
	snprintf(advice, sizeof(advice),
		 "If the warning persists, start ringfenced and check the quorum disks. Do not "
		 "detach /dev/loop%u, because this host could then write while it is fenced",
		 loop);
	print_finding(RF_PR_FINDING_WARN, text, advice);
}

static void report_holds(const struct rf_pr_probe *t)
{
	const char *wwid = t->ops->get_array(t->dev)->wwid;
	struct rf_pr_blockdev path[RF_PR_PATHS_MAX];
	struct stat st;
	const dev_t device = stat(t->name, &st) ? 0 : st.st_rdev;
	int count = rf_pr_find_withdrawn(device, wwid, path, 0);

	for (int i = 0; i < count; i++)
		report_withdrawn_path(&path[i]);
	count = count < 0 ? count : rf_pr_find_lost_holds(device, wwid, path);
	for (int i = 0; i < count; i++)
		report_withdrawn_path(&path[i]);
	if (count < 0)
		print_finding(RF_PR_FINDING_WARN, "Failed to list the held paths",
			      "Check the files in " RF_PR_STATE_DIR);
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
	t->key = rf_pr_key_for_test((uint64_t)test << 8);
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
	/* An array can report APTPL, and still reject it in a REGISTER. */
	if (rf_pr_dev_loses_keys(t->dev))
		print_fact("APTPL", 0);
	if (!e.step && rf_pr_dev_lacks_iostats(t->dev, text, sizeof(text)))
		print_finding(RF_PR_FINDING_FAIL, text, NULL);
	if (!e.step)
		report_holds(t);
	rf_pr_dev_free(t->dev);
	return 0;
}
