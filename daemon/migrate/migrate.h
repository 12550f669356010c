/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's part of `ringfence change`, which migrates a cluster to a new quorum area.
 * ringfence-internals(7) describes the design.
 *
 * - monitor.c detects a proposed change on the quorum disks and accepts or rejects it. It then
 *   stops elections in the old area (the freeze) and restarts the daemon.
 * - preflight.c runs the checks that can block, in the helper process ringfence-scout.
 * - startup.c moves the restarted daemon to the new area before it resumes.
 * - switch.c writes this node's records to the new area. The simulator also uses this file.
 */
#ifndef RF_DAEMON_MIGRATE_MIGRATE_H
#define RF_DAEMON_MIGRATE_MIGRATE_H

#include "daemon/node/daemon.h"

/*
 * Moves the starting daemon to the new quorum area if `ringfence change` is in progress, and
 * publishes its state file. Call this after rf_restart_begin(). Returns an exit code. If the
 * migration fails, the daemon instead re-executes itself and joins without its saved state.
 */
int rf_migrate_switch_areas(struct daemon *d, const char *config_path);
/*
 * Keeps the disk buffers of a quorum area out of the forked helper process ringfence-scout.
 * Otherwise a direct read that is in flight during the fork could complete into the child's
 * copy of the buffer (O_DIRECT in open(2)). Returns 0 or -errno.
 */
int rf_migrate_protect_buffers(const struct daemon *d, const struct iovec *buffers);
/*
 * Starts polling the quorum disks for the record that `ringfence change` writes. Call this
 * after the fencers are attached and before any epoch is granted at a fence.
 */
void rf_migrate_attach(struct daemon *d);
void rf_migrate_on_fence_reply(struct daemon *d, uint32_t volume,
			       const struct rf_fence_reply *r);
/*
 * Returns true if control clients must wait because the daemon is about to restart in a new
 * quorum area. The old area is frozen, so their requests to commit state would fail. `poll` is
 * the event loop operation that waits for client requests. It is resubmitted if the restart
 * takes too long.
 */
bool rf_migrate_defer_clients(struct rf_op *poll);
/*
 * Checks whether the daemon halted because `ringfence change` overwrote its quorum area with a
 * new one. If so, the daemon re-executes itself to join the new area, and this function does
 * not return. Call this after the halted daemon has shut everything down.
 */
void rf_migrate_rejoin_if_moved(struct daemon *d);
/*
 * Describes the progress of `ringfence change` for the status output. Leaves `text` unchanged
 * if no change is in progress.
 */
void rf_migrate_describe_status(const struct area_state *p, char *text, size_t bytes);

struct rf_preflight_report {
	enum {
		/*
		 * No change of the quorum area is in progress. It was cancelled or is complete.
		 */
		RF_PREFLIGHT_NONE,
		RF_PREFLIGHT_PROPOSED,
		RF_PREFLIGHT_DECIDED,
		/*
		 * `ringfence change` has stopped all elections in the quorum area that it is
		 * replacing. The daemon can now switch to the replacement area and remain the
		 * leader of its volumes.
		 */
		RF_PREFLIGHT_FROZEN,
		/*
		 * The new quorum area is already in use, so this node must join it without its
		 * saved state.
		 */
		RF_PREFLIGHT_POPULATED,
		/*
		 * The cluster already uses the new quorum area, and that area contains a
		 * request for this daemon to stop, such as one from `ringfence fence`.
		 */
		RF_PREFLIGHT_FENCED,
	} stage;
	uint8_t new_area[RF_UUID_BYTES];
	enum rf_consent ack;
	char reason[400]; /* The reason why this node rejects the change of the quorum area. */
};

/* The path of the configuration file that the restarted daemon will read. */
extern const char *rf_preflight_config_path;
/*
 * Runs the helper process ringfence-scout while `ringfence change` migrates the cluster to a
 * new quorum area. The process reports the stage of the migration to the daemon, and exits when
 * the migration is complete or cancelled.
 */
void rf_preflight_main(void *area_state, int socket);

#endif
