/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines the reservation commands, their results, and the state that an array reports. */
#ifndef RF_FENCE_FENCER_RESERVATION_STATE_H
#define RF_FENCE_FENCER_RESERVATION_STATE_H

#include <stdint.h>

#include "daemon/lib/array/array.h"

#define RF_PR_PATHS_MAX 32u
/* A read holds more keys than the driver creates, because hosts can register at the same time.
 */
#define RF_PR_KEYS_MAX (RF_ARRAY_REGISTRATIONS_MAX + 2 * RF_PR_PATHS_MAX)
#define RF_PR_SCSI_CONFLICT 0x18
/* SPC numbers the type "write exclusive, registrants only" as 5. */
#define RF_PR_REGISTRANTS_ONLY 5u
/* A pool uses the type "write exclusive, all registrants". */
#define RF_PR_ALL_REGISTRANTS 7u
#define RF_PR_ERROR_BYTES 128u

/* Return true if SPC defines this reservation type. The types 0, 2 and 4 are obsolete. */
static inline bool rf_pr_is_valid_type(unsigned type)
{
	return type == 1 || type == 3 || (type >= 5 && type <= 8);
}

enum rf_pr_verb {
	/*
	 * REGISTER replaces the path's current reservation key `own` (0 = unregistered) with
	 * the new key, which is passed in the argument `other`.
	 */
	RF_PR_REGISTER,
	RF_PR_RESERVE, /* Reserve the device with the key `own`. */
	/*
	 * PREEMPT removes the registrations that have the reservation key `other`, normally a
	 * former leader's key. `own` is this host's registered key.
	 */
	RF_PR_PREEMPT,
	/*
	 * PREEMPT AND ABORT removes the reservation key `other`, and also aborts the
	 * outstanding commands of the host that registered it.
	 */
	RF_PR_PREEMPT_ABORT,
	/* LOGICAL UNIT RESET aborts the commands of all hosts. It changes no registration. */
	RF_PR_RESET,
	RF_PR_CLEAR, /* Remove all keys and the reservation. Only the array test does this. */
	RF_PR_TEST_WRITE, /* Send a write that changes no data. It takes no keys. */
};

/* Return true if the array responds to `verb` only after the aborted commands have ended. */
static inline bool rf_pr_is_abort_verb(enum rf_pr_verb verb)
{
	return verb == RF_PR_PREEMPT_ABORT || verb == RF_PR_RESET;
}

enum rf_pr_status {
	RF_PR_OK,
	RF_PR_CONFLICT, /* The array rejected the command with a reservation conflict. */
	/* The command was not executed (unit attention or busy) and can be sent again. */
	RF_PR_ATTENTION,
	RF_PR_UNSUPPORTED, /* The device does not support the command. */
	/* The array returned another error, and may have executed the command. */
	RF_PR_AMBIGUOUS,
	/* The path failed. The array may have executed the command, or may still do so. */
	RF_PR_FAILED,
	/*
	 * The array has not responded yet. To keep waiting for the result, call run_command()
	 * again with the same arguments.
	 */
	RF_PR_PENDING,
};

/*
 * Holds the registrations and the reservation that the array reported. A key that is registered
 * on two paths can appear twice.
 */
struct rf_pr_state {
	unsigned count;
	uint64_t key[RF_PR_KEYS_MAX];
	uint32_t generation;
	bool is_reserved;
	uint64_t holder;
	unsigned type; /* The reservation type uses the SCSI numbering. */
};

/* Return the position of the first registration of `key`, or s->count if there is none. */
static inline unsigned rf_pr_find_key(const struct rf_pr_state *s, uint64_t key)
{
	unsigned i = 0;

	while (i < s->count && s->key[i] != key)
		i++;
	return i;
}

/* Holds the reservation capabilities that the array reports. */
struct rf_pr_caps {
	bool reports_types; /* The array reports which reservation types it supports. */
	/* The array supports the reservation type "write exclusive, registrants only". */
	bool has_required_type;
	bool aptpl;         /* Registrations can persist through a power loss. */
	bool has_pool_type; /* The array supports "write exclusive, all registrants". */
};

#endif
