/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * What a device really does with reservations: asked for by `ringfence doctor`.
 *
 * What a target says of itself is one thing; several claim what they refuse, or refuse
 * what they have done. So test keys are registered, one a path, and the commands of a
 * takeover are sent with keys that nobody has: a target that compares keys answers with
 * a conflict, one that does not know the command says so. With two paths the
 * registration of the second is really preempted. Nothing is reserved, so nobody's
 * writes are refused meanwhile, and no other key is named in any command. Where somebody
 * else holds a reservation nothing is registered: it would let this host's writes pass.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "reservation.h"

#define ATTEMPTS 5u
#define TEXT_BYTES 320
#define UNUSED_KEY_BIT 0x800000000000ull /* this bit of a test key: nobody registers it */

struct probe_run {
	const struct rf_pr_probe *probe;
	uint64_t id[RF_PR_PATHS_MAX];
	enum rf_pr_status register_status[RF_PR_PATHS_MAX]; /* answer to the registration */
	unsigned path_count;
	struct rf_pr_state state;
};

__attribute__((format(printf, 4, 5))) static void report_probe_finding(
	const struct probe_run *r, enum rf_pr_finding finding, const char *advice,
	const char *fmt, ...)
{
	char text[TEXT_BYTES];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	r->probe->report_finding(finding, text, advice);
}

static const char *describe_pr_status(enum rf_pr_status s)
{
	static const char *const descriptions[] = {
		[RF_PR_OK] = "done",
		[RF_PR_CONFLICT] = "reservation conflict",
		[RF_PR_ATTENTION] = "unit attention",
		[RF_PR_UNSUPPORTED] = "command not known",
		[RF_PR_AMBIGUOUS] = "check condition",
		[RF_PR_FAILED] = "no answer",
		[RF_PR_PENDING] = "no answer yet",
	};

	return descriptions[s];
}

/* ---- commands, with the patience of the driver ---- */

static enum rf_pr_status run_probe_command(const struct probe_run *r, unsigned path,
					   enum rf_pr_verb verb, uint64_t own, uint64_t other)
{
	enum rf_pr_status s = RF_PR_ATTENTION;

	for (unsigned i = 0; i < ATTEMPTS && s == RF_PR_ATTENTION; i++)
		s = r->probe->ops->run_command(r->probe->dev, r->id[path], verb, own, other);
	return s;
}

static enum rf_pr_status read_probe_state(struct probe_run *r)
{
	enum rf_pr_status s = RF_PR_FAILED;
	unsigned sent = 0;

	for (unsigned i = 0; i < r->path_count && s != RF_PR_OK; i++) {
		s = RF_PR_ATTENTION;
		for (unsigned n = 0; n < ATTEMPTS && s == RF_PR_ATTENTION; n++)
			s = r->probe->ops->read_state(r->probe->dev, r->id[i], &r->state,
						      &sent);
	}
	return s;
}

static uint64_t get_test_key(const struct probe_run *r, unsigned path)
{
	return r->probe->key + path;
}

static bool is_key_listed(const struct probe_run *r, uint64_t key)
{
	for (unsigned i = 0; i < r->state.count; i++)
		if (r->state.key[i] == key)
			return true;
	return false;
}

/* ---- without touching anything ---- */

static void report_capabilities(const struct probe_run *r)
{
	struct rf_pr_caps caps = {0};
	enum rf_pr_status s = RF_PR_ATTENTION;

	for (unsigned i = 0; i < ATTEMPTS && s == RF_PR_ATTENTION; i++)
		s = r->probe->ops->read_caps(r->probe->dev, r->id[0], &caps);
	if (s != RF_PR_OK)
		report_probe_finding(r, RF_PR_FINDING_WARN, "what follows is what it does",
				     "does not report what it can do (%s)",
				     describe_pr_status(s));
	else if (caps.reports_types && !caps.has_required_type)
		report_probe_finding(r, RF_PR_FINDING_FAIL, "another fence",
				     "has no 'write exclusive, registrants only' reservation");
	else
		report_probe_finding(
			r, caps.aptpl ? RF_PR_FINDING_PASS : RF_PR_FINDING_WARN,
			caps.aptpl ? NULL
				   : "after a power loss of the storage nobody is fenced until "
				     "the leader registers again",
			"says: write exclusive, registrants only%s; keys %s a power loss "
			"(APTPL)",
			caps.reports_types ? "" : " (types not reported)",
			caps.aptpl ? "can survive" : "do not survive");
}

