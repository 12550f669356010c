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
	x(CHAIN_LATE) \
	x(CHAIN_OLD_GATE) \
	x(PR_DRAIN) \
	x(PR_FREE) \
	x(PR_HOLD) \
	x(PR_IN_PLACE) \
	x(PR_KEY_CHANGE) \
	x(PR_LOST_ABORT) \
	x(PR_OTHER_ABORT) \
	x(PR_OWN_ABORT) \
	x(PR_PLAIN) \
	x(PR_POOL_ABSENT) \
	x(PR_POOL_ANNOUNCE) \
	x(PR_POOL_CHANGING) \
	x(PR_POOL_LAST) \
	x(PR_POOL_LATE) \
	x(PR_POOL_LEAVE) \
	x(PR_POOL_NEXT) \
	x(PR_POOL_PLAIN) \
	x(PR_POOL_QUIET) \
	x(PR_POOL_RESET) \
	x(PR_POOL_RESUME) \
	x(PR_POOL_UNDONE) \
	x(PR_POOL_USERS) \
	x(PR_POOL_WAIT) \
	x(PR_POOL_WHOLE) \
	x(PR_QUEUE) \
	x(PR_READ_ONLY) \
	x(PR_REGISTRANT) \
	x(PR_RELEASED) \
	x(PR_RENEW) \
	x(PR_RESTORE) \
	x(PR_SLOW_ABORT) \
	x(PR_STAY_REGISTERED) \
	x(PR_WAIT_RESTART) \
	x(PR_UNCLEAR) \
	x(PR_UNREGISTERED) \
	x(PR_UNSETTLED)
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
