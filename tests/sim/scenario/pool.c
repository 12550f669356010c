/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the scenario commands and expectations for the locks of a pool. */
#include <errno.h>
#include <string.h>

#include "scenario.h"
#include "tests/sim/core/pool.h"

static const char *const mode_names[] = {"none", "shared", "exclusive"};

static uint32_t parse_lock(struct script *s)
{
	uint64_t lock = option_number(s, "lock", 0);

	if (lock < s->w->mix.locks)
		return (uint32_t)lock;
	fail(s, "no such lock");
	return 0;
}

static uint32_t parse_mode(struct script *s)
{
	const char *name = next_word(s, "a mode");

	for (uint32_t mode = 0; mode <= RF_MODE_EXCLUSIVE; mode++)
		if (!strcmp(name, mode_names[mode]))
			return mode;
	fail(s, "no such mode: %s", name);
	return RF_MODE_NONE;
}

static struct rf_core_lock_request parse_request(struct script *s)
{
	struct rf_core_lock_request request = {.mode = parse_mode(s)};

	request.waits = option_number(s, "waits", 0);
	request.joins = option_number(s, "joins", 0);
	request.spares_readers = option_number(s, "spares-readers", 0);
	request.waited_ms = option_time(s, "waited", 0) / RF_MS_NS;
	return request;
}

static void submit_request(struct script *s, struct host *h, uint32_t lock,
			   struct rf_core_lock_request request)
{
	if (!pool_submit(s->w, h, lock, request))
		fail(s, "n%u cannot request lock %u now", h->id, lock);
}

static void await_reply(struct script *s, struct host *h, uint32_t lock)
{
	uint64_t limit = s->w->now + oracle_lock_reply_bound(s->w);

	while (!s->failed && pool_host(h)->lock[lock].is_pending && s->w->now < limit)
		advance_until(s, s->w->now + RF_MS_NS);
}

static void cmd_request(struct script *s, struct host *h, uint32_t lock)
{
	submit_request(s, h, lock, parse_request(s));
}

static void cmd_lock(struct script *s, struct host *h, uint32_t lock)
{
	cmd_request(s, h, lock);
	await_reply(s, h, lock);
}

static void cmd_request_all(struct script *s, struct host *h, uint32_t first)
{
	const struct rf_core_lock_request request = parse_request(s);

	for (uint32_t lock = first; lock < s->w->mix.locks; lock++)
		submit_request(s, h, lock, request);
}

static void cmd_place(struct script *s, struct host *h, uint32_t lock)
{
	struct rf_event e = {.kind = RF_EV_LOCK, .lock = parse_request(s)};

	e.lock.sets_place = true;
	e.lock.id = option_number(s, "id", 0);
	e.lock.name = pool_lock_name(lock);
	host_event(s->w, h, &e);
}

static void cmd_cancel(struct script *s, struct host *h, uint32_t lock)
{
	pool_cancel(s->w, h, lock);
}

static void cmd_lock_all(struct script *s, struct host *h, uint32_t first)
{
	const struct rf_core_lock_request request = parse_request(s);

	for (uint32_t lock = first; lock < s->w->mix.locks; lock++) {
		submit_request(s, h, lock, request);
		await_reply(s, h, lock);
		if (pool_host(h)->lock[lock].held != request.mode)
			fail(s, "n%u has not acquired lock %u", h->id, lock);
	}
}

static void cmd_write_locked(struct script *s, struct host *h, uint32_t lock)
{
	if (!pool_write(s->w, h, lock, option_time(s, "delay", RF_MS_NS)))
		fail(s, "no program of n%u can write under lock %u", h->id, lock);
}

static void cmd_fencer(struct script *s, struct host *h, uint32_t lock)
{
	const char *error = option_text(s, "error");

	(void)lock;
	pool_host(h)->fails_evictions = option_number(s, "fails-evictions", 0);
	pool_host(h)->evict_error = !error                          ? 0
				    : !strcmp(error, "in-progress") ? EINPROGRESS
								    : ETIMEDOUT;
	pool_host(h)->is_unsettled = option_number(s, "unsettled", 0);
	pool_host(h)->evict_delay_ns = option_time(s, "evict-delay", 0);
}

