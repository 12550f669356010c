/* SPDX-License-Identifier: GPL-2.0-or-later */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "fence/fencer/reservation/commands.h"
#include "pr_target.h"

struct target t;

static unsigned nexus_of(uint64_t id)
{
	return (unsigned)(id & (t.registers_all_ports ? 0xfc : 0xff));
}

static void drop_registration(unsigned nexus)
{
	t.key[nexus] = 0;
	t.attention[nexus]++;
}

static bool accepts_write(unsigned n)
{
	return t.holder < 0 ||
	       (t.key[n] && (!t.is_blocked[n] || (t.array.is_pool && t.holder == (int)n)));
}

/* The reservation of a pool lasts as long as any registration. */
static int find_next_holder(unsigned leaving)
{
	for (unsigned i = 0; t.type == RF_PR_ALL_REGISTRANTS && i < NEXUS_MAX; i++)
		if (i != leaving && t.key[i])
			return (int)i;
	return -1;
}

static unsigned get_type(void)
{
	return t.array.is_pool ? RF_PR_ALL_REGISTRANTS : RF_PR_REGISTRANTS_ONLY;
}

static enum rf_pr_status do_register(unsigned n, uint64_t old, uint64_t new)
{
	if (t.key[n] != old && !t.skips_key_check)
		return RF_PR_CONFLICT;
	if (!new && t.holder == (int)n)
		t.holder = find_next_holder(n);
	t.was_released |= !new && t.holder < 0;
	t.is_blocked[n] &= t.key[n] != 0;
	t.key[n] = t.ignores_register ? t.key[n] : new;
	t.generation++;
	return RF_PR_OK;
}

static enum rf_pr_status do_reserve(unsigned n, uint64_t own)
{
	if (!own || t.key[n] != own || (t.holder >= 0 && t.holder != (int)n))
		return RF_PR_CONFLICT;
	t.holder = (int)n;
	t.type = get_type();
	return RF_PR_OK;
}

static enum rf_pr_status do_preempt(unsigned n, uint64_t own, uint64_t victim_key, bool abort)
{
	bool found = false, holder = false;

	if (!own || !victim_key || t.key[n] != own)
		return RF_PR_CONFLICT;
	if (t.ignores_preempt && t.holder == (int)n)
		return RF_PR_OK;
	for (unsigned i = 0; i < NEXUS_MAX; i++) {
		if (t.key[i] != victim_key)
			continue;
		found = true;
		t.has_locked_up |= t.is_aborting[i] && t.now_ms < t.abort_ends_ms;
		holder |= t.holder == (int)i;
		if (abort)
			t.in_flight[i] = false;
		if (i != n)
			drop_registration(i);
		for (unsigned k = i & ~3u; t.shares_flag && k <= (i | 3); k++)
			t.is_blocked[k] = true;
	}
	if (holder) {
		t.holder = (int)n;
		t.type = get_type();
	}
	return found ? RF_PR_OK : RF_PR_CONFLICT;
}

static void run_injected_event(void)
{
	void (*what)(void) = t.injected_event;

	if (!what || --t.commands_until_event)
		return;
	t.injected_event = NULL;
	what();
}

static enum rf_pr_status begin_command(unsigned n)
{
	run_injected_event();
	if (t.no_pr)
		return RF_PR_UNSUPPORTED;
	if (t.dead[n])
		return RF_PR_FAILED;
	if (t.attention[n]) {
		t.attention[n]--;
		return RF_PR_ATTENTION;
	}
	return RF_PR_OK;
}

static enum rf_pr_status sim_command(void *dev, uint64_t id, enum rf_pr_verb verb, uint64_t own,
				     uint64_t other)
{
	unsigned n = nexus_of(id);
	enum rf_pr_status s;

	(void)dev;
	/* The driver asks again for the response. */
	if (t.is_aborting[n] && verb == RF_PR_PREEMPT_ABORT) {
		t.is_aborting[n] = t.now_ms < t.abort_ends_ms;
		return t.is_aborting[n] ? RF_PR_PENDING : RF_PR_OK;
	}
	t.changes += verb != RF_PR_TEST_WRITE;
	s = begin_command(n);
	if (s != RF_PR_OK)
		return s;
	switch (verb) {
	case RF_PR_REGISTER:
		s = do_register(n, own, other);
		break;
	case RF_PR_TEST_WRITE:
		return accepts_write(n) ? RF_PR_OK : RF_PR_CONFLICT;
	case RF_PR_RESET:
		t.resets++;
		memset(t.in_flight, 0, sizeof(t.in_flight));
		break;
	case RF_PR_CLEAR:
		return RF_PR_UNSUPPORTED;
	case RF_PR_RESERVE:
		s = do_reserve(n, own);
		break;
	case RF_PR_PREEMPT:
		s = do_preempt(n, own, other, false);
		break;
	case RF_PR_PREEMPT_ABORT:
		if (t.no_abort_illegal || t.no_abort_check)
			return t.no_abort_illegal ? RF_PR_UNSUPPORTED : RF_PR_AMBIGUOUS;
		s = do_preempt(n, own, other, true);
		t.is_aborting[n] = s == RF_PR_OK && t.now_ms < t.abort_ends_ms;
		s = t.is_aborting[n] ? RF_PR_PENDING : s;
		break;
	}
	if (t.false_status_count && t.false_status_verb == verb) {
		t.false_status_count--;
		return t.false_status;
	}
	return t.hides_conflicts && s == RF_PR_CONFLICT ? RF_PR_AMBIGUOUS : s;
}

