/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the state of the reservation protocol for one LUN, and the requests of lease.c.
 *
 * The quorum disks decide which epoch may write, and the array only executes that decision. A
 * host registers and then reads the claim. Its successor writes the claim and then preempts. So
 * either the host sees the claim and never uses the registration, or the preempt finds it.
 *
 * - admission.c registers the whole host for a new epoch.
 * - readmission.c registers single paths during an epoch.
 * - exclusion.c removes the keys of older epochs and ends their writes.
 */
#ifndef RF_FENCE_FENCER_RESERVATION_RESERVATION_H
#define RF_FENCE_FENCER_RESERVATION_RESERVATION_H

#include "ops.h"
#include "parse.h"
#include "ringfence/fence.h"
#include "ringfence/reservation.h"

#define RF_PR_USER_BYTES 72u

/* Holds the progress of excluding the epochs of one lease before `epoch`. */
struct rf_pr_exclusion {
	uint64_t epoch;
	uint64_t evidence; /* The evidence of the EVICT requests (RF_FENCE_FIRST and others). */
	/*
	 * The older key that has admitted every write that may remain, and that no abort has
	 * named before. It is 0 if no such key is known.
	 */
	uint64_t only_writer;
	uint64_t clean_since_ms; /* Since then, the LUN is reserved and has no older key; or 0.
				  */
	uint64_t quiet_since_ms; /* The arrival of RF_FENCE_QUIET, or 0. */
	uint32_t node;           /* In a pool, only the keys of this node are excluded. */
	/* The last command, and its result. `is_sent` is true until that has been evaluated. */
	enum rf_pr_verb verb;
	enum rf_pr_status status;
	bool is_sent;
	bool has_acted; /* A command may have changed the keys, so `only_writer` is final. */
	bool is_self;   /* Only this host can have older writes, and no key was preempted. */
	bool is_aborted, is_reset; /* The command has succeeded, and no key was listed since. */
	bool was_free, has_seen_key; /* A read has shown no reservation, or an older key. */
	bool lacks_abort;            /* The array has rejected PREEMPT AND ABORT. */
};

enum rf_pr_verdict { RF_PR_UNTESTED, RF_PR_PASSED, RF_PR_REJECTED };

struct rf_pr_path {
	uint64_t id;
	struct rf_pr_condition condition;
	uint64_t key;               /* The key that the path is known to have, or 0. */
	enum rf_pr_verdict verdict; /* The result of the last test write of this epoch. */
	bool is_test_due; /* A command on another path may have changed that result. */
	/*
	 * These are the values of condition.events when the last command was sent, when a
	 * REGISTER last showed `key`, and when the verdict was reached.
	 */
	uint64_t sent_events, key_events, verdict_events;
	/* The last time at which a REGISTER may have changed the path's key, or 0. */
	uint64_t changed_ms;
	/* The last command. While it is pending, the path accepts no other. */
	bool is_pending;
	enum rf_pr_verb verb;
	uint64_t from, to;
	struct rf_pr_exclusion *exclusion; /* The sender of a preempt or reset, or NULL. */
	/* After an error, the path rests until `retry_ms`. The delay doubles each time. */
	uint64_t retry_ms;
	uint32_t backoff_ms;
};

struct rf_pr {
	const struct rf_pr_ops *ops;
	void *dev;
	uint32_t node;
	uint8_t tag;
	bool is_pool;
	bool may_be_missing; /* An epoch can be opened without this LUN (missing-devices). */
	/* A command that has left a host completes or fails within this time (assumption A4).
	 */
	uint32_t grace_ms;
	uint32_t
		abort_ms; /* The array finishes an abort or a stalled write within this time. */
	uint32_t max_age_ms; /* A read of the keys or the claim is outdated after this time. */

	struct rf_pr_path path[RF_PR_PATHS_MAX];
	unsigned path_count;
	unsigned preferred_path; /* This path has answered the last read of the keys. */
	struct rf_pr_state state;
	/* The last read of the keys began after `listed_ms`, and ended at `state_read_ms`. */
	uint64_t listed_ms, state_read_ms;
	bool is_state_valid;
	bool is_unsupported; /* The device does not support persistent reservations. */
	/* Since `holder_since_ms`, each read has shown these two values. */
	uint64_t holder, holder_since_ms;
	bool is_holder_alone;

