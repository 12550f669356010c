/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the protocol core as a single node with one disk in memory. The mock fence and the mock
 * hooks succeed unless a test changes their results.
 */
#ifndef RF_TESTS_UNIT_CORE_HARNESS_H
#define RF_TESTS_UNIT_CORE_HARNESS_H

#include "daemon/core/state.h"
#include "support.h"

#define PENDING_MAX 64u
#define STEPS_MAX 20000

struct core_fixture {
	struct rf_core_config cfg;
	struct rf_core *core;
	struct rf_effects effects;
	uint64_t now_ns;
	uint8_t *disk, *read;
	struct rf_effect pending[PENDING_MAX], fence[PENDING_MAX], hook[PENDING_MAX];
	uint32_t pendings, fences, hooks;
	/* The harness still has to report to the core that the cancelled work has stopped. */
	bool cancelled;
	uint64_t cancel_epoch;
	uint64_t stop_epoch; /* The epoch of the orderly stop that is running; 0 = none. */
	bool is_stop_held;   /* The harness does not report the end of that stop. */
	uint32_t grant_result, revoke_result;
	int hook_status; /* Every hook exits with this status. */
	/* The next write returns this status. A failed write does not reach the disk. */
	int write_status;
	/* The following fields record the core's effects since clear_recorded_effects(). */
	uint32_t grants, revokes, cancels, stops, halts, writes, halt_reason, lost_hooks;
	bool logged[RF_DECISION_COUNT];
};

/* Creates the fixture and runs the node until it is the leader. */
int core_setup(void **state);
/* Works like core_setup(), but adds a node 2 that has no vote and never joins. */
int core_setup_two_nodes(void **state);
int core_teardown(void **state);
void clear_recorded_effects(struct core_fixture *w);
void step(struct core_fixture *w, struct rf_event *e);
/* Completes the disk operation that was submitted last. */
void complete_io(struct core_fixture *w);
/* Reports that the running orderly stop has ended. */
void complete_stop(struct core_fixture *w);
/* Delivers the event that would occur next if the disk, fence and hooks all respond. */
void deliver_next_event(struct core_fixture *w);
enum rf_role role(const struct core_fixture *w);
void run_until_role(struct core_fixture *w, enum rf_role want);
void run_until_logged(struct core_fixture *w, enum rf_decision_code code);
void put(struct core_fixture *w, const void *data, uint32_t len);

#define TEST(f) cmocka_unit_test_setup_teardown(f, core_setup, core_teardown)

/*
 * Returns the core of node 1 in a three-node cluster without a leader. The node has joined and
 * has just received a message from node 2. The caller frees the core with free().
 */
struct rf_core *core_joined(void);

#endif
