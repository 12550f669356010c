/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The core, alone in a small world: one node, one disk in memory, a fence and hooks
 * that obey.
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
	bool cancelled; /* QUIET is due */
	uint64_t cancel_epoch;
	uint32_t grant_result, revoke_result;
	int hook_status;  /* of every hook */
	int write_status; /* of the next write; such a write does not reach the disk */
	/* heard since clear_recorded_effects() */
	uint32_t grants, revokes, cancels, halts, writes, halt_reason, lost_hooks;
	bool logged[RF_DECISION_COUNT];
};

/* It leads when a test begins. */
int core_setup(void **state);
int core_setup_two_nodes(void **state); /* node 2, which never joined and has no vote */
int core_teardown(void **state);
void clear_recorded_effects(struct core_fixture *w); /* what was heard */
void step(struct core_fixture *w, struct rf_event *e);
void complete_io(struct core_fixture *w);        /* the operation that began last */
void deliver_next_event(struct core_fixture *w); /* the next thing that happens, if all obey */
enum rf_role role(const struct core_fixture *w);
void run_until_role(struct core_fixture *w, enum rf_role want);
void run_until_logged(struct core_fixture *w, enum rf_decision_code code);
void put(struct core_fixture *w, const void *data, uint32_t len);

#define TEST(f) cmocka_unit_test_setup_teardown(f, core_setup, core_teardown)

/* Node 1 of three, which has joined and has just heard node 2; nobody leads. For free(). */
struct rf_core *core_joined(void);

#endif
