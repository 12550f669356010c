/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests how a device handles persistent reservations, for `ringfence doctor`.
 *
 * The probe sends real commands, because the capabilities that arrays report are unreliable.
 * Some arrays reject commands that they claim to support, and some return an error for a
 * command that they executed.
 *
 * The probe registers a test key on each path. It then sends the commands of a takeover with a
 * deliberately wrong key, which a correct array rejects with a reservation conflict. If there
 * are two paths, it also preempts the test key of the second path from the first.
 *
 * The probe blocks no writes, because it never reserves the device or touches another host's
 * key. On a reserved device it registers nothing, because a registration would let this host
 * write.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "probe.h"

#define ATTEMPTS 5u
#define TEXT_BYTES 320
/*
 * The probe flips this bit of its test key to get a deliberately wrong key, which is not
 * registered on any path.
 */
#define UNUSED_KEY_BIT 0x800000000000ull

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

static uint64_t get_test_key(const struct probe_run *r, unsigned path)
{
	return r->probe->key + path;
}

static bool is_key_listed(const struct probe_run *r, uint64_t key)
{
	return rf_pr_find_key(&r->state, key) < r->state.count;
}

static void report_capabilities(const struct probe_run *r)
{
	const char *type = r->probe->is_pool ? "all registrants" : "registrants only";
	char supported[80];
	struct rf_pr_caps caps = {0};
	enum rf_pr_status s = RF_PR_ATTENTION;

	for (unsigned i = 0; i < ATTEMPTS && s == RF_PR_ATTENTION; i++)
		s = r->probe->ops->read_caps(r->probe->dev, r->id[0], &caps);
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
	if (s == RF_PR_OK)
		rf_pr_probe_report_fact(r, "APTPL", caps.aptpl);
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

/* NVMe registers a host and not a path, and some SCSI arrays register all ports at once. */
static bool shares_registration(const struct probe_run *r, unsigned path)
{
	for (unsigned i = 0; i < path && r->register_status[path] == RF_PR_CONFLICT; i++)
		if (rf_pr_probe_send(r, path, RF_PR_REGISTER, get_test_key(r, i),
				     get_test_key(r, i)) == RF_PR_OK)
			return true;
	return false;
}

static unsigned register_test_keys(struct probe_run *r)
{
	unsigned registered = 0;

	for (unsigned i = 0; i < r->path_count; i++)
		r->register_status[i] =
			rf_pr_probe_send(r, i, RF_PR_REGISTER, 0, get_test_key(r, i));
	if (read_probe_state(r) != RF_PR_OK)
		return 0;
	for (unsigned i = 0; i < r->path_count; i++)
		registered += is_key_listed(r, get_test_key(r, i)) || shares_registration(r, i);
	return registered;
}

/*
 * Compare the status of each REGISTER with the keys that the array lists afterwards, and report
 * the result.
 */
static void report_registration(const struct probe_run *r, unsigned registered, uint32_t before)
{
	unsigned false_successes = 0, false_failures = 0;

	for (unsigned i = 0; i < r->path_count; i++) {
		bool is_listed = is_key_listed(r, get_test_key(r, i));

		false_successes += r->register_status[i] == RF_PR_OK && !is_listed;
		false_failures += r->register_status[i] != RF_PR_OK && is_listed;
	}
	if (false_successes)
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Use another fence",
				   "REGISTER reported success on %u of %u paths, but the key "
				   "is not registered",
				   false_successes, r->path_count);
	else if (!registered)
		rf_pr_probe_report(
			r, RF_PR_FINDING_FAIL,
			"Check the kernel log, and the access rights of this host on the array",
			"REGISTER failed on all %u paths (%s)", r->path_count,
			rf_pr_describe_status(r->register_status[0]));
	else if (false_failures)
		rf_pr_probe_report(r, RF_PR_FINDING_WARN,
				   "If the array is a Linux target, create the directory "
				   "/var/target/pr on it",
				   "REGISTER registers the key but reports an error (%s)",
				   rf_pr_describe_status(r->register_status[0]));
	else
		rf_pr_probe_report(
			r,
			registered == r->path_count ? RF_PR_FINDING_PASS : RF_PR_FINDING_WARN,
			registered == r->path_count
				? NULL
				: "Repair the failed paths and run `ringfence doctor` again",
			"REGISTER succeeded on %u of %u paths. The PR generation %s",
			registered, r->path_count,
			r->state.generation != before ? "was incremented"
						      : "was not incremented");
}

static uint64_t get_unused_key(const struct probe_run *r)
{
	return r->probe->key ^ UNUSED_KEY_BIT;
}

static void probe_key_conflict(const struct probe_run *r, unsigned path)
{
	uint64_t own = get_test_key(r, path);
	enum rf_pr_status reg =
		rf_pr_probe_send(r, path, RF_PR_REGISTER, get_unused_key(r), get_unused_key(r));
	enum rf_pr_status pre =
		rf_pr_probe_send(r, path, RF_PR_PREEMPT, own, get_unused_key(r));

	if (reg == RF_PR_OK)
		rf_pr_probe_report(r, RF_PR_FINDING_FAIL, "Use another fence",
				   "The array replaces a key without checking the old key, "
				   "so it would accept a late command from a stale node");
	else if (pre == RF_PR_OK)
		rf_pr_probe_report(
			r, RF_PR_FINDING_WARN, NULL,
			"The array reports success for a PREEMPT of an unregistered key. This "
			"is harmless, because ringfence reads the keys afterwards");
	else if (reg == RF_PR_CONFLICT && pre == RF_PR_CONFLICT)
		rf_pr_probe_report(r, RF_PR_FINDING_PASS, NULL,
				   "The array rejects a wrong key with a reservation conflict");
	else
		rf_pr_probe_report(
			r, RF_PR_FINDING_WARN, NULL,
			"The array rejects a wrong key, but not with a reservation conflict "
			"(REGISTER: %s, PREEMPT: %s). The test sent an incorrect reservation "
			"key on purpose, and the array returned a nonstandard error",
			rf_pr_describe_status(reg), rf_pr_describe_status(pre));
}

