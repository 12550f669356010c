/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prevotes, votes and handovers. */
#ifndef RF_DAEMON_CORE_CAMPAIGN_H
#define RF_DAEMON_CORE_CAMPAIGN_H

#include "core.h"

struct volume;

struct campaign {
	uint64_t start_ns; /* when to begin; 0 = not planned */
	uint64_t began_ns;
	uint64_t until_ns;  /* when this round times out */
	uint64_t resend_ns; /* when the prevote is repeated */
	uint64_t epoch;     /* to be claimed */
	uint32_t round;
	uint8_t read_done; /* disks whose claim region was read before the ballot */
	uint8_t votes[RF_NODES_MAX / 8];
	bool is_handover_target; /* this node is the target of a handover and needs no prevotes
				  */
	/* While the leader is still closing, the claim of this epoch waits before phase 2,
	 * at most until this time. */
	uint64_t early_epoch, early_until_ns;
};

/* The vote that this node has granted. */
struct vote {
	uint32_t candidate; /* 0 = none */
	uint64_t epoch, until_ns;
	uint32_t round;
};

/* A prevote that this node has not answered yet. */
struct prevote_request {
	uint32_t candidate; /* 0 = none */
	uint64_t epoch, until_ns;
	uint32_t round, heard_nodes;
	bool by_slot;
};

/* A handover to this node. */
struct handover {
	uint64_t epoch; /* the last epoch whose owner named this node; 0 = none */
	uint32_t from;  /* the node that handed the volume over; 0 = none */
	uint64_t
		early_epoch; /* released to this node, but not yet read from a disk; 0 = none */
	uint32_t early_from; /* the node that released it */
};

/* The only campaign that runs while too few voters are reachable. */
struct no_quorum {
	uint64_t until_ns;
	uint32_t volume;
};

void rf_campaign_on_prevote(struct rf_core *c, struct volume *v, uint32_t from, uint64_t epoch,
			    uint32_t round, uint32_t hears, bool by_slot);
void rf_campaign_on_vote(struct rf_core *c, struct volume *v, uint32_t from, bool granted,
			 uint64_t epoch, uint32_t round, uint64_t known);
/* Handle a release datagram. `to` is the target of a handover, or 0. */
void rf_campaign_on_released(struct rf_core *c, struct volume *v, uint32_t from, uint64_t epoch,
			     uint32_t to);
/* Accept a handover whose datagram arrived before the disks showed its epoch. */
void rf_campaign_check_handover(struct rf_core *c, struct volume *v);
/* Vote for the target of this node's handover (rule EARLY_BALLOT). */
void rf_campaign_nominate(struct rf_core *c, struct volume *v);
/* Return true if this node claims while the leader that named it is still closing. */
bool rf_campaign_is_early(const struct rf_core *c, const struct volume *v);
/* Do not count the wait for that leader as part of the campaign's duration. */
void rf_campaign_on_waiting(const struct rf_core *c, struct volume *v);
void rf_campaign_on_region_read(struct volume *v, uint32_t disk);
/* Forget the start time that was planned before the leadership that has just closed. */
void rf_campaign_on_closed(struct volume *v);
void rf_campaign_discard_disk(struct volume *v, uint32_t disk);
void rf_campaign_abandon(struct rf_core *c, struct volume *v, uint64_t wait_ns);
void rf_campaign_advance(struct rf_core *c, struct volume *v);

#endif
