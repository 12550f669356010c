/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads the reservation capabilities and the keys of a device, for `ringfence doctor` and
 * `init`. The probe registers nothing, because a registration lets this host write. Only the
 * array test sends reservation commands, on a spare LUN (array_test.c).
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "probe.h"

#define ATTEMPTS 5u
#define TEXT_BYTES 320

void rf_pr_probe_report(const struct probe_run *r, enum rf_pr_finding finding,
			const char *advice, const char *fmt, ...)
{
	char text[TEXT_BYTES];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	r->probe->report_finding(finding, text, advice);
}

void rf_pr_probe_report_fact(const struct probe_run *r, const char *name, unsigned value)
{
	if (r->probe->report_fact)
		r->probe->report_fact(name, value);
}

const char *rf_pr_describe_status(enum rf_pr_status s)
{
	static const char *const descriptions[] = {
		[RF_PR_OK] = "success",
		[RF_PR_CONFLICT] = "reservation conflict",
		[RF_PR_ATTENTION] = "unit attention",
		[RF_PR_UNSUPPORTED] = "command not supported",
		[RF_PR_AMBIGUOUS] = "check condition",
		[RF_PR_FAILED] = "path or transport error",
		[RF_PR_PENDING] = "timed out",
	};

	return descriptions[s];
}

enum rf_pr_status rf_pr_probe_send(const struct probe_run *r, unsigned path,
				   enum rf_pr_verb verb, uint64_t own, uint64_t other)
{
	enum rf_pr_status s = RF_PR_ATTENTION;

	for (unsigned i = 0; i < ATTEMPTS && s == RF_PR_ATTENTION; i++)
		s = r->probe->ops->run_command(r->probe->dev, r->id[path], verb, own, other);
	return s;
}

enum rf_pr_status rf_pr_probe_read(struct probe_run *r, unsigned path)
{
	enum rf_pr_status s = RF_PR_ATTENTION;
	unsigned sent = 0;

	for (unsigned n = 0; n < ATTEMPTS && s == RF_PR_ATTENTION; n++)
		s = r->probe->ops->read_state(r->probe->dev, r->id[path], &r->state, &sent);
	return s;
}

static enum rf_pr_status read_probe_state(struct probe_run *r)
{
	enum rf_pr_status s = RF_PR_FAILED;

	for (unsigned i = 0; i < r->path_count && s != RF_PR_OK; i++)
		s = rf_pr_probe_read(r, i);
	return s;
}

static void report_capabilities(const struct probe_run *r)
{
	const char *type = r->probe->is_pool ? "all registrants" : "registrants only";
	char supported[80];
	struct rf_pr_caps caps = {0};
	enum rf_pr_status s = RF_PR_ATTENTION;

	for (unsigned path = 0; path < r->path_count && s != RF_PR_OK; path++) {
		s = RF_PR_ATTENTION;
		for (unsigned i = 0; i < ATTEMPTS && s == RF_PR_ATTENTION; i++)
			s = r->probe->ops->read_caps(r->probe->dev, r->id[path], &caps);
	}
	snprintf(supported, sizeof(supported), "The device supports 'write exclusive, %s'",
		 type);
	if (s != RF_PR_OK)
		rf_pr_probe_report(r, RF_PR_FINDING_WARN, NULL,
				   "Failed to read the reservation capabilities (%s)",
				   rf_pr_describe_status(s));
	else if (caps.reports_types &&
		 !(r->probe->is_pool ? caps.has_pool_type : caps.has_required_type))
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Use another fence",
				   "The device does not support the reservation type 'write "
				   "exclusive, %s'",
				   type);
	else
		rf_pr_probe_report(
			r, RF_PR_FINDING_PASS, NULL, "%s%s",
			caps.reports_types
				? supported
				: "The device does not report which reservation types "
				  "it supports",
			caps.aptpl ? ". Keys can survive a power loss (APTPL)" : "");
	rf_pr_probe_report_fact(r, "APTPL", s == RF_PR_OK && caps.aptpl);
}

static void report_keys(const struct probe_run *r)
{
	const struct rf_pr_state *l = &r->state;
	unsigned shown = l->count < 4 ? l->count : 4;
	char keys[128] = "";
	size_t at = 0;

	for (unsigned i = 0; i < shown; i++)
		at += (size_t)snprintf(keys + at, sizeof(keys) - at, " %016" PRIx64, l->key[i]);
	rf_pr_probe_report_fact(r, "PATHS", r->path_count);
	if (l->is_reserved && !rf_pr_is_valid_type(l->type))
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL,
				   "Restart the array or its iSCSI service",
				   "The array reports a corrupt reservation (type %u, key "
				   "%016" PRIx64 "), so no host can be fenced",
				   l->type, l->holder);
	else if (l->is_reserved && l->type != (r->probe->is_pool ? RF_PR_ALL_REGISTRANTS
								 : RF_PR_REGISTRANTS_ONLY))
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL,
				   "Find the program that reserved the LUN, and release it",
				   "The device is reserved with type %u by key %016" PRIx64
				   ", but a %s needs another type",
				   l->type, l->holder, r->probe->is_pool ? "pool" : "volume");
	else if (l->is_reserved && l->type == RF_PR_ALL_REGISTRANTS)
		rf_pr_probe_report(r, RF_PR_FINDING_PASS, NULL,
				   "The device has %u paths and is reserved for all "
				   "registrants. PR generation %u, %u registered keys:%s",
				   r->path_count, l->generation, l->count, keys);
	else if (l->is_reserved)
		rf_pr_probe_report(
			r, RF_PR_FINDING_PASS, NULL,
			"The device has %u paths and is reserved with type %u by key "
			"%016" PRIx64 ". PR generation %u, %u registered keys:%s",
			r->path_count, l->type, l->holder, l->generation, l->count, keys);
	else
		rf_pr_probe_report(r, RF_PR_FINDING_PASS, NULL,
				   "The device has %u paths and is not reserved. PR "
				   "generation %u, %u registered keys%s%s",
				   r->path_count, l->generation, l->count, l->count ? ":" : "",
				   keys);
}

bool rf_pr_probe_list_paths(struct probe_run *r)
{
	char err[TEXT_BYTES / 2] = "";
	int n = r->probe->ops->list_paths(r->probe->dev, r->id, err, sizeof(err));

	if (n <= 0)
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Use another device or another fence",
				   "%s", err);
	r->path_count = n > 0 ? (unsigned)n : 0;
	return n > 0;
}

void rf_pr_probe_device(const struct rf_pr_probe *t)
{
	struct probe_run r = {.probe = t};
	enum rf_pr_status s;

	if (!rf_pr_probe_list_paths(&r))
		return;
	s = read_probe_state(&r);
	if (s != RF_PR_OK) {
		rf_pr_probe_report(
			&r, RF_PR_FINDING_FAIL,
			"Check the paths of the device, or use another fence",
			"Persistent reservations are unavailable: failed to read the keys (%s)",
			rf_pr_describe_status(s));
		return;
	}
	report_capabilities(&r);
	report_keys(&r);
	for (unsigned i = 0; t->report_key && i < r.state.count; i++)
		t->report_key(r.state.key[i]);
	if (t->report_holder)
		t->report_holder(r.state.is_reserved ? r.state.holder : 0);
}
