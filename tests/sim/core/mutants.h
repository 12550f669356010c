/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The rules that can be removed (rule.h), numbered. One build carries them all:
 * it is compiled with -DRF_MUTANT=rf_mutant, and rf-sim --mutant NAME chooses.
 */
#ifndef RF_SIM_MUTANTS_H
#define RF_SIM_MUTANTS_H

#include <linux/types.h>

/* clang-format off */
#define RF_MUTANTS(x) \
	x(ABSTAINS) \
	x(ACKNOWLEDGED) \
	x(ADOPT) \
	x(ANNOUNCE) \
	x(ANSWER) \
	x(ASK_AGAIN) \
	x(AWAIT_RELEASE) \
	x(BALLOT_BEYOND) \
	x(BALLOT_NEXT) \
	x(BALLOT_REREAD) \
	x(BALLOT_UNIQUE) \
	x(BEATS_LOOK) \
	x(BOTH_PATHS) \
	x(BUSY) \
	x(CACHE_CLOSE) \
	x(CACHE_DEADLINE) \
	x(CACHE_EVICT) \
	x(CACHE_OPEN) \
	x(CARRIER) \
	x(CARRY_EPOCH) \
	x(CARRY_STATE) \
	x(CARRY_VOTES) \
	x(COMMIT_CHECK) \
	x(CRASHED) \
	x(CLOCK_OF_LIFE) \
	x(CUT_OFF) \
	x(DECIDED) \
	x(DOUBT) \
	x(DRAIN) \
	x(EARLIER_GATES) \
	x(EARLIER_OPEN) \
	x(EARLY_BALLOT) \
	x(EPSILON) \
	x(ERROR_GHOST) \
	x(EXCLUSION) \
	x(EXPIRE) \
	x(FENCE_EXPIRY) \
	x(FIRST_OPEN) \
	x(FIRST_SUBMIT) \
	x(FLOOR) \
	x(FORMATTED) \
	x(FOUNDED) \
	x(FREE_EVERYWHERE) \
	x(FREE_IDLE) \
	x(FREE_LAST) \
	x(FREE_INTACT) \
	x(FRESH_READ) \
	x(FRESH_REGION) \
	x(GAP) \
	x(GENERATION) \
	x(GRACE) \
	x(HALVES_KNOWN) \
	x(HANDOVER) \
	x(HANDOVER_PENDING) \
	x(HANDOVER_REPEAT) \
	x(HAND_BACK) \
	x(HEARD_FIRST) \
	x(HELD) \
	x(BEHIND_SLOT) \
	x(HINT) \
	x(HOLD_ENFORCED) \
	x(INCARNATION) \
	x(ISOLATION) \
	x(JOIN_CHECK) \
	x(JOIN_LOOK) \
	x(JOIN_OUTLIVE) \
	x(JOIN_WAIT) \
	x(JOIN_WATCH) \
	x(KEEP_VALUE) \
	x(LAST_WILL) \
	x(LAST_WORD) \
	x(LATE_SLOT) \
	x(LATER_STOP) \
	x(LIFE_FIRST) \
	x(LOOK_FIRST) \
	x(MAINTENANCE) \
	x(MAJORITY) \
	x(MAKE_WAY) \
	x(OLD_LEASES) \
	x(ONE_PROCESS) \
	x(ONE_VOTE) \
	x(ONE_WENT_BACK) \
	x(OPEN_BEFORE) \
	x(ORDER) \
	x(OVERDUE) \
	x(PHASE1_CHECK) \
	x(PHASE2_CHECK) \
	x(PHASE2_DISKS) \
	x(PROMISE_LOST) \
	x(PROVEN) \
	x(QUORUM) \
	x(RANK) \
	x(RECOMMIT) \
	x(RELEASE) \
	x(RENEW_CHECK) \
	x(RESTARTING) \
	x(RESTART_ENDS) \
	x(RESUME_ACTIVE) \
	x(RESUME_GHOSTS) \
	x(RESUME_NEWEST) \
	x(RESUME_OPEN) \
	x(RESUME_PROMISES) \
	x(RESUME_RENEW) \
	x(RESUME_SEQUENCE) \
	x(REWRITE) \
	x(SAME_METHOD) \
	x(SAME_POINT) \
	x(SEALED) \
	x(SEQUENCE_RANGE) \
	x(SEQUENCE_RESTART) \
	x(SETTLE) \
	x(SIDE_LIVES) \
	x(SLOT_BACK) \
	x(SPARE_HALF) \
	x(STANDIN_DRAINS) \
	x(STATES_DISKS) \
	x(STATES_EPOCH) \
	x(STEADY) \
	x(STOLEN) \
	x(STOP_BOUND) \
	x(STOP_RENEWS) \
	x(SUPERSEDED) \
	x(SUSPECT) \
	x(TIME_AFTER) \
	x(TIME_BEFORE) \
	x(UNENFORCED) \
	x(UNREADABLE) \
	x(UNREADABLE_OPEN) \
	x(UNREADABLE_STOP) \
	x(WENT_BACK) \
	x(WHOLE_CHAIN) \
	x(WRITE_AGAIN)
/* clang-format on */

enum rf_mutants {
	RF_MUTANT_NONE = 0,
#define RF_MUTANT_NUMBER(name) RF_MUTANT_##name,
	RF_MUTANTS(RF_MUTANT_NUMBER)
#undef RF_MUTANT_NUMBER
};

extern __u32 rf_mutant;

#endif
