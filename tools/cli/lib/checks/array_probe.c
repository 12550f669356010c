/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs `ringfence-fencer --examine`, which uses the same code as a failover (see
 * fence/fencer/reservation/examine.c). Each line of its output is one of these:
 *
 * - A finding, with tabs between verdict, text and advice.
 * - "HOLDER key" for the reservation holder, or "KEY key" for a registration.
 * - "FACT name number" for a result that this program acts on. The name of a result
 *   for one path ends in a colon and the kernel name of that path.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "array_probe.h"
#include "daemon/lib/sys/helper.h"
#include "ringfence/reservation.h"

/* The fencer limits the time of each command, so this limit mainly applies to ssh. */
#define STEP_MS 600000u

void array_probe_add(struct array_probe *t, enum doctor_verdict verdict, const char *advice,
		     const char *format, ...)
{
	struct array_finding *f;
	va_list ap;

	t->has_failed |= verdict == DOCTOR_FAIL;
	if (t->findings == ARRAY_FINDINGS_MAX)
		return;
	f = &t->finding[t->findings++];
	f->verdict = verdict;
	va_start(ap, format);
	vsnprintf(f->text, sizeof(f->text), format, ap);
	va_end(ap);
	snprintf(f->advice, sizeof(f->advice), "%s", advice);
}

static enum doctor_verdict parse_probe_verdict(const char *keyword)
{
	if (!strcmp(keyword, "PASS"))
		return DOCTOR_PASS;
	if (!strcmp(keyword, "SKIP"))
		return DOCTOR_SKIP;
	return !strcmp(keyword, "WARN") ? DOCTOR_WARN : DOCTOR_FAIL;
}

static void add_registered_key(struct array_probe *t, uint64_t key)
{
	t->registrations++;
	for (unsigned i = 0; i < t->keys; i++)
		if (t->key[i] == key)
			return;
	if (t->keys < ARRAY_KEYS_MAX)
		t->key[t->keys++] = key;
}

/* Node 0 matches all nodes. */
static bool has_key(const struct array_probe *t, const struct rf_super *area, uint32_t volume,
		    uint32_t node)
{
	for (const uint64_t *key = t->key; key < t->key + t->keys; key++)
		if (rf_pr_key_same(*key, rf_pr_key(rf_pr_tag(rf_super_origin(area), volume),
						   node ?: rf_pr_key_node(*key),
						   rf_pr_key_epoch(*key))))
			return true;
	return false;
}

bool array_probe_has_pool_key(const struct array_probe *t, const struct rf_super *pool,
			      uint32_t node)
{
	return has_key(t, pool, 0, node);
}

bool array_probe_has_volume_key(const struct array_probe *t, const struct rf_super *area,
				uint32_t volume)
{
	return has_key(t, area, volume, 0);
}

static void record_fact(struct array_probe *t, const char *name, unsigned value)
{
	if (!strcmp(name, "ABORT"))
		t->has_abort = value;
	else if (!strcmp(name, "APTPL"))
		t->lacks_aptpl = !value;
	else if (!strcmp(name, "WRONG-STATE"))
		t->has_wrong_state = value;
	else if (!strcmp(name, "PATHS"))
		t->paths = value;
	else if (!strcmp(name, "WORKS") && value < RF_ARRAY_COMMANDS)
		t->working |= 1u << value;
	else if (!strcmp(name, "ACCEPTED") && value < RF_ARRAY_COMMANDS)
		t->answer[value] = RF_ARRAY_ACCEPTED;
	else if (!strcmp(name, "REJECTED") && value < RF_ARRAY_COMMANDS && !t->answer[value])
		t->answer[value] = RF_ARRAY_REJECTED;
	else if (t->probed_paths < ARRAY_PATHS_MAX && value <= RF_ARRAY_ACCEPTED &&
		 sscanf(name, "%*[A-Z]:%31s", t->path[t->probed_paths].name) == 1)
		t->path[t->probed_paths++].answer =
			strstr(name, "INACTIVE:") ? ARRAY_PATH_INACTIVE : value;
}

static void parse_probe_line(struct array_probe *t, char *line)
{
	char *text = strchr(line, '\t'), *advice = text ? strchr(text + 1, '\t') : NULL;
	unsigned value;
	char name[40];
	uint64_t key;

	if (sscanf(line, "KEY %" SCNx64, &key) == 1)
		add_registered_key(t, key);
	if (sscanf(line, "FACT %39s %u", name, &value) == 2)
		record_fact(t, name, value);
	/* A login script of another host can print any other line. */
	if (sscanf(line, "HOLDER %" SCNx64, &t->holder) == 1 || !advice || text != line + 4)
		return;
	*text++ = 0;
	*advice++ = 0;
	array_probe_add(t, parse_probe_verdict(line), advice, "%s", text);
}

