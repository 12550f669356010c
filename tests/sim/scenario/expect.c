/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the scenario expectations, which check the logged decisions and the current state
 * of the cluster.
 */
#include <stdlib.h>
#include <string.h>

#include "daemon/node/decision_text.h"
#include "daemon/lib/format/names.h"
#include "scenario.h"

void listen(void *listener, struct host *h, const struct rf_decision *d)
{
	struct script *s = listener;
	struct logged_decision *line;
	int n;

	if (s->count == s->capacity) {
		s->capacity = s->capacity ? 2 * s->capacity : 256;
		s->decisions = realloc(s->decisions, s->capacity * sizeof(*s->decisions));
		if (!s->decisions)
			abort();
	}
	line = &s->decisions[s->count++];
	line->at = s->w->now;
	n = snprintf(line->text, sizeof(line->text), "n%u%s ", h->id,
		     h->is_duplicate ? "b" : "");
	rf_decision_format(line->text + n, sizeof(line->text) - (size_t)n, d, NULL);
	if (s->transcript)
		fprintf(s->transcript, "  %10.3f  %s\n", (double)line->at / 1e6, line->text);
}

static const char *join_words(const struct script *s, uint32_t first)
{
	static char text[LINE_BYTES];
	size_t n = 0;

	text[0] = 0;
	for (uint32_t i = first; i < s->words && n < sizeof(text); i++)
		n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%s", i > first ? " " : "",
				      s->word[i]);
	return text;
}

static void pattern_used(struct script *s)
{
	for (uint32_t i = 0; i < s->words; i++)
		s->used[i] = true;
}

/*
 * Expects a matching decision after the previous match, logged within the given time interval.
 */
static void expect_in_interval(struct script *s, uint64_t from, uint64_t until)
{
	uint32_t first = 1, i;

	while (first < s->words && s->used[first])
		first++;
	if (!pattern_valid(s, first))
		return;
	for (i = s->cursor; i < s->count; i++)
		if (pattern_matches(s, first, s->decisions[i].text))
			break;
	if (i == s->count) {
		fail(s, "not seen: %s", join_words(s, first));
	} else if (s->decisions[i].at - s->window_at < from) {
		fail(s, "seen after %.3f ms, too early: %s",
		     (double)(s->decisions[i].at - s->window_at) / 1e6, s->decisions[i].text);
	} else if (s->decisions[i].at - s->window_at > until) {
		fail(s, "seen after %.3f ms, too late: %s",
		     (double)(s->decisions[i].at - s->window_at) / 1e6, s->decisions[i].text);
	}
	s->cursor = i + 1;
	pattern_used(s);
}

static void expect_none(struct script *s)
{
	if (!pattern_valid(s, 1))
		return;
	for (uint32_t i = s->window; i < s->count; i++)
		if (pattern_matches(s, 1, s->decisions[i].text))
			fail(s, "seen, and must not be: %s", s->decisions[i].text);
	pattern_used(s);
}

static void expect_any(struct script *s)
{
	uint32_t i;

	if (!pattern_valid(s, 1))
		return;
	for (i = s->window; i < s->count; i++)
		if (pattern_matches(s, 1, s->decisions[i].text))
			break;
	if (i == s->count)
		fail(s, "not seen: %s", join_words(s, 1));
	pattern_used(s);
}

/* Implements "until PATTERN LIMIT", which advances time until a matching decision is logged. */
static void cmd_until(struct script *s)
{
	struct sim *w = s->w;
	uint64_t limit;
	uint32_t seen = s->count;

	if (s->words < 3) {
		fail(s, "until PATTERN LIMIT");
		return;
	}
	s->used[s->words - 1] = true;
	limit = w->now + time_of(s, s->word[s->words - 1]);
	if (!pattern_valid(s, 1))
		return;
	for (;; seen++) {
		while (seen == s->count && !s->failed && w->heap.count &&
		       w->heap.item[0].at <= limit)
			advance_until(s, w->heap.item[0].at);
		if (seen == s->count) {
			fail(s, "not said in time: %s", join_words(s, 1));
			return;
		}
		if (pattern_matches(s, 1, s->decisions[seen].text))
			break;
	}
	pattern_used(s);
}

static void expect_gate(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	uint32_t volume = volume_of(s);
	bool open = gate_admits(s->w, h, volume);
	const char *want = next_word(s, "open or shut");

	if (strcmp(want, open ? "open" : "shut"))
		fail(s, "the gate of n%u is %s", h->id, open ? "open" : "shut");
}

static void expect_cache(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	const struct work *k = &h->gate[volume_of(s)].work;
	const char *state = k->is_lost ? "lost" : k->is_dirty ? "dirty" : "written";

	if (strcmp(next_word(s, "dirty, written or lost"), state))
		fail(s, "the cache of n%u is %s", h->id, state);
}

static void expect_role(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	uint32_t volume = volume_of(s);
	const char *want = next_word(s, "a role");
	struct rf_core_volume v;

	if (!h->alive) {
		fail(s, "n%u is dead", h->id);
		return;
	}
	rf_core_volume(rf_node_core(h->node), volume, &v);
	if (strcmp(want, rf_role_name(v.role)))
		fail(s, "n%u is %s", h->id, rf_role_name(v.role));
}

