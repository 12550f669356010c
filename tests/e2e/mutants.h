/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists the rules outside the core, whose mutants only real programs can detect (see rule.h).
 * `make check-mutants-e2e` builds the programs without one of them at a time.
 */
#ifndef RF_TESTS_E2E_MUTANTS_H
#define RF_TESTS_E2E_MUTANTS_H

#include "tests/sim/core/mutants.h"

/* clang-format off */
#define RF_PROGRAM_MUTANTS(x) \
	x(EVICT_AGAIN) \
	x(LOCK_ISOLATION) \
	x(LOCK_JOB) \
	x(LOCK_LEFTOVER) \
	x(LOCK_WRITEBACK) \
	x(RESUME_SESSIONS)
/* clang-format on */

enum rf_program_mutants {
	RF_PROGRAM_MUTANTS_START = 1000, /* The mutants of the core have lower numbers. */
#define RF_MUTANT_NUMBER(name) RF_MUTANT_##name,
	RF_PROGRAM_MUTANTS(RF_MUTANT_NUMBER)
#undef RF_MUTANT_NUMBER
};

#endif
