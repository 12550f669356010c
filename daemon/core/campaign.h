/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the election state of a volume: prevote requests, votes and handovers. */
#ifndef RF_DAEMON_CORE_CAMPAIGN_H
#define RF_DAEMON_CORE_CAMPAIGN_H

#include "core.h"

struct volume;

struct campaign {
	uint64_t start_ns; /* Planned start time of the next campaign; 0 = none is planned. */
	uint64_t began_ns;
	uint64_t until_ns;  /* Time at which the current prevote round times out. */
	uint64_t resend_ns; /* Time at which the prevote request is sent again. */
	uint64_t epoch;     /* The epoch that this node wants to claim. */
	uint32_t round;
	/*
	 * Bitmap of the quorum disks from which the volume's election records were read during
	 * this attempt to become leader.
	 */
	uint8_t read_done;
	uint8_t votes[RF_NODES_MAX / 8];
	/* The leader has handed the volume to this node, which therefore needs no prevotes. */
	bool is_handover_target;
	/*
	 * The epoch that this node is claiming while the old leader is still stopping for a
	 * handover, and the deadline of that claim. The claim waits after Paxos phase 1 until
	 * the old leader has stopped.
	 */
	uint64_t early_epoch, early_until_ns;
};

/* Describes the prevote that this node has granted for a volume. */
struct vote {
	/*
	 * ID of the candidate to which this node gave its permission to start an election
	 * (prevote); 0 = none.
	 */
	uint32_t candidate;
	uint64_t epoch, until_ns;
	uint32_t round;
};

/* Describes a prevote request that this node has not answered yet. */
struct prevote_request {
	uint32_t candidate; /* ID of the requesting node; 0 = no request is pending. */
	uint64_t epoch, until_ns;
	uint32_t round, heard_nodes;
	bool by_slot;
};

/* Tracks a handover of the volume to this node. */
struct handover {
	/* Epoch of the last leader that handed the volume over to this node; 0 = none. */
	uint64_t epoch;
	uint32_t from; /* ID of the node that handed the volume over; 0 = none. */
	/*
	 * Epoch named in a handover datagram that arrived before this node had read that epoch
	 * from the quorum disks; 0 = none.
	 */
	uint64_t early_epoch;
	/*
	 * ID of the leader whose handover datagram arrived before this node had read that
	 * leader's epoch from the quorum disks.
	 */
	uint32_t early_from;
};

/*
 * While there is no quorum, the node campaigns for only one volume at a time. This struct
 * records which volume that is, and until when.
 */
struct no_quorum {
	uint64_t until_ns;
	uint32_t volume;
};

void rf_campaign_on_prevote(struct rf_core *c, struct volume *v, uint32_t from, uint64_t epoch,
			    uint32_t round, uint32_t hears, bool by_slot);
void rf_campaign_on_vote(struct rf_core *c, struct volume *v, uint32_t from, bool granted,
			 uint64_t epoch, uint32_t round, uint64_t known);
/* Handle a datagram in which a leader releases its epoch. `to` is the handover target, or 0. */
void rf_campaign_on_released(struct rf_core *c, struct volume *v, uint32_t from, uint64_t epoch,
			     uint32_t to);
/*
 * Process a handover datagram that was postponed because its epoch was unknown, if the quorum
 * disks have since confirmed that epoch.
 */
void rf_campaign_check_handover(struct rf_core *c, struct volume *v);
/*
 * Send an unsolicited vote to the handover target, so that it can start its ballot early (rule
 * EARLY_BALLOT).
 */
void rf_campaign_nominate(struct rf_core *c, struct volume *v);
/*
 * Return true if this node is a handover target and is already claiming the next epoch while
 * the current leader is still stopping.
 */
bool rf_campaign_is_early(const struct rf_core *c, const struct volume *v);
/*
 * Reset the start time of the election, so that the reported election time excludes the wait
 * for the old leader to stop.
 */
void rf_campaign_on_waiting(const struct rf_core *c, struct volume *v);
void rf_campaign_on_region_read(struct volume *v, uint32_t disk);
/*
 * Discard the planned campaign start time, which is stale when this node's leadership has just
 * ended.
 */
void rf_campaign_on_closed(struct volume *v);
void rf_campaign_discard_disk(struct volume *v, uint32_t disk);
void rf_campaign_abandon(struct rf_core *c, struct volume *v, uint64_t wait_ns);
void rf_campaign_advance(struct rf_core *c, struct volume *v);
/* Cancel the vote that rf_campaign_nominate() gave to the target of a handover. */
void rf_campaign_withdraw_nomination(struct volume *v);

#endif
