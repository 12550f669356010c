/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the oracles, which check the properties that must hold in every simulated run:
 *
 * 1. oracle_write.c: The epochs of writes on the medium never decrease, and each epoch has one
 *    writer.
 * 2. oracle_fence.c: A takeover is reported only after the fenced node's last write.
 * 3. oracle_epoch.c: Each epoch is assigned once, and ballot promises are kept.
 * 4. oracle_state.c: Every later leader reads the state that was acknowledged.
 * 5. oracle_liveness.c: A leader is elected in time, and a healthy leader stays.
 * 6. oracle_lock.c: In a pool, hosts that are not fenced never hold conflicting locks, and no
 *    write lands after its lock has moved. pool_schedule.c checks the liveness of a pool.
 * 7. oracle_stop.c: A working host that gives a leadership up loses no cached write, and no
 *    standby suspects it meanwhile.
 * 8. oracle_evidence.c: The evidence and the confirmations for a reservation fence are true.
 *
 * The oracles observe records, writes, datagrams and decisions. They read the core's internal
 * state only through the views that `ringfence status` also uses.
 */
#ifndef RF_TESTS_SIM_CORE_ORACLE_H
#define RF_TESTS_SIM_CORE_ORACLE_H

#include "sim.h"

#define EPOCHS_MAX 8192u

struct owner { /* Describes the owner of one epoch of one volume. */
	uint64_t epoch, incarnation;
	uint32_t node;
	bool loaded;
	uint64_t loaded_version, loaded_value, written;
	uint64_t acked_version, acked_value;
};

struct put_seen { /* Records a host's last state write for a volume. */
	uint64_t epoch, version, value;
};

struct vote_seen {          /* Records a node's last vote for a volume. */
	bool is_nomination; /* The vote named the target of a handover. */
	uint64_t epoch, at;
	uint32_t candidate, run_id;
};

struct ballot_seen { /* Records the last ballot that a host started for a volume. */
	uint64_t instance, mbal;
	/* The area is recorded because ballot numbers restart in a new area. */
	uint32_t area_index;
	/* The read after phase 1 showed that the host must abandon this ballot. */
	bool lost;
	bool entered;
};

/* Records the data that a host has read in the epoch that it claims or leads. */
struct claim_seen {
	uint64_t epoch;
	/* This mask has the disks on which the host has read back its phase 2 ballot. */
	uint8_t fresh;
	/*
	 * This mask has the disks from which the host read the states after its phase 2 write.
	 */
	uint8_t states;
	/* This is the version of a state write whose following read showed a later epoch. */
	uint64_t put;
	/* The host has read a record that meets the conditions of rule SUPERSEDED. */
	bool superseded;
};

/* Tracks the backoff of a host that repeatedly fails to open a volume's gate. */
struct holdoff {
	uint32_t failed_promotions;
	/* Until this time, the host delays its campaigns for longer than usual. */
	uint64_t extra_until;
};

/* Records what a host's fencer was asked and has done for a volume. */
struct fence_seen {
	/* These are the last epochs of an EVICT request and of each successful operation. */
	uint64_t requested, proven, granted, revoked;
	uint32_t proven_luns;
	/* A successor sent its EVICT during this epoch, at this time on the host's clock. */
	uint64_t overtaken, overtaken_ns;
	bool is_proof_late; /* The epoch `proven` had been overtaken before its proof. */
};

struct oracles {
	/* For each volume, this is the highest epoch of a write on the medium. */
	uint64_t *landed;
	uint32_t *epochs;    /* For each volume, this is the number of epochs observed. */
	struct owner *owner; /* The index is volume * EPOCHS_MAX + oracle_epoch_index(). */
	uint32_t volumes, hosts;
	/* The index of the next five arrays is host * volumes + volume. */
	struct put_seen *put;
	struct vote_seen *vote;
	struct ballot_seen *ballot;
	struct claim_seen *claim;
	struct fence_seen *fence;
	/* For each host, this is the time at which its last pause ends or ended. */
	uint64_t *paused;
	/*
	 * For each host, this is the time since which a duplicate node has been running, or 0.
	 */
	uint64_t *duplicate_since;
	/* For each host, this is the last time at which it started or was seen paused. */
	uint64_t *resumed;
	struct holdoff *holdoff; /* The index is host * volumes + volume. */
	/*
	 * This is the time since which another node has led a later epoch. The index is host *
	 * volumes + volume.
	 */
	uint64_t *superseded_since;
	/*
	 * For each volume, this is the leader's host index plus 1 after the fault phase, or 0.
	 */
	uint32_t *leader;
	uint64_t *leader_epoch;
	uint64_t stable_since;
};

/* Resets the oracles after a format, because epochs restart. */
void oracle_formatted(struct sim *w);
void oracle_admitted(struct sim *w, struct host *h, uint32_t volume);