static void cmd_evict(struct script *s, struct host *h, uint32_t lock)
{
	(void)lock;
	operator_admin(s->w, h, RF_ADMIN_EVICT, 0, parse_host(s, next_word(s, "a node"))->id);
}

static void cmd_report_key(struct script *s, struct host *h, uint32_t lock)
{
	(void)lock;
	operator_admin(s->w, h, RF_ADMIN_REMOVE_KEY, 0,
		       parse_host(s, next_word(s, "a node"))->id);
}

static void cmd_declare_lun(struct script *s, struct host *h, uint32_t lock)
{
	(void)lock;
	pool_host(h)->added_luns++;
	pool_describe_fence(s->w, h);
}

static void cmd_add_devices(struct script *s, struct host *h, uint32_t lock)
{
	(void)lock;
	operator_admin(s->w, h, RF_ADMIN_ADD_DEVICES, rf_host_lease_of(h->id), 0);
}

static void cmd_lose_table(struct script *s, struct host *h, uint32_t lock)
{
	(void)lock;
	memset(pool_host(h)->table, 0, rf_core_lock_table_bytes(&s->w->super));
}

static void cmd_repair_locks(struct script *s, struct host *h, uint32_t lock)
{
	(void)lock;
	pool_write_placeholders(s->w, h);
}

static void cmd_repeat_write(struct script *s, struct host *h, uint32_t lock)
{
	(void)lock;
	if (!pool_repeat_write(s->w, h, (uint32_t)option_number(s, "age", 1)))
		fail(s, "n%u has no such write that can be repeated", h->id);
}

static void expect_lock(struct script *s, struct host *h, uint32_t lock)
{
	const struct lock_use *use = &pool_host(h)->lock[lock];
	uint64_t took_ns = (use->is_pending ? s->w->now : use->answered_at) - use->requested_at;
	char text[LINE_BYTES];

	snprintf(text, sizeof(text),
		 " held=%s result=%s node=%u mode=%s took_ms=%.3f fenced=%u io_hung=%u",
		 mode_names[use->held],
		 use->is_pending ? "pending" : pool_result_name(use->reply.result),
		 use->reply.node, mode_names[use->reply.mode], (double)took_ns / 1e6,
		 pool_is_fenced(s->w, h),
		 h->alive && rf_core_is_lock_io_hung(rf_node_core(h->node)));
	if (s->transcript)
		fprintf(s->transcript, "              lock:%s\n", text);
	pattern_fields(s, "the lock", text);
}

bool run_pool_command(struct script *s, const char *verb)
{
	static const struct {
		const char *name;
		void (*run)(struct script *s, struct host *h, uint32_t lock);
	} verbs[] = {
		{"request", cmd_request},
		{"lock", cmd_lock},
		{"request-all", cmd_request_all},
		{"cancel", cmd_cancel},
		{"place", cmd_place},
		{"lock-all", cmd_lock_all},
		{"write-locked", cmd_write_locked},
		{"fencer", cmd_fencer},
		{"evict", cmd_evict},
		{"report-key", cmd_report_key},
		{"declare-lun", cmd_declare_lun},
		{"add-devices", cmd_add_devices},
		{"lose-table", cmd_lose_table},
		{"expect-lock", expect_lock},
		{"repair-locks", cmd_repair_locks},
		{"repeat-write", cmd_repeat_write},
	};

	for (uint32_t i = 0; s->w->pool && i < sizeof(verbs) / sizeof(*verbs); i++)
		if (!strcmp(verbs[i].name, verb)) {
			struct host *h = parse_host(s, next_word(s, "a node"));

			verbs[i].run(s, h, parse_lock(s));
			return true;
		}
	return false;
}
