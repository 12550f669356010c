/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares a model of one logical unit with persistent reservations. The simulator and the labs
 * share it. It has no clock, no random numbers, no global state and no pointers, so it can live
 * in shared memory. The caller serializes the calls and passes the time in microseconds.
 */
#ifndef RF_TESTS_SIM_RESERVATION_ARRAY_TARGET_H
#define RF_TESTS_SIM_RESERVATION_ARRAY_TARGET_H

#include <stddef.h>
#include <stdint.h>

#define NEXUS_MAX 64u
#define WRITES_MAX 64u
#define ATTENTIONS_MAX 8u
#define RESPONSE_BYTES 2048u

enum abort_support { ABORT_GOOD, ABORT_ILLEGAL, ABORT_VAGUE };

struct target_traits {
	bool nvme;   /* A registration belongs to a host, and there are no unit attentions. */
	bool is_lio; /* The target behaves like Linux's SCSI target. */
	bool aptpl;  /* The target can keep its keys through a power cut. */
	bool full_status;    /* The target supports READ FULL STATUS. */
	bool aborts_locally; /* An abort succeeds, but misses all writes. */
	enum abort_support abort;
};

/* The first values are the service actions of PERSISTENT RESERVE OUT, numbered as in SPC. */
enum action {
	OUT_REGISTER = 0,
	OUT_RESERVE = 1,
	OUT_RELEASE = 2,
	OUT_CLEAR = 3,
	OUT_PREEMPT = 4,
	OUT_PREEMPT_ABORT = 5,
	OUT_REGISTER_IGNORE = 6,
	/* The following commands are no reservation commands, but take the same route. */
	OUT_RESET = 32,
	OUT_EMPTY_WRITE, /* This is a WRITE of zero blocks, or an NVMe Flush. */
	OUT_VERIFY,      /* This is a VERIFY that sends data. */
};
enum { IN_READ_KEYS, IN_READ_RESERVATION, IN_REPORT_CAPABILITIES, IN_READ_FULL_STATUS };
enum { REGISTRANTS_ONLY = 5, ALL_REGISTRANTS = 7 };

struct pr_command {
	bool in; /* The command is PERSISTENT RESERVE IN. */
	unsigned action, type;
	uint64_t key, other;
	bool aptpl;
	uint64_t timeout_us; /* The host gives up after this time. 0 means never. */
	uint64_t cancel_us;  /* An abort or a reset needs this time to cancel a write. */
};

enum { SAM_GOOD = 0, SAM_CHECK = 2, SAM_CONFLICT = 0x18, SAM_TASK_SET_FULL = 0x28 };
enum { SENSE_HARDWARE = 4, SENSE_ILLEGAL_REQUEST = 5, SENSE_UNIT_ATTENTION = 6 };

struct pr_response {
	uint8_t status, sense, asc, ascq;
	uint64_t takes_us; /* The caller must delay the response by this time. */
	size_t bytes;
	uint8_t data[RESPONSE_BYTES];
};

struct target_nexus {
	unsigned host;
	unsigned group;   /* This is the target portal group of the session. */
	bool is_admitted; /* This is the flag that Linux's target keeps for a host and group. */
	uint64_t key;     /* 0 means that the nexus is not registered. */
	uint64_t
		aborts_until; /* The nexus's abort waits for a stalled write until this time. */
	uint64_t counts_at;   /* Its abort advances the generation at this time, unless 0. */
	unsigned attentions;
	uint8_t asc[ATTENTIONS_MAX], ascq[ATTENTIONS_MAX];
};

struct target_write {
	bool used, stalls;
	bool is_abandoned; /* The session of the write has ended, so it blocks no later one. */
	unsigned nexus;
	uint64_t tag; /* This was the holder's key when the write arrived. */
	uint64_t lands_at;
	uint64_t gone_at; /* The write is discarded unless it lands before this time. */
};

/* A correct host causes none of these. */
enum target_misuse {
	MISUSE_NONE,
	MISUSE_PENDING_ABORT, /* Linux's target hangs: a nexus with a pending abort is
				 preempted. */
	MISUSE_OWN_WRITE,     /* Linux's target hangs: an abort selects a write of its nexus. */
	MISUSE_FULL_STATUS,   /* READ FULL STATUS can crash Linux's target. */
	MISUSE_RELEASE,       /* An unregistration has released the reservation. */
	MISUSE_ACTION,        /* The fencer never sends this service action. */
};

struct target {
	struct target_traits traits;
	struct target_nexus nexus[NEXUS_MAX];
	unsigned count;
	int holder; /* This nexus holds the reservation. -1 means that no reservation exists. */
	unsigned type;
	bool aptpl; /* This is the APTPL bit of the last registration. */
	uint32_t generation;
	enum target_misuse misuse; /* Each command sets this, and it changes nothing else. */
	struct target_write write[WRITES_MAX];
};

void target_init(struct target *t, const struct target_traits *traits);
/* Creates the I_T nexus of a new session. Returns its index, or -1 if the target is full. */
int target_login(struct target *t, unsigned host, unsigned group);
/* Executes a command. Its effect on the keys is immediate, even if its response is delayed. */
void target_execute(struct target *t, uint64_t now, unsigned nexus, const struct pr_command *o,
		    struct pr_response *a);
/* Returns true if the reservation admits the writes of a nexus. */
bool target_lets_write(const struct target *t, unsigned nexus);
/*
 * Accepts a write that ends at `lands_at`. A write that stalls cannot be cancelled, so an abort
 * or a reset waits for it. Returns the index of the write, or -1 with the status in `a`.
 */
int target_start_write(struct target *t, unsigned nexus, uint64_t lands_at, bool stalls,
		       struct pr_response *a);
/* Ends an accepted write. Returns true if it reaches the medium, and false if it was aborted.
 */
bool target_end_write(struct target *t, uint64_t now, unsigned write);
/* Restarts the target. Returns true if it has lost a reservation or a key. */
bool target_power_cut(struct target *t);
const char *target_describe_misuse(enum target_misuse misuse);

#endif