/* The functions of oracle.c pass each event to the oracles that need it. */
void oracle_reset(struct sim *w);
void oracle_free(struct sim *w);
/*
 * Returns true if the disks were rolled back and no running node knows this epoch. The epoch
 * may then be assigned again, because no node could detect the reuse.
 */
bool oracle_is_forgotten(const struct sim *w, uint32_t volume, uint64_t epoch);
uint32_t oracle_epoch_index(struct sim *w, uint32_t volume, uint64_t epoch);
struct owner *oracle_owner_at(struct sim *w, uint32_t volume, uint32_t place);
struct owner *oracle_owner(struct sim *w, uint32_t volume, uint64_t epoch);
/* Returns true if the safety oracles check this volume in this run (see A3 in fault_mix.h). */
bool oracle_applies(const struct sim *w, uint32_t volume);

void oracle_started(struct sim *w, struct host *h);
void oracle_died(struct sim *w, struct host *h);
void oracle_stepped(struct sim *w, struct host *h);
void oracle_decision(struct sim *w, struct host *h, const struct rf_decision *d);
void oracle_sent(struct sim *w, struct host *h, const struct rf_effect *e);
void oracle_hook(struct sim *w, struct host *h, const struct rf_effect *e);
void oracle_submit(struct sim *w, struct host *h, const struct disk_op *op);
/* Checks a write just before it reaches the disk. `cell` still holds the old record. */
void oracle_disk(struct sim *w, const struct disk_op *op, const uint8_t *cell);
/* Checks the data of a completed read (op->cells) just before the core receives it. */
void oracle_read(struct sim *w, struct host *h, const struct disk_op *op);
/*
 * Checks the effect of a datagram that the core has just processed. `before` is the core's view
 * of the sender before that datagram.
 */
void oracle_received(struct sim *w, struct host *h, uint32_t from, uint64_t incarnation,
		     const struct rf_core_peer *before);
void oracle_granted(struct sim *w, struct host *h, uint32_t volume, uint64_t epoch,
		    uint64_t incarnation);
void oracle_landed(struct sim *w, uint32_t volume, uint32_t node, uint64_t incarnation,
		   uint64_t epoch);

/* Identifies the kind of record that a stride holds. */
enum stride_kind { STRIDE_OTHER, STRIDE_SLOT, STRIDE_EPOCH, STRIDE_BALLOT, STRIDE_STATE };
enum stride_kind oracle_stride(const struct sim *w, uint32_t stride, uint32_t *volume,
			       uint32_t *node, uint32_t *half);

/* Oracle 1 checks the writes that reach a volume. */
void oracle_write_landed(struct sim *w, uint32_t volume, uint32_t node, uint64_t incarnation,
			 uint64_t epoch);
void oracle_write_granted(struct sim *w, struct host *h, uint32_t volume, uint64_t epoch);
/* Oracle 2 checks that a fenced node can no longer write. */
void oracle_fence_decision(struct sim *w, struct host *h, const struct rf_decision *d);
void oracle_fence_slot(struct sim *w, const struct disk_op *op, uint32_t node);
void oracle_fence_granted(struct sim *w, struct host *h, uint32_t volume, uint64_t epoch,
			  uint64_t incarnation);
void oracle_fence_stepped(struct sim *w, struct host *h);
void oracle_fence_read(struct sim *w, struct host *h, const struct disk_op *op);
/* Oracle 3 checks epochs and ballots. */
void oracle_epoch_decision(struct sim *w, struct host *h, const struct rf_decision *d);
void oracle_epoch_owned(struct sim *w, uint32_t volume, uint64_t epoch, uint32_t node,
			uint64_t incarnation, const char *how);
void oracle_epoch_disk(struct sim *w, const struct disk_op *op, const uint8_t *cell);
void oracle_epoch_read(struct sim *w, struct host *h, const struct disk_op *op);
/* Oracle 4 checks that committed state is preserved. */
void oracle_state_submit(struct sim *w, struct host *h, const struct disk_op *op);
void oracle_state_decision(struct sim *w, struct host *h, const struct rf_decision *d);
/* Oracle 5 checks liveness. */
void oracle_live_decision(struct sim *w, struct host *h, const struct rf_decision *d);
void oracle_live_sent(struct sim *w, struct host *h, const struct rf_effect *e);
void oracle_live_audit(struct sim *w);
uint64_t oracle_live_bound(const struct sim *w);
/* Oracle 7 checks the orderly stop. */
void oracle_stop_decision(struct sim *w, struct host *h, const struct rf_decision *d);
void oracle_stop_stepped(struct sim *w, struct host *h);
/* Oracle 8 checks the evidence and the confirmations for a fence with reservations. */
void oracle_evidence_submit(struct sim *w, struct host *h, uint32_t verb,
			    const struct rf_effect *e);
/* Records a request that has succeeded. */
void oracle_evidence_served(struct sim *w, struct host *h, uint32_t volume, uint32_t verb,
			    uint64_t epoch);
void oracle_evidence_decision(struct sim *w, struct host *h, const struct rf_decision *d);

#endif
