/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the steps of the array test (fence/fencer/reservation/array_test.c). The fenced
 * initiator is a second host. If that host cannot take part, a second path of this host takes
 * its place, which works on arrays that register each path separately.
 */
#include <fcntl.h>
#include <signal.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "array_test.h"
#include "daemon/lib/area/multipath.h"
#include "daemon/lib/sys/block.h"

#define STORE_MS 60000u

enum trial_outcome {
	TRIAL_COMPLETE,
	TRIAL_IMPOSSIBLE, /* The LUN or the second initiator cannot take part. */
	TRIAL_FAILED,     /* A step failed although both initiators took part. */
	TRIAL_UNCLEAN,    /* The LUN may still have test keys. */
};

/* Holds one pass through the steps. */
struct trial {
	struct array_step first, second;
	struct rf_array_test test;
	unsigned working;                    /* See struct array_probe. */
	char reason[ARRAY_REASON_BYTES / 2]; /* The first failure, or "". */
};

void array_describe(struct rf_array *array, const char *device,
		    const struct rf_config_volume *v)
{
	int fd = open(device, O_RDONLY | O_NONBLOCK | O_CLOEXEC);

	*array = (struct rf_array){.is_pool = v ? v->is_pool : array->is_pool,
				   .target = rf_array_find_target("", "", "", false)};
	if (v)
		array->drain = rf_array_parse_drain(rf_config_setting(v, "drain"));
	if (fd >= 0) {
		rf_array_read_revision(fd, array->revision);
		close(fd);
	}
	rf_array_describe(array, "/sys", rf_block_device_number(device));
}

static bool run_trial_step(struct trial *t, struct array_step step, const char *name)
{
	static struct array_probe probe;

	step.name = name;
	array_probe_run_step(&probe, &step);
	t->test.has_abort |= probe.has_abort;
	t->test.can_preempt &= !probe.has_wrong_state;
	t->working |= probe.working;
	for (unsigned i = 0; i < RF_ARRAY_COMMANDS; i++)
		if (t->working >> i & 1 || probe.answer[i] == RF_ARRAY_ACCEPTED)
			t->test.answer[i] = MAX(t->test.answer[i], probe.answer[i]);
	if (!strcmp(name, "reserve") && !probe.has_failed &&
	    !(t->working & 1u << RF_ARRAY_WRITE))
		array_probe_add(&probe, DOCTOR_FAIL,
				"Allow it to write to the LUN, and install the same version on "
				"all hosts",
				"WRITE did not succeed on %s while that host was registered",
				step.host->name);
	if (probe.has_failed && !*t->reason)
		snprintf(t->reason, sizeof(t->reason), "On %s: %s%s%s", step.host->name,
			 probe.finding->text, *probe.finding->advice ? ". " : "",
			 probe.finding->advice);
	return !probe.has_failed;
}

static enum trial_outcome run_trial(struct trial *t)
{
	struct array_step host = t->first;
	enum trial_outcome outcome = TRIAL_IMPOSSIBLE;

	/* A WRITE that leaves the medium unchanged was rejected, whatever its error was. */
	t->test = (struct rf_array_test){.is_done = true,
					 .can_preempt = true,
					 .answer[RF_ARRAY_WRITE] = RF_ARRAY_REJECTED};
	t->first.test = t->second.test = host.test = randombytes_uniform(INT32_MAX);
	host.path = 0;
	if (!run_trial_step(t, host, "prepare"))
		return TRIAL_IMPOSSIBLE;
	if (run_trial_step(t, t->second, "reserve"))
		outcome = run_trial_step(t, t->first, "preempt") &&
					  run_trial_step(t, t->second, "write")
				  ? TRIAL_COMPLETE
				  : TRIAL_FAILED;
	if (!t->test.can_preempt) {
		note("%s: %s.", t->first.device, t->reason);
		outcome = TRIAL_COMPLETE;
	}
	return run_trial_step(t, host, "finish") ? outcome : TRIAL_UNCLEAN;
}

/* A reservation and the offsets of the test apply to the whole LUN below a mapped device. */
static bool is_whole_lun(const char *device)
{
	struct rf_block block;

	return !rf_block_find(&block, "/sys", rf_block_device_number(device)) &&
	       !rf_block_has(&block, "partition") &&
	       (!rf_block_has(&block, "dm/uuid") || rf_block_is_multipath(&block));
}

/*
 * Repeats the test between two paths of this host. A failure proves nothing, because the array
 * may regard both paths as one initiator.
 */
static enum trial_outcome run_local_trial(struct trial *t)
{
	struct trial local = {.first = t->first, .second = t->first};
	enum trial_outcome outcome;

	local.first.path = 1;
	local.second.path = 2;
	outcome = run_trial(&local);
	if (outcome != TRIAL_UNCLEAN &&
	    (outcome != TRIAL_COMPLETE || !local.test.can_preempt ||
	     local.test.answer[RF_ARRAY_WRITE] == RF_ARRAY_ACCEPTED))
		return TRIAL_IMPOSSIBLE;
	*t = local;
	return outcome;
}

int array_test_run(struct rf_array *array, const char *device, const struct host *second,
		   char reason[ARRAY_REASON_BYTES])
{
	struct trial t = {.first = {hosts_local(), device, .is_pool = array->is_pool},
			  .second = {second, device, .is_pool = array->is_pool},
			  .reason = "The configuration lists no other host"};
	enum trial_outcome outcome = TRIAL_IMPOSSIBLE;
	sigset_t before;

	if (!is_whole_lun(device)) {
		snprintf(reason, ARRAY_REASON_BYTES, "%s is only a part of a LUN", device);
		return 0;
	}
	array_block_signals(&before);
	if (second) {
		*t.reason = 0;
		outcome = run_trial(&t);
	}
	if (outcome == TRIAL_IMPOSSIBLE && !array->is_nvme &&
	    !array->target.has_host_registrations)
		outcome = run_local_trial(&t);
	sigprocmask(SIG_SETMASK, &before, NULL);
	snprintf(reason, ARRAY_REASON_BYTES, "%s", t.reason);
	if (outcome == TRIAL_COMPLETE)
		array->test = t.test;
	if (outcome == TRIAL_COMPLETE || outcome == TRIAL_IMPOSSIBLE)
		return 0;
	return fail(
		RF_EXIT_AGAIN,
		"%s: The array test did not finish. %s. Correct the cause, and run the command "
		"again.",
		device, t.reason);
}

char *array_test_format_results(const struct rf_array *array)
{
	char *old = hosts_read_file(rf_array_results_path),
	     *text = rf_array_update_results(array, old);

	free(old);
	return check_alloc(text);
}

int array_test_store_results(const struct host *host, const char *text)
{
	int status = host_replace_file(
		host, &(struct host_file){rf_array_results_path, text, "644"}, STORE_MS);

	return status ? host_report_failure(host, status, "store the results of the array test")
		      : 0;
}