/* Test and report whether the array supports PREEMPT AND ABORT. Return true if it does. */
static bool probe_abort_support(const struct probe_run *r, unsigned path)
{
	uint64_t own = get_test_key(r, path);
	enum rf_pr_status s =
		rf_pr_probe_send(r, path, RF_PR_PREEMPT_ABORT, own, get_unused_key(r));
	enum rf_pr_status plain =
		rf_pr_probe_send(r, path, RF_PR_PREEMPT, own, get_unused_key(r));

	if (s != RF_PR_UNSUPPORTED && s != RF_PR_CONFLICT &&
	    (s != RF_PR_AMBIGUOUS || plain != RF_PR_CONFLICT))
		rf_pr_probe_report(
			r, RF_PR_FINDING_SKIP, NULL,
			"Cannot determine whether the array supports PREEMPT AND ABORT (%s)",
			rf_pr_describe_status(s));
	rf_pr_probe_report_fact(r, "ABORT", s == RF_PR_CONFLICT);
	return s == RF_PR_CONFLICT;
}

static void probe_preemption(struct probe_run *r, unsigned path, unsigned victim, bool abort)
{
	enum rf_pr_verb verb = abort ? RF_PR_PREEMPT_ABORT : RF_PR_PREEMPT;
	enum rf_pr_status s = rf_pr_probe_send(r, path, verb, get_test_key(r, path),
					       get_test_key(r, victim)),
			  ua;
	struct rf_pr_state l;
	unsigned sent = 0;

	ua = r->probe->ops->read_state(r->probe->dev, r->id[victim], &l, &sent);
	if (read_probe_state(r) != RF_PR_OK)
		return;
	if (is_key_listed(r, get_test_key(r, victim)) ||
	    !is_key_listed(r, get_test_key(r, path)))
		rf_pr_probe_report(
			r, RF_PR_FINDING_FAIL, "Use another fence",
			"Failed to preempt the test key of one path from another path (%s): %s",
			rf_pr_describe_status(s),
			is_key_listed(r, get_test_key(r, victim))
				? "the preempted key is still registered"
				: "the array also removed the key of the path that sent the "
				  "PREEMPT");
	else
		rf_pr_probe_report(
			r, s == RF_PR_OK ? RF_PR_FINDING_PASS : RF_PR_FINDING_WARN, NULL,
			"PREEMPT%s removed the test key of a second path (%s). %s",
			abort ? " AND ABORT" : "", rf_pr_describe_status(s),
			ua == RF_PR_ATTENTION ? "That path received a unit attention"
					      : "The array sent that path no unit attention to "
						"report the loss of its key");
}

static void probe_second_path(struct probe_run *r, unsigned path, bool abort)
{
	for (unsigned i = path + 1; i < r->path_count; i++)
		if (is_key_listed(r, get_test_key(r, i))) {
			probe_preemption(r, path, i, abort);
			return;
		}
	rf_pr_probe_report(
		r, RF_PR_FINDING_SKIP, NULL,
		"Preempting a registered key was not tested, because the test needs two paths");
}

static void unregister_test_keys(struct probe_run *r)
{
	for (unsigned i = 0; i < r->path_count; i++)
		rf_pr_probe_send(r, i, RF_PR_REGISTER, get_test_key(r, i), 0);
	if (read_probe_state(r) != RF_PR_OK) {
		rf_pr_probe_report(
			r, RF_PR_FINDING_FAIL,
			"Run `sg_persist --in -k DEVICE`. The test keys start with 0x4452",
			"Failed to verify that the test keys were unregistered");
		return;
	}
	for (unsigned i = 0; i < r->path_count; i++)
		if (is_key_listed(r, get_test_key(r, i)))
			rf_pr_probe_report(r, RF_PR_FINDING_FAIL,
					   "Run `sg_persist --out --register --param-rk=KEY "
					   "DEVICE` on the path that registered the key",
					   "Failed to unregister the test key %016" PRIx64,
					   get_test_key(r, i));
}

static void run_active_probes(struct probe_run *r)
{
	uint32_t before = r->state.generation;
	unsigned registered = register_test_keys(r), path = 0;

	report_registration(r, registered, before);
	rf_pr_probe_report_fact(r, "REGISTERED", registered);
	while (path < r->path_count && !is_key_listed(r, get_test_key(r, path)))
		path++;
	if (path < r->path_count) {
		bool abort;

		probe_key_conflict(r, path);
		abort = probe_abort_support(r, path);
		probe_second_path(r, path, abort);
	}
	unregister_test_keys(r);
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
	if (t->may_register && r.state.is_reserved)
		rf_pr_probe_report(
			&r, RF_PR_FINDING_SKIP, NULL,
			"The reservation commands were not tested, because the device is "
			"reserved and registering a test key would let this host bypass the "
			"fence");
	else if (t->may_register && (!r.state.count || t->may_be_in_use))
		run_active_probes(&r);
	else if (t->may_register)
		rf_pr_probe_report(&r, RF_PR_FINDING_SKIP, NULL,
				   "The reservation commands were not tested, because other "
				   "keys are registered. Use --in-use to test them anyway");
}
