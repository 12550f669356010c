/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Simulates a SCSI target, including quirks observed in real arrays. The target accepts writes
 * according to the reservation type "write exclusive, registrants only". It also tracks writes
 * in flight, so that tests can detect whether they were aborted.
 */
#ifndef RF_TESTS_UNIT_PR_TARGET_H
#define RF_TESTS_UNIT_PR_TARGET_H

#include "fence/fencer/reservation/reservation.h"

#define NEXUS_MAX 16u

struct target {
	/* This is the key registered for each nexus, or 0 if it has none. */
	uint64_t key[NEXUS_MAX];
	bool in_flight[NEXUS_MAX];
	int holder; /* This nexus holds the reservation. -1 means that no reservation exists. */
	unsigned type;
	struct rf_array array;
	struct rf_pr_condition condition[NEXUS_MAX];
	unsigned changes;           /* Counts the PERSISTENT RESERVE OUT commands. */
	bool is_blocked[NEXUS_MAX]; /* Writes are rejected until the next new registration. */
	bool shares_flag;           /* The preempt of a nexus blocks its group of four. */
	bool was_released;          /* An UNREGISTER has left the LUN without a reservation. */
	unsigned resets;
	/* The following fields enable quirks and faults. */
	unsigned attention[NEXUS_MAX]; /* Counts the queued unit attentions of each nexus. */
	bool dead[NEXUS_MAX];
	bool no_abort_illegal, no_abort_check, no_full, no_pr;
	bool no_capabilities, no_type, no_aptpl;
	bool registers_all_ports; /* Each group of four nexuses shares one registration. */
	bool ignores_register;    /* REGISTER reports success but has no effect. */
	bool skips_key_check;     /* REGISTER does not check the existing key. */
	/* A PREEMPT from the holder reports success but has no effect. */
	bool ignores_preempt;
	/*
	 * The key list is empty although a holder is reported, as if a host registered between
	 * the two reads.
	 */
	bool has_torn_read;
	uint32_t generation;
	/* This command takes effect but reports false_status. */
	enum rf_pr_verb false_status_verb;
	enum rf_pr_status false_status;
	unsigned false_status_count;
	bool hides_conflicts;   /* Reservation conflicts are reported as generic errors. */
	uint64_t abort_ends_ms; /* An abort gets no response before this time. */
	bool is_aborting[NEXUS_MAX];
	bool has_locked_up; /* A key was preempted while a command of its nexus was running. */
	uint64_t now_ms;
	bool urgent;
	/* injected_event() runs just before the command that this counter reaches. */
	unsigned commands_until_event;
	void (*injected_event)(void);
};
extern struct target t;

/* Models a host that uses the nexuses from `first` to `first + paths - 1`. */
struct host {
	unsigned first, paths;
	/* This value is part of each path ID, so a restored path gets a new ID. */
	uint64_t started;
	uint64_t failed_ms;     /* A write has last failed at this time, or it is 0. */
	unsigned searches;      /* Counts the searches for users. */
	enum rf_pr_users scope; /* The last search had this scope. */
	bool is_queueing, has_writes, has_orphaned_command, is_read_only;
	bool has_user, lacks_multipath, has_failed_queued_io;
	struct rf_pr pr;
	struct rf_pr_result a;
};

/* These operations report a missing device if the host has no paths. */
extern const struct rf_pr_ops sim_ops;
void sim_begin(void);

#define TAG 0x77
#define GRACE_MS 500u
#define ABORT_LIMIT_MS 3000u

static inline uint64_t key(uint32_t node, uint64_t epoch)
{
	return rf_pr_key(TAG, node, epoch) | (t.array.is_pool ? 0 : RF_PR_UNSETTLED);
}

void host_start(struct host *h, uint32_t node, unsigned first, unsigned paths);
/* This is the evidence after the crash of an ordinary leader. */
#define ORDINARY (RF_FENCE_FIRST | RF_FENCE_FOLLOWS)

enum rf_fence_result evict(struct host *h, uint32_t node, uint64_t epoch, uint64_t evidence,
			   unsigned wait_ms);
/* Send EVICT and, if that succeeds, GRANT. */
enum rf_fence_result take_with(struct host *h, uint64_t epoch, uint64_t evidence);
enum rf_fence_result take_reservation(struct host *h, uint64_t epoch);
/* Return how long a successful take_with() needs, or UINT64_MAX. */
uint64_t time_takeover(struct host *h, uint64_t epoch, uint64_t evidence);
bool check_reservation(struct host *h);
/* Report a read of the claim that begins now and confirms the host's epoch. */
void confirm_epoch(struct host *h);
/* Return true if the array accepts writes on all paths of the host. */
bool may_write(const struct host *h);
/* Return true if a write of the host can reach the medium on some path that is not held. */
bool can_reach_medium(const struct host *h);

#endif