static void report_incomplete_probe(struct array_probe *t, const struct host *host, int status,
				    char *errors)
{
	int length = (int)strcspn(errors, "\r\n");

	t->is_incomplete = true;
	if (host->is_local)
		array_probe_add(
			t, DOCTOR_FAIL, "Check that ringfence is completely installed",
			"ringfence-fencer did not complete the reservation test (status "
			"%d: %.*s)",
			status, length, errors);
	else if (status == HOST_TIMED_OUT)
		array_probe_add(t, DOCTOR_FAIL, "", "The command on %s timed out", host->name);
	else
		array_probe_add(
			t, DOCTOR_FAIL, "",
			"Failed to run this version of ringfence-fencer on %s through ssh "
			"(%.*s)",
			host->name, length, errors);
}

void array_probe_run_step(struct array_probe *t, const struct array_step *step)
{
	char device[RF_CONFIG_PATH_BYTES + 16], name[32], test[32], path[32], *rest;
	const struct host_command command = {
		.argv = HOST_ARGV(rf_helper_path("ringfence-fencer"), "--examine",
				  "reservation", device, name,
				  step->is_pool ? "pool=1" : "pool=0", test, path),
		.timeout_ms = STEP_MS,
		.captures_errors = true,
		.activity = "a test of the array"};
	struct host_output output;
	int status;

	snprintf(device, sizeof(device), "device=%s", step->device);
	snprintf(name, sizeof(name), "try=%s", step->name);
	snprintf(test, sizeof(test), "test=%u", step->test);
	snprintf(path, sizeof(path), "path=%u", step->path);
	status = host_run(step->host, &command, &output);
	*t = (struct array_probe){.holder = ARRAY_HOLDER_UNKNOWN};
	for (char *line = strtok_r(output.text, "\n", &rest); line;
	     line = strtok_r(NULL, "\n", &rest))
		parse_probe_line(t, line);
	if (status)
		report_incomplete_probe(t, step->host, status, output.errors);
	/* The fencer logs the sense data of each command that failed. */
	else if (t->has_failed && step->host->is_local && !tool.quiet)
		fputs(output.errors, stderr);
	host_output_free(&output);
}

void array_probe_run(struct array_probe *t, const char *device, bool is_pool)
{
	array_probe_run_step(
		t, &(struct array_step){hosts_local(), device, "no", .is_pool = is_pool});
}

int array_probe_check_fenced(struct array_probe *t, const struct rf_array *array,
			     const char *device)
{
	array_probe_run_step(t, &(struct array_step){hosts_local(), device, "fenced",
						     .is_pool = array->is_pool});
	for (unsigned i = 0; i < t->findings; i++)
		note("%s: %s. %s.", device, t->finding[i].text, t->finding[i].advice);
	for (unsigned i = 0; i < t->probed_paths; i++)
		t->has_failed |= t->path[i].answer == RF_ARRAY_UNKNOWN;
	if (t->answer[RF_ARRAY_EMPTY_WRITE] == RF_ARRAY_REJECTED && !t->has_failed)
		return 0;
	if (t->answer[RF_ARRAY_EMPTY_WRITE] == RF_ARRAY_ACCEPTED &&
	    array->test.answer[RF_ARRAY_EMPTY_WRITE] == RF_ARRAY_REJECTED)
		return fail(RF_EXIT_UNSAFE,
			    "%s: The array accepts writes from this host although it is not "
			    "registered, so this host could not be fenced. Give it its own "
			    "initiator name or host ID, and its own host entry on the array.",
			    device);
	note("%s: The array did not reject %s from this host, so it is unknown whether this "
	     "host is fenced. %s",
	     device, rf_array_command_name(array, RF_ARRAY_EMPTY_WRITE),
	     array->test.answer[RF_ARRAY_EMPTY_WRITE] == RF_ARRAY_ACCEPTED
		     ? "The array test has shown that this array accepts that command from "
		       "fenced hosts too. Check that this host has its own entry on the array."
		     : "Run `ringfence doctor --test-array` on a spare LUN.");
	return RF_EXIT_CANNOT_TELL;
}

void array_block_signals(sigset_t *before)
{
	sigset_t blocked;

	sigemptyset(&blocked);
	sigaddset(&blocked, SIGINT);
	sigaddset(&blocked, SIGTERM);
	sigaddset(&blocked, SIGHUP);
	sigaddset(&blocked, SIGPIPE);
	sigprocmask(SIG_BLOCK, &blocked, before);
}