static enum rf_pr_status sim_read_state(void *dev, uint64_t id, struct rf_pr_state *state,
					unsigned *commands)
{
	enum rf_pr_status s = begin_command(nexus_of(id));

	(void)dev;
	*commands += t.no_full ? 2 : 1;
	if (s != RF_PR_OK)
		return s;
	memset(state, 0, sizeof(*state));
	state->generation = t.generation;
	for (unsigned i = 0; i < NEXUS_MAX; i++)
		if (t.key[i] && !t.has_torn_read)
			state->key[state->count++] = t.key[i];
	if (t.holder >= 0) {
		state->is_reserved = true;
		state->holder = t.type == RF_PR_ALL_REGISTRANTS ? 0 : t.key[t.holder];
		state->type = t.type;
	}
	return RF_PR_OK;
}

static enum rf_pr_status sim_read_caps(void *dev, uint64_t id, struct rf_pr_caps *caps)
{
	enum rf_pr_status s =
		t.no_capabilities ? RF_PR_UNSUPPORTED : begin_command(nexus_of(id));

	(void)dev;
	*caps = (struct rf_pr_caps){
		.reports_types = true, .has_required_type = !t.no_type, .aptpl = !t.no_aptpl};
	return s;
}

static int sim_paths(void *dev, uint64_t id[RF_PR_PATHS_MAX], char *err, size_t err_bytes)
{
	struct host *h = dev;

	if (!h->paths)
		snprintf(err, err_bytes, "no path");
	for (unsigned i = 0; i < h->paths; i++)
		id[i] = h->started << 8 | (h->first + i);
	return h->paths ? (int)h->paths : -ENODEV;
}

static const struct rf_array *sim_get_array(void *dev)
{
	(void)dev;
	return &t.array;
}

static struct rf_pr_condition sim_get_condition(void *dev, uint64_t id)
{
	(void)dev;
	return t.condition[nexus_of(id)];
}

static void sim_admit_path(void *dev, uint64_t id)
{
	(void)dev;
	t.condition[nexus_of(id)].is_failed = false;
}

static int sim_hold_paths(void *dev, const uint64_t id[], unsigned count, uint64_t own)
{
	if (((const struct host *)dev)->lacks_multipath)
		return -EOPNOTSUPP;
	for (unsigned i = 0; i < count; i++) {
		struct rf_pr_condition *c = &t.condition[nexus_of(id[i])];

		c->is_withdrawn = own != 0;
		c->is_held = own && !c->is_offline;
		c->is_failed &= own != 0;
	}
	return 0;
}

static int sim_release_paths(void *dev, const uint64_t id[], unsigned count)
{
	return sim_hold_paths(dev, id, count, 0);
}

static void sim_fail_queued_io(void *dev)
{
	((struct host *)dev)->has_failed_queued_io = true;
}

static uint64_t sim_now(void *dev)
{
	(void)dev;
	return t.now_ms;
}

static void sim_sleep(void *dev, unsigned ms)
{
	(void)dev;
	t.now_ms += ms;
}

static bool sim_urgent(void *dev)
{
	(void)dev;
	return t.urgent;
}

static void sim_set_read_only(void *dev, bool is_read_only)
{
	((struct host *)dev)->is_read_only = is_read_only;
}

static bool sim_is_read_only(void *dev)
{
	return ((const struct host *)dev)->is_read_only;
}

static bool sim_probe_queues(void *dev, bool)
{
	return !((const struct host *)dev)->is_queueing;
}

static bool sim_is_idle(void *dev, char *why, size_t why_bytes)
{
	snprintf(why, why_bytes, "sda has writes in flight");
	return !((const struct host *)dev)->has_writes;
}

static bool sim_has_orphaned_command(void *dev)
{
	return ((const struct host *)dev)->has_orphaned_command;
}

