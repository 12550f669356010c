/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the scenario runner. A scenario is a script that drives the simulator and lists the
 * decisions that the nodes must log. tests/sim/scenario/README.md describes the language.
 *
 * The simulator injects only the faults that the script requests, and time is virtual, so a
 * scenario has the same result in every run.
 */
#ifndef RF_TESTS_SIM_SCENARIO_SCENARIO_H
#define RF_TESTS_SIM_SCENARIO_SCENARIO_H

#include "tests/sim/core/sim.h"

#define WORDS_MAX 32u
#define LINE_BYTES 400u

struct logged_decision {
	uint64_t at;
	/* An example is "n2 suspect volume=0 node=1 epoch=2 silent_ms=350". */
	char text[LINE_BYTES];
};

struct script {
	struct sim *w;
	const char *file;
	uint32_t line;

	/* These hold the words of the current line and mark the words that were consumed. */
	char *word[WORDS_MAX];
	bool used[WORDS_MAX];
	uint32_t words;

	/*
	 * Holds all logged decisions. Expectations search from index `window`, and ordered
	 * expectations search from index `cursor`.
	 */
	struct logged_decision *decisions;
	uint32_t count, capacity, window, cursor;
	uint64_t window_at, window_ops, window_bytes;
	bool expecting; /* The previous line was an expectation. */

	/* For each node, this is the incarnation that died last. */
	uint64_t previous_incarnation[RF_NODES_MAX + 1];
	/* `broken` is set when an oracle has reported a violation. */
	bool has_cluster, oracles, failed, broken;
	/* Stale writes are violations even though the other oracles are off. */
	bool writes;
	uint32_t expected; /* Counts the expectations that were met. */
	char why[LINE_BYTES + 256];
	FILE *transcript;
};

/* Marks the script as failed. Only the first failure is reported. */
__attribute__((format(printf, 2, 3))) void fail(struct script *s, const char *format, ...);

/* Consumes and returns the next unused word of the line. */
const char *next_word(struct script *s, const char *what);
/* Returns the value of the option key=VALUE, or NULL if the line has no such option. */
const char *option_text(struct script *s, const char *key);
uint64_t option_number(struct script *s, const char *key, uint64_t otherwise);
uint64_t option_time(struct script *s, const char *key, uint64_t otherwise);
uint64_t number_of(struct script *s, const char *text);
/* Parses a time such as "350ms", "2s" or "500us" and returns nanoseconds. */
uint64_t time_of(struct script *s, const char *text);
/* Returns the host for a node ID such as "2", or its duplicate node for "2b". */
struct host *parse_host(struct script *s, const char *text);
uint32_t volume_of(struct script *s);
void check_all_words_used(struct script *s);

/*
 * Each of these four functions runs one line of a script. It returns false if it does not
 * implement the verb.
 */
bool run_action_command(struct script *s, const char *verb);
bool run_record_command(struct script *s, const char *verb);
bool run_pool_command(struct script *s, const char *verb);
bool run_expect_command(struct script *s, const char *verb);
void advance_until(struct script *s, uint64_t at);
/* fence.c simulates `ringfence fence --wait`. */
void fence_begin(struct script *s, struct host *h);
void fence_expect(struct script *s);
void listen(void *listener, struct host *h, const struct rf_decision *d);

/*
 * pattern.c matches the words of a line, starting at index `first`, against one logged
 * decision.
 */
bool pattern_valid(struct script *s, uint32_t first);
bool pattern_matches(struct script *s, uint32_t first, const char *text);
void pattern_fields(struct script *s, const char *what, const char *text);

#endif
