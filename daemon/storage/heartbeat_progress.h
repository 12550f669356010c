/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks whether this node's disk heartbeat advances. It advances when the node has written its
 * slot with a higher sequence number to a majority of the quorum disks.
 *
 * If the heartbeat stalls, this module decides whether a restart of the daemon would help. A
 * restart does not help while the disks are missing or hung, and repeated restarts would only
 * make the other nodes wait longer.
 */
#ifndef RF_DAEMON_STORAGE_HEARTBEAT_PROGRESS_H
#define RF_DAEMON_STORAGE_HEARTBEAT_PROGRESS_H

#include <stdint.h>

#include "ringfence/limits.h"

struct rf_heartbeat_progress {
	uint64_t suspect_ns, restart_threshold_ns;
	uint32_t disks;
	/*
	 * The highest sequence number that this node has written to its slot on a majority of
	 * the quorum disks, and the time at which that number last increased.
	 */
	uint64_t seq, advanced_ns;
	struct rf_heartbeat_progress_disk {
		/* The number of timed-out operations that the kernel has not completed. */
		uint32_t overdue_ops;
		uint64_t last_success_ns; /* The time of the last successful operation. */
		uint64_t last_failure_ns; /* The time of the last failed operation. */
		/*
		 * While this node's heartbeat writes are not completing, a separate process
		 * (ringfence-open) tests whether the disk is readable. This is the time of its
		 * first successful read since the writes stalled, or 0.
		 */
		uint64_t probe_ok_ns;
	} disk[RF_DISKS_MAX];
};

void rf_heartbeat_progress_init(struct rf_heartbeat_progress *progress, uint32_t disks,
				uint32_t suspect_ms, uint32_t lease_ms);
/*
 * Restarts the stall timer. Call this while no heartbeat is expected: when the node is joining
 * or leaving, and after the process was paused.
 */
void rf_heartbeat_progress_reset(struct rf_heartbeat_progress *progress, uint64_t now_ns);
void rf_heartbeat_progress_advance(struct rf_heartbeat_progress *progress, uint64_t durable_seq,
				   uint64_t now_ns);
/* Records the result of a disk operation. The arguments are those of rf_disks_observer_fn. */
void rf_heartbeat_progress_on_io(struct rf_heartbeat_progress *progress, uint32_t disk,
				 int status, bool late, uint64_t now_ns);
/* Records that a helper process on this host has read the disk successfully. */
void rf_heartbeat_progress_on_probe(struct rf_heartbeat_progress *progress, uint32_t disk,
				    uint64_t now_ns);

uint64_t rf_heartbeat_progress_age_ns(const struct rf_heartbeat_progress *progress,
				      uint64_t now_ns);
bool rf_heartbeat_progress_is_stalled(const struct rf_heartbeat_progress *progress,
				      uint64_t now_ns);
/*
 * Returns true if the heartbeat has been stalled for a long time and this disk hangs. A helper
 * process should then test whether it can read the disk.
 */
bool rf_heartbeat_needs_probe(const struct rf_heartbeat_progress *progress, uint32_t disk,
			      uint64_t now_ns);
/*
 * Returns true if the heartbeat is stalled although a majority of the disks respond. Only a
 * restart of the daemon can fix that.
 */
bool rf_heartbeat_progress_is_lost(const struct rf_heartbeat_progress *progress,
				   uint64_t now_ns);

#endif
