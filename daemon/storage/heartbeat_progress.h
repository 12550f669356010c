/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Does this node's own heartbeat move: the sequence of its slot, durable on a majority of
 * the quorum disks? And if not, would another incarnation of the daemon change that? It would
 * not while the disks are gone or hang: then the heartbeat waits for them, and a daemon
 * that is restarted again and again only makes everybody wait longer.
 */
#ifndef RF_DAEMON_STORAGE_HEARTBEAT_PROGRESS_H
#define RF_DAEMON_STORAGE_HEARTBEAT_PROGRESS_H

#include <stdbool.h>
#include <stdint.h>

#include "ringfence/limits.h"

struct rf_heartbeat_progress {
	uint64_t suspect_ns, restart_threshold_ns;
	uint32_t disks;
	uint64_t seq, advanced_ns; /* the durable sequence, and since when it is that */
	struct rf_heartbeat_progress_disk {
		uint32_t
			overdue_ops; /* operations beyond their deadline that the kernel owns */
		uint64_t last_success_ns; /* when one last succeeded, */
		uint64_t last_failure_ns; /* and when one last failed */
		uint64_t probe_ok_ns; /* since when another process of this host can read it */
	} disk[RF_DISKS_MAX];
};

void rf_heartbeat_progress_init(struct rf_heartbeat_progress *progress, uint32_t disks,
				uint32_t suspect_ms, uint32_t lease_ms);
/* Nothing is owed yet, or not any more: joining, leaving, gone on after a standstill. */
void rf_heartbeat_progress_reset(struct rf_heartbeat_progress *progress, uint64_t now_ns);
void rf_heartbeat_progress_advance(struct rf_heartbeat_progress *progress, uint64_t durable_seq,
				   uint64_t now_ns);
/* An operation ended; as in rf_disks_observer_fn. */
void rf_heartbeat_progress_on_io(struct rf_heartbeat_progress *progress, uint32_t disk,
				 int status, bool late, uint64_t now_ns);
/* Another process of this host has read this disk. */
void rf_heartbeat_progress_on_probe(struct rf_heartbeat_progress *progress, uint32_t disk,
				    uint64_t now_ns);

uint64_t rf_heartbeat_progress_age_ns(const struct rf_heartbeat_progress *progress,
				      uint64_t now_ns);
bool rf_heartbeat_progress_is_stalled(const struct rf_heartbeat_progress *progress,
				      uint64_t now_ns);
/* Stopped for long, and this disk hangs: does it for others, too? */
bool rf_heartbeat_needs_probe(const struct rf_heartbeat_progress *progress, uint32_t disk,
			      uint64_t now_ns);
/* Stopped, and it is not the disks: only another incarnation of this daemon can mend it. */
bool rf_heartbeat_progress_is_lost(const struct rf_heartbeat_progress *progress,
				   uint64_t now_ns);

#endif