static void report_keys(const struct probe_run *r)
{
	const struct rf_pr_state *l = &r->state;
	unsigned shown = l->count < 4 ? l->count : 4;
	char keys[128] = "";
	size_t at = 0;

	for (unsigned i = 0; i < shown; i++)
		at += (size_t)snprintf(keys + at, sizeof(keys) - at, " %016" PRIx64, l->key[i]);
	if (l->is_reserved)
		report_probe_finding(r, RF_PR_FINDING_PASS, NULL,
				     "%u paths; reserved, type %u, by key %016" PRIx64
				     "; generation %u, %u keys:%s",
				     r->path_count, l->type, l->holder, l->generation, l->count,
				     keys);
	else
		report_probe_finding(r, RF_PR_FINDING_PASS, NULL,
				     "%u paths; not reserved; generation %u, %u keys%s%s",
				     r->path_count, l->generation, l->count,
				     l->count ? ":" : "", keys);
}

/* ---- registering ---- */

static unsigned register_test_keys(struct probe_run *r)
{
	unsigned registered = 0;

	for (unsigned i = 0; i < r->path_count; i++)
		r->register_status[i] =
			run_probe_command(r, i, RF_PR_REGISTER, 0, get_test_key(r, i));
	if (read_probe_state(r) != RF_PR_OK)
		return 0;
	for (unsigned i = 0; i < r->path_count; i++)
		registered += is_key_listed(r, get_test_key(r, i));
	return registered;
}

/* What the target says that it did, against what stands there. */
static void report_registration(const struct probe_run *r, unsigned registered, uint32_t before)
{
	unsigned false_successes = 0, false_failures = 0;

	for (unsigned i = 0; i < r->path_count; i++) {
		bool is_listed = is_key_listed(r, get_test_key(r, i));

		false_successes += r->register_status[i] == RF_PR_OK && !is_listed;
		false_failures += r->register_status[i] != RF_PR_OK && is_listed;
	}
	if (false_successes)
		report_probe_finding(
			r, RF_PR_FINDING_FAIL, "another fence",
			"says that it registered a key on %u of %u paths which does not stand "
			"there",
			false_successes, r->path_count);
	else if (!registered)
		report_probe_finding(
			r, RF_PR_FINDING_FAIL,
			"see the kernel's log, and what the storage allows this host",
			"no path of %u accepts a registration (%s)", r->path_count,
			describe_pr_status(r->register_status[0]));
	else if (false_failures)
		report_probe_finding(
			r, RF_PR_FINDING_WARN,
			"Linux targets: make the directory /var/target/pr on the storage",
			"registers, but reports it as an error (%s)",
			describe_pr_status(r->register_status[0]));
	else
		report_probe_finding(
			r,
			registered == r->path_count ? RF_PR_FINDING_PASS : RF_PR_FINDING_WARN,
			registered == r->path_count ? NULL : "repair the paths, and look again",
			"registers on %u of %u paths; generation %s", registered, r->path_count,
			r->state.generation != before
				? "counts"
				: "does not count (nothing relies on it)");
}

/* ---- keys that nobody has ---- */

static uint64_t get_unused_key(const struct probe_run *r)
{
	return r->probe->key ^ UNUSED_KEY_BIT;
}

static void probe_key_conflict(const struct probe_run *r, unsigned path)
{
	uint64_t own = get_test_key(r, path);
	enum rf_pr_status reg = run_probe_command(r, path, RF_PR_REGISTER, get_unused_key(r),
						  get_unused_key(r));
	enum rf_pr_status pre =
		run_probe_command(r, path, RF_PR_PREEMPT, own, get_unused_key(r));

	if (reg == RF_PR_OK)
		report_probe_finding(r, RF_PR_FINDING_FAIL, "another fence",
				     "replaces a key without comparing it: a late command "
				     "would not be refused");
	else if (pre == RF_PR_OK)
		report_probe_finding(
			r, RF_PR_FINDING_WARN, NULL,
			"reports a preempt of a key that nobody has as done (keys are read "
			"anyway)");
	else if (reg == RF_PR_CONFLICT && pre == RF_PR_CONFLICT)
		report_probe_finding(r, RF_PR_FINDING_PASS, NULL,
				     "compares keys: a wrong one is refused with a conflict");
	else
		report_probe_finding(r, RF_PR_FINDING_WARN, NULL,
				     "refuses a wrong key, but not with a conflict (register: "
				     "%s, preempt: %s)",
				     describe_pr_status(reg), describe_pr_status(pre));
}

/* true: it knows PREEMPT AND ABORT. */
static bool probe_abort_support(const struct probe_run *r, unsigned path)
{
	uint64_t own = get_test_key(r, path);
	enum rf_pr_status s =
		run_probe_command(r, path, RF_PR_PREEMPT_ABORT, own, get_unused_key(r));
	enum rf_pr_status plain =
		run_probe_command(r, path, RF_PR_PREEMPT, own, get_unused_key(r));

	if (s == RF_PR_UNSUPPORTED || (s == RF_PR_AMBIGUOUS && plain == RF_PR_CONFLICT))
		report_probe_finding(r, RF_PR_FINDING_WARN,
				     "a takeover waits for the grace of the area; set it to "
				     "what a write may "
				     "take at most",
				     "lacks PREEMPT AND ABORT (%s)", describe_pr_status(s));
	else if (s == RF_PR_CONFLICT)
		report_probe_finding(r, RF_PR_FINDING_PASS, NULL, "knows PREEMPT AND ABORT");
	else
		report_probe_finding(r, RF_PR_FINDING_SKIP, NULL,
				     "whether it knows PREEMPT AND ABORT cannot be told (%s)",
				     describe_pr_status(s));
	return s == RF_PR_CONFLICT;
}

