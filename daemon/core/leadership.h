/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares this node's role on a volume and the stages of a leadership. */
#ifndef RF_DAEMON_CORE_LEADERSHIP_H
#define RF_DAEMON_CORE_LEADERSHIP_H

#include "core.h"

struct disk_op;
struct volume;

struct leadership {
	/* The last epoch that this node has owned since it joined; 0 = none. */
	uint64_t epoch;
	uint64_t stage_ns; /* Start time of the leadership's current stage. */
	/*
	 * True if this node's heartbeat record on the quorum disks (its slot) announces that
	 * the node may write to the volume, or will announce that after the next heartbeat
	 * write.
	 */
	bool is_slot_open;
	/*
	 * True once this node, as the new leader, has read the application state that earlier
	 * leaders committed to the quorum disks. The reconcile hook (the user's recovery
	 * script) starts when this is true and the volume's page cache has been flushed.
	 */
	bool is_loaded;
	struct rf_history history;
};

struct closing {
	uint32_t cause;       /* Why the leadership is ending (RF_CAUSE_*). */
	uint32_t handover_to; /* ID of the handover target; 0 = none. */
	bool revoking, drained, cancelled, work_stopped, undrained_logged;
	bool has_no_write_left; /* The revoke has also drained all devices of the volume. */
	bool work_started; /* Hooks or client programs may have run under this leadership. */
	/* Bitmap of the `demote` and `lost` hooks that are still running. */
	uint8_t hooks;
	/*
	 * Sequence number of the first disk heartbeat that reports that this node has stopped
	 * writing; 0 = none yet.
	 */
	uint64_t close_seq;
	uint64_t since_ns, retry_ns;
	/* An impairment kept this node from releasing the epoch when the leadership ended. */
	bool is_release_blocked;
	uint64_t notice_ns; /* Time of the last datagram of rule GIVEN_UP; 0 = none. */
	/* Start of the read of rule RELEASE_CHECK (0 = none), and the disks that have replied.
	 */
	uint64_t check_ns;
	uint8_t checked_disks;
	uint64_t superseded_by; /* The epoch that superseded this leadership; 0 = none. */
};

void rf_leadership_init(struct volume *v);
/* Change this node's role on the volume. Asserts that the protocol allows the transition. */
void rf_role_set(struct volume *v, enum rf_role role);
/* Restore the volume's epoch and history entry from a checkpoint. */
void rf_leadership_restore(struct volume *v, const struct rf_checkpoint_volume *saved);
/*
 * Restore the role that the checkpoint recorded, without a new election and without fencing the
 * previous leaders again.
 */
void rf_leadership_resume(struct volume *v, const struct rf_checkpoint_volume *saved);

void rf_leadership_on_campaign(struct rf_core *c, struct volume *v);
/* Begin a leadership in the epoch that this node's ballot has won. */
void rf_leadership_begin(struct rf_core *c, struct volume *v);
void rf_leadership_on_excluded(struct rf_core *c, struct volume *v);
void rf_leadership_on_opened(struct rf_core *c, struct volume *v);
void rf_leadership_on_loaded(struct rf_core *c, struct volume *v);
void rf_leadership_on_hook(struct rf_core *c, struct volume *v, uint32_t hook, uint64_t epoch,
			   int32_t status);

void rf_leadership_check(struct rf_core *c, struct volume *v);
void rf_leadership_on_superseded(struct rf_core *c, struct volume *v);
void rf_leadership_lose(struct rf_core *c, struct volume *v, enum rf_cause cause, uint32_t to);
/*
 * Return true if `cause` means that the node gives up the leadership voluntarily. Such a node
 * keeps announcing itself as the leader until it has stopped, so that no failover interrupts
 * it.
 */
bool rf_cause_is_voluntary(enum rf_cause cause);
void rf_leadership_on_revoked(struct rf_core *c, struct volume *v, const struct rf_event *e);
void rf_leadership_report_drain(struct rf_core *c, struct volume *v, bool is_drained);
/*
 * Set or clear the health flag that reports that the writes of a previous daemon run have not
 * drained.
 */
void rf_leadership_set_undrained(struct rf_core *c, bool is_undrained);
/* Report that all work under `epoch` has stopped. */
void rf_leadership_on_quiet(struct volume *v, uint64_t epoch);
void rf_leadership_on_slot_encoded(struct volume *v, uint64_t seq);
void rf_leadership_on_region_read(struct volume *v, const struct disk_op *op);
void rf_leadership_advance(struct rf_core *c, struct volume *v);
/* Return true if only the write of the slot remains to end the leadership. */
bool rf_leadership_awaits_slot_write(const struct volume *v);

#endif