static void expect_liveness(struct script *s, bool alive)
{
	struct host *h = parse_host(s, next_word(s, "a node"));

	if (h->alive != alive)
		fail(s, "n%u is %s", h->id, h->alive ? "alive" : "dead");
}

static bool relation_holds(struct script *s, uint64_t have)
{
	const char *sign = next_word(s, "<=, = or >=");
	uint64_t want = number_of(s, next_word(s, "a number"));

	if (!strcmp(sign, "<="))
		return have <= want;
	if (!strcmp(sign, ">="))
		return have >= want;
	if (strcmp(sign, "="))
		fail(s, "not a relation: %s", sign);
	return have == want;
}

static const struct logged_decision *find_decision(const struct script *s, uint32_t *from,
						   uint32_t node, const char *name)
{
	char start[80];
	size_t n = (size_t)snprintf(start, sizeof(start), "n%u %s ", node, name);

	for (; *from < s->count; (*from)++)
		if (!strncmp(s->decisions[*from].text, start, n))
			return &s->decisions[(*from)++];
	return NULL;
}

/*
 * Implements "expect-ops N FROM TO <= K", which counts the sequential disk operations between
 * two decisions. The count follows from the elapsed time, because all operations take equally
 * long and nothing else takes time.
 */
static void expect_ops(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	const char *from = next_word(s, "a decision"), *to = next_word(s, "a decision");
	uint32_t at = s->window;
	const struct logged_decision *a = find_decision(s, &at, h->id, from), *b;
	uint64_t ops;

	b = a ? find_decision(s, &at, h->id, to) : NULL;
	if (!b) {
		fail(s, "not said: %s, then %s", from, to);
		return;
	}
	ops = (b->at - a->at + s->w->mix.io_ns - 1) / s->w->mix.io_ns;
	if (!relation_holds(s, ops))
		fail(s, "%llu operations", (unsigned long long)ops);
}

/*
 * Implements "expect-count disk-ops|disk-kib <= K", which counts the operations or the
 * transferred data in the current window.
 */
static void expect_count(struct script *s)
{
	const char *what = next_word(s, "what");
	const bool counts_data = !strcmp(what, "disk-kib");
	uint64_t have = counts_data ? (s->w->counters.disk_bytes - s->window_bytes) / 1024
				    : s->w->counters.disk_ops - s->window_ops;

	if (!counts_data && strcmp(what, "disk-ops"))
		fail(s, "cannot count %s", what);
	else if (!relation_holds(s, have))
		fail(s, "there were %llu", (unsigned long long)have);
}

/*
 * Implements "expect-refused >= K", which counts the stale writes that the NBD server rejected.
 */
static void expect_refused(struct script *s)
{
	uint64_t have = s->w->counters.refused;

	if (!relation_holds(s, have))
		fail(s, "there were %llu", (unsigned long long)have);
}

/* Implements "expect-peer N M field=VALUE", which checks node N's view of node M. */
static void expect_peer(struct script *s)
{
	struct host *h = parse_host(s, next_word(s, "a node"));
	struct host *of = parse_host(s, next_word(s, "a node"));
	struct rf_core_peer p;
	char text[200];

	if (!h->alive) {
		fail(s, "n%u is not running", h->id);
		return;
	}
	rf_core_peer(rf_node_core(h->node), of->id, &p);
	snprintf(text, sizeof(text), " health=%u priority=%u state=%s life=%s", p.health,
		 p.priority,
		 p.state == RF_SLOT_FREE     ? "free"
		 : p.state == RF_SLOT_JOINED ? "joined"
		 : p.state == 1              ? "unreadable"
					     : "unknown",
		 p.incarnation == of->incarnation ? "now" : "old");
	pattern_fields(s, "that peer", text);
}

static void expect_within(struct script *s)
{
	uint64_t limit = time_of(s, next_word(s, "a time"));

	expect_in_interval(s, 0, limit);
}

static void expect_between(struct script *s)
{
	uint64_t from = time_of(s, next_word(s, "a time"));
	uint64_t limit = time_of(s, next_word(s, "a time"));

	expect_in_interval(s, from, limit);
}

static void expect_any_time(struct script *s)
{
	expect_in_interval(s, 0, NEVER);
}

static void expect_dead(struct script *s)
{
	expect_liveness(s, false);
}

static void expect_alive(struct script *s)
{
	expect_liveness(s, true);
}

bool run_expect_command(struct script *s, const char *verb)
{
	static const struct {
		const char *name;
		void (*run)(struct script *s);
	} verbs[] = {
		{"expect", expect_any_time},        {"expect-within", expect_within},
		{"expect-between", expect_between}, {"expect-none", expect_none},
		{"expect-any", expect_any},         {"expect-gate", expect_gate},
		{"expect-cache", expect_cache},     {"expect-role", expect_role},
		{"expect-dead", expect_dead},       {"expect-alive", expect_alive},
		{"expect-ops", expect_ops},         {"expect-count", expect_count},
		{"expect-peer", expect_peer},       {"expect-fenced", fence_expect},
		{"expect-refused", expect_refused}, {"until", cmd_until},
	};

	for (uint32_t i = 0; i < sizeof(verbs) / sizeof(*verbs); i++) {
		if (strcmp(verbs[i].name, verb))
			continue;
		verbs[i].run(s);
		return true;
	}
	return false;
}