/* ---- the registration of one path, preempted from another ---- */

static void probe_preemption(struct probe_run *r, unsigned path, unsigned victim, bool abort)
{
	enum rf_pr_verb verb = abort ? RF_PR_PREEMPT_ABORT : RF_PR_PREEMPT;
	enum rf_pr_status s = run_probe_command(r, path, verb, get_test_key(r, path),
						get_test_key(r, victim)),
			  ua;
	struct rf_pr_state l;
	unsigned sent = 0;

	ua = r->probe->ops->read_state(r->probe->dev, r->id[victim], &l, &sent);
	if (read_probe_state(r) != RF_PR_OK)
		return;
	if (is_key_listed(r, get_test_key(r, victim)) ||
	    !is_key_listed(r, get_test_key(r, path)))
		report_probe_finding(
			r, RF_PR_FINDING_FAIL, "another fence",
			"a registration of one path, preempted from another (%s), %s",
			describe_pr_status(s),
			is_key_listed(r, get_test_key(r, victim)) ? "still stands there"
								  : "took the own one with it");
	else
		report_probe_finding(
			r, s == RF_PR_OK ? RF_PR_FINDING_PASS : RF_PR_FINDING_WARN, NULL,
			"a second registration of this host was preempted%s (%s); its path %s",
			abort ? " and aborted" : "", describe_pr_status(s),
			ua == RF_PR_ATTENTION ? "hears it by a unit attention"
					      : "hears no unit attention");
}

static void probe_second_path(struct probe_run *r, unsigned path, bool abort)
{
	for (unsigned i = path + 1; i < r->path_count; i++)
		if (is_key_listed(r, get_test_key(r, i))) {
			probe_preemption(r, path, i, abort);
			return;
		}
	report_probe_finding(
		r, RF_PR_FINDING_SKIP, NULL,
		"with one path a preempt that takes effect, and its unit attention, cannot be "
		"tried");
}

/* ---- the whole ---- */

static void unregister_test_keys(struct probe_run *r)
{
	for (unsigned i = 0; i < r->path_count; i++)
		run_probe_command(r, i, RF_PR_REGISTER, get_test_key(r, i), 0);
	if (read_probe_state(r) != RF_PR_OK) {
		report_probe_finding(r, RF_PR_FINDING_FAIL,
				     "look again: keys that begin with 4452 are the doctor's",
				     "cannot tell whether the test keys are gone");
		return;
	}
	for (unsigned i = 0; i < r->path_count; i++)
		if (is_key_listed(r, get_test_key(r, i)))
			report_probe_finding(r, RF_PR_FINDING_FAIL,
					     "unregister it: sg_persist --out --register",
					     "the test key %016" PRIx64 " cannot be taken back",
					     get_test_key(r, i));
}

static void run_active_probes(struct probe_run *r)
{
	uint32_t before = r->state.generation;
	unsigned registered = register_test_keys(r), path = 0;

	report_registration(r, registered, before);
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

void rf_pr_probe_device(const struct rf_pr_probe *t)
{
	struct probe_run r = {.probe = t};
	char err[TEXT_BYTES / 2] = "";
	int n = t->ops->list_paths(t->dev, r.id, err, sizeof(err));
	enum rf_pr_status s;

	if (n <= 0) {
		report_probe_finding(&r, RF_PR_FINDING_FAIL, "another device, or another fence",
				     "%s", err);
		return;
	}
	r.path_count = (unsigned)n;
	s = read_probe_state(&r);
	if (s != RF_PR_OK) {
		report_probe_finding(&r, RF_PR_FINDING_FAIL, "another fence",
				     "no persistent reservations: %s", describe_pr_status(s));
		return;
	}
	report_capabilities(&r);
	report_keys(&r);
	if (t->report_holder)
		t->report_holder(r.state.is_reserved ? r.state.holder : 0);
	if (t->may_register && r.state.is_reserved)
		report_probe_finding(&r, RF_PR_FINDING_SKIP, NULL,
				     "reserved: what it really does is not tried, since a key "
				     "would let this "
				     "host write meanwhile");
	else if (t->may_register && (!r.state.count || t->may_be_in_use))
		run_active_probes(&r);
	else if (t->may_register)
		report_probe_finding(
			&r, RF_PR_FINDING_SKIP, NULL,
			"in use: what it really does is not tried (--in-use tries it all the "
			"same)");
}
