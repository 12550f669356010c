/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Failure detection for the leader of each volume. */
#ifndef RF_DAEMON_CORE_FAILURE_DETECTOR_H
#define RF_DAEMON_CORE_FAILURE_DETECTOR_H

#include "core.h"

struct volume;

#define LEADER_NOT_REPORTED UINT32_MAX

/* Gaps in this node's own observation. */
struct last_input {
	uint64_t received_ns; /* last datagram or disk completion */
	uint64_t wakeup_ns;   /* end of the last stall of this node; 0 = none */
};

struct failure_detector {
	uint64_t seen_ns;     /* start of the suspect timeout, normally the last sign of life */
	uint64_t extended_ns; /* the last value of seen_ns that rule CUT_OFF set */
	uint64_t hint_epoch;  /* named by a heartbeat, but not yet read from a disk */
	uint64_t hint_ns;     /* when that epoch was first named */
	bool is_suspected;
	uint32_t leader;          /* as last reported; 0 = none, or LEADER_NOT_REPORTED */
	uint64_t leader_epoch;    /* the epoch of that report */
	uint64_t leader_since_ns; /* when `leader` last changed */
};

void rf_detector_init(struct volume *v);

/* Report that a later epoch is known to be decided. */
void rf_detector_on_new_epoch(const struct rf_core *c, struct volume *v);
/* Report that the epoch sector has shown a later epoch. */
void rf_detector_on_epoch_sector(struct volume *v);
/* Report that this node's ballot decided the epoch for another owner, which may be dead. */
void rf_detector_on_adopted_owner(const struct rf_core *c, struct volume *v);
/* Report a slot record of `node` with a new sequence or a new incarnation. */
void rf_detector_on_slot(struct rf_core *c, uint32_t node, const struct rf_slot *s);
void rf_detector_on_heartbeat(struct rf_core *c, uint32_t from, const struct rf_msg_entry *e);
/* Report that the daemon of `node` is restarting. A suspected leader stays suspected. */
void rf_detector_on_peer_restarting(struct rf_core *c, uint32_t node);
/* Report that `node` may lead and has not yet switched to this area. */
void rf_detector_on_peer_migrating(struct rf_core *c, uint32_t node);
void rf_detector_on_joined(struct rf_core *c);
void rf_detector_on_resumed(struct rf_core *c);
/* Report an accepted datagram or a successful disk operation. */
void rf_detector_on_input(struct rf_core *c);
/* Restart all timeouts if this node has stalled between the last step and `now` (rule GAP). */
void rf_detector_check_stall(struct rf_core *c, uint64_t now);

bool rf_is_leaderless(const struct rf_core *c, const struct volume *v);
void rf_detector_report_leader(struct rf_core *c, struct volume *v);

#endif
