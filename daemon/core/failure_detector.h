/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the failure detector, which decides whether the leader of a volume is alive. */
#ifndef RF_DAEMON_CORE_FAILURE_DETECTOR_H
#define RF_DAEMON_CORE_FAILURE_DETECTOR_H

#include "core.h"

struct volume;

#define LEADER_NOT_REPORTED UINT32_MAX

/*
 * Tracks periods in which this node itself was stalled or disconnected and could not observe
 * the others.
 */
struct last_input {
	/* Time of the last received datagram or successful disk operation. */
	uint64_t received_ns;
	/*
	 * Time at which this daemon last continued after it had not run for a long time, for
	 * example because its host was paused; 0 = this has never happened.
	 */
	uint64_t wakeup_ns;
};

struct failure_detector {
	/* Start of the suspect timeout, normally the time of the leader's last heartbeat. */
	uint64_t seen_ns;
	/*
	 * This node suspects the leader when a timer expires without a heartbeat. The timer is
	 * restarted if this node itself was disconnected (rule CUT_OFF). This field holds the
	 * time of the last such restart.
	 */
	uint64_t extended_ns;
	/* An epoch that a heartbeat announced but that no disk has confirmed yet. */
	uint64_t hint_epoch;
	/*
	 * Time at which another node's heartbeat first announced an epoch (`hint_epoch`) that
	 * the quorum disks have not confirmed yet.
	 */
	uint64_t hint_ns;
	/* The leader is not suspected before this time (rule SLOW_RECOVERY); 0 = no such limit.
	 */
	uint64_t recovery_ns;
	bool is_suspected;
	/* ID of the leader that was last reported; 0 = no leader, or LEADER_NOT_REPORTED. */
	uint32_t leader;
	uint64_t leader_epoch;    /* Epoch of the leader that was last reported. */
	uint64_t leader_since_ns; /* Time at which the reported leader last changed. */
};

void rf_detector_init(struct volume *v);

/* Notify the failure detector that a later epoch has an owner. */
void rf_detector_on_new_epoch(const struct rf_core *c, struct volume *v);
/* Notify the failure detector that the epoch sector on disk shows a later epoch. */
void rf_detector_on_epoch_sector(struct volume *v);
/*
 * Notify the failure detector that this node has completed an election that another node began.
 * The winner of such an election is the node that began it, and that node may be dead.
 */
void rf_detector_on_adopted_owner(const struct rf_core *c, struct volume *v);
/* Notify the failure detector that `node` has written its slot on the quorum disks again. */
void rf_detector_on_slot(struct rf_core *c, uint32_t node, const struct rf_slot *s);
/* Notify the failure detector that a read has found no new record in the slot of `node`. */
void rf_detector_on_unchanged_slot(struct rf_core *c, uint32_t node);
void rf_detector_on_heartbeat(struct rf_core *c, uint32_t from, const struct rf_msg_entry *e);
/*
 * Notify the failure detector that the daemon of `node` is restarting. This has no effect if
 * that node is already presumed to have failed.
 */
void rf_detector_on_peer_restarting(struct rf_core *c, uint32_t node);
/*
 * Notify the failure detector that `node` is still migrating from the old quorum area. Its
 * missing heartbeats in the new area do not mean that it has failed.
 */
void rf_detector_on_peer_migrating(struct rf_core *c, uint32_t node);
void rf_detector_on_joined(struct rf_core *c);
void rf_detector_on_resumed(struct rf_core *c);
/* Notify the failure detector that a datagram was accepted or a disk operation succeeded. */
void rf_detector_on_input(struct rf_core *c);
/*
 * Restart all failure detection timeouts if this daemon was stalled between the previous event
 * and `now` (rule GAP).
 */
void rf_detector_check_stall(struct rf_core *c, uint64_t now);

bool rf_is_leaderless(const struct rf_core *c, const struct volume *v);
void rf_detector_report_leader(struct rf_core *c, struct volume *v);

#endif
