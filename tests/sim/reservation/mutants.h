/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Numbers the rules of fence/fencer/reservation that mutation tests can disable (see rule.h).
 * One build contains all mutants.
 */
#ifndef RF_TESTS_SIM_RESERVATION_MUTANTS_H
#define RF_TESTS_SIM_RESERVATION_MUTANTS_H

#include <linux/types.h>

/* clang-format off */
#define RF_MUTANTS(x) \
	x(PR_ABORT) \
	x(PR_CLOSED) \
	x(PR_CONFIRM) \
	x(PR_DRAIN) \
	x(PR_FAILED) \
	x(PR_FIRST) \
	x(PR_FOLLOWS) \
	x(PR_GROUP) \
	x(PR_HOLD) \
	x(PR_KEEP) \
	x(PR_KEY) \
	x(PR_LATE) \
	x(PR_LEAVE) \
	x(PR_LOST_ABORT) \
	x(PR_OLD_HOST) \
	x(PR_PENDING) \
	x(PR_RESET) \
	x(PR_RESUME) \
	x(PR_TEST_WRITE) \
	x(PR_TRUST) \
	x(PR_USERS) \
	x(PR_WAIT)
/* clang-format on */

enum rf_mutants {
	RF_MUTANT_NONE = 0,
#define RF_MUTANT_NUMBER(name) RF_MUTANT_##name,
	RF_MUTANTS(RF_MUTANT_NUMBER)
#undef RF_MUTANT_NUMBER
		RF_MUTANTS_END,
};

extern __u32 rf_mutant;

#endif