static uint64_t sim_find_last_failure_ms(void *dev)
{
	return ((const struct host *)dev)->failed_ms;
}

static void sim_forget_failures(void *dev)
{
	((struct host *)dev)->failed_ms = 0;
}

static bool sim_find_user(void *dev, enum rf_pr_users scope, char *user, size_t user_bytes)
{
	struct host *h = dev;

	h->searches++;
	h->scope = scope;
	if (h->has_user)
		snprintf(user, user_bytes, "vg0/data");
	return h->has_user;
}

const struct rf_pr_ops sim_ops = {.list_paths = sim_paths,
				  .get_array = sim_get_array,
				  .get_condition = sim_get_condition,
				  .admit_path = sim_admit_path,
				  .run_command = sim_command,
				  .hold_paths = sim_hold_paths,
				  .release_paths = sim_release_paths,
				  .fail_queued_io = sim_fail_queued_io,
				  .read_state = sim_read_state,
				  .read_caps = sim_read_caps,
				  .now_ms = sim_now,
				  .sleep_ms = sim_sleep,
				  .has_urgent_request = sim_urgent,
				  .probe_queues = sim_probe_queues,
				  .set_read_only = sim_set_read_only,
				  .is_read_only = sim_is_read_only,
				  .is_idle = sim_is_idle,
				  .find_last_failure_ms = sim_find_last_failure_ms,
				  .forget_failures = sim_forget_failures,
				  .find_user = sim_find_user,
				  .has_orphaned_command = sim_has_orphaned_command};

void sim_begin(void)
{
	memset(&t, 0, sizeof(t));
	t.holder = -1;
	t.now_ms = 1000000;
	strcpy(t.array.name, "simulated");
	for (unsigned i = 0; i < NEXUS_MAX; i++)
		t.condition[i].nexus = (struct rf_pr_nexus){i / 4 + 1, i % 4 + 1};
	t.array.target.has_complete_abort = true;
	t.array.target.registrations_max = RF_ARRAY_REGISTRATIONS_MAX;
}

void host_start(struct host *h, uint32_t node, unsigned first, unsigned paths)
{
	*h = (struct host){.first = first, .paths = paths, .started = 1};
	h->pr = (struct rf_pr){.ops = &sim_ops,
			       .dev = h,
			       .node = node,
			       .tag = TAG,
			       .grace_ms = GRACE_MS,
			       .abort_ms = ABORT_LIMIT_MS,
			       .is_pool = t.array.is_pool,
			       .max_age_ms = 5000};
	rf_pr_start(&h->pr);
}

enum rf_fence_result evict(struct host *h, uint32_t node, uint64_t epoch, uint64_t evidence,
			   unsigned wait_ms)
{
	const uint64_t end_ms = t.now_ms + wait_ms;

	do {
		h->a = (struct rf_pr_result){.result = RF_FENCE_FAILED};
		rf_pr_evict(&h->pr, node, epoch, evidence, &h->a);
	} while (h->a.error == EINPROGRESS && rf_pr_pause(&h->pr, end_ms));
	return h->a.result;
}

enum rf_fence_result take_with(struct host *h, uint64_t epoch, uint64_t evidence)
{
	struct rf_pr_result grant = {.result = evict(h, h->pr.node, epoch, evidence, 7000)};

	if (grant.result == RF_FENCE_OK)
		rf_pr_grant(&h->pr, epoch, &grant);
	return grant.result;
}

enum rf_fence_result take_reservation(struct host *h, uint64_t epoch)
{
	return take_with(h, epoch, ORDINARY);
}

uint64_t time_takeover(struct host *h, uint64_t epoch, uint64_t evidence)
{
	uint64_t since;

	check_reservation(h);
	t.now_ms +=
		GRACE_MS + 2; /* A new fencer first waits for the commands of an earlier one. */
	since = t.now_ms;
	return take_with(h, epoch, evidence) == RF_FENCE_OK ? t.now_ms - since : UINT64_MAX;
}

bool check_reservation(struct host *h)
{
	memset(&h->a, 0, sizeof(h->a));
	return rf_pr_monitor(&h->pr, &h->a);
}

void confirm_epoch(struct host *h)
{
	rf_pr_confirm(&h->pr, rf_pr_key_epoch(h->pr.key), ++t.now_ms);
}

bool may_write(const struct host *h)
{
	for (unsigned i = 0; i < h->paths; i++)
		if (!accepts_write(h->first + i))
			return false;
	return true;
}

bool can_reach_medium(const struct host *h)
{
	for (unsigned n = h->first; n < h->first + h->paths; n++)
		if (accepts_write(n) && !t.condition[n].is_held)
			return !h->is_read_only;
	return false;
}