	uint64_t key;         /* The key of the epoch for which this host is admitted, or 0. */
	uint64_t ended_epoch; /* This epoch and all older ones have ended on this host. */
	uint64_t refused_epoch; /* A GRANT has found no usable key of this epoch, or it is 0. */
	bool has_ended;     /* This process has ended an epoch, so no GRANT will resume one. */
	bool is_inherited;  /* An earlier fencer process has registered `key`. */
	bool is_read_only;  /* The LUN's read-only flag may be set. */
	bool is_closed;     /* The host has drained, and has had no GRANT since. */
	bool is_monitoring; /* The periodic check runs, so a test read must be brief. */
	bool is_deferred;   /* The epoch was opened without this LUN, and its service runs. */
	bool is_gate_open;  /* A GRANT has followed the last REVOKE and EVICT. */
	/* For a volume, a search has found no user, and the host has had no GRANT since. */
	bool is_unused;
	char user[RF_PR_USER_BYTES]; /* The user that keeps the host from leading, or "". */
	uint64_t settled_ms;         /* A search before this time does not set `is_unused`. */
	uint64_t next_search_ms;     /* rf_pr_search_ahead() does nothing before this time. */
	/* A read of the claim that began at this time has confirmed the epoch of `key`; or 0.
	 */
	uint64_t confirmed_ms;
	/* Like rf_pr_path.changed_ms, but for earlier fencer processes and for vanished paths.
	 */
	uint64_t orphan_ms, vanished_ms;
	/* Since then, the array has rejected every path that responds; or 0. */
	uint64_t rejected_since_ms;
	bool has_lost_session;    /* A session has lost its registration when it reconnected. */
	bool has_rejected_writes; /* That has happened to a path that was carrying data. */
	/* The commands since the admission began, and their number when it was complete. */
	unsigned commands, admission_commands;
	struct rf_pr_exclusion exclusion[RF_NODES_MAX]; /* The index is the node ID - 1. */
	/* For each exclusion, this is a copy of the path that has sent its separate abort. */
	struct rf_pr_path abort[RF_NODES_MAX];
};

/* Holds the result of a request. The fields are those of struct rf_fence_reply. */
struct rf_pr_result {
	enum rf_fence_result result;
	int error;
	uint64_t epoch;
	char text[RF_FENCE_TEXT_BYTES];
};

/* Prepare `p` for its first request. The caller has set the members up to `max_age_ms`. */
void rf_pr_start(struct rf_pr *p);
/*
 * Exclude the epochs before `epoch` of the lease of `node`. If that is this node, also admit
 * this host, which can write after rf_pr_grant(). The call never waits for the array.
 */
void rf_pr_evict(struct rf_pr *p, uint32_t node, uint64_t epoch, uint64_t evidence,
		 struct rf_pr_result *a);
/* Prepare to admit this host to a LUN that the open `epoch` lacks. Epoch 0 cancels that. */
void rf_pr_defer(struct rf_pr *p, uint64_t epoch);
/* Let this host write with an existing registration. The daemon has just read the claim. */
void rf_pr_grant(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a);
/* Record that a read of the claim, begun at or after `read_ms`, has confirmed `epoch`. */
void rf_pr_confirm(struct rf_pr *p, uint64_t epoch, uint64_t read_ms);
/* Read the keys, and check that this host's key for `epoch` holds the reservation. */
void rf_pr_verify(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a);
/* End `epoch`, or any epoch if that is 0. The key stays until another host preempts it. */
void rf_pr_revoke(struct rf_pr *p, uint64_t epoch, struct rf_pr_result *a);
/*
 * Read the keys and maintain the paths. Call this periodically. Return true, with the reason in
 * `a`, if this host has lost its registration.
 */
bool rf_pr_monitor(struct rf_pr *p, struct rf_pr_result *a);

#endif
