/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon's part of `ringfence change`, which migrates a cluster to a new quorum area.
 * ringfence-internals(7) describes the design.
 *
 *   monitor.c    detects the change record, answers it, freezes the old area and restarts
 *   preflight.c  runs the checks that can block, in the helper process ringfence-scout
 *   startup.c    moves the restarted daemon to the new area before it resumes
 *   switch.c     writes this node's records to the new area; the simulator runs it too
 */
#ifndef RF_DAEMON_MIGRATE_MIGRATE_H
#define RF_DAEMON_MIGRATE_MIGRATE_H

#include "daemon/node/daemon.h"

/*
 * Moves the starting daemon to the new area of each running change. Call this after
 * rf_restart_begin(). If the migration fails, the daemon executes itself again to join with a
 * new incarnation, and this function does not return.
 */
void rf_migrate_switch_areas(struct daemon *d, const char *config_path);
/* Excludes an area's disk buffers from the fork of ringfence-scout. Otherwise a direct read in
 * flight could complete into the child's copy (O_DIRECT in open(2)). Returns 0 or -errno. */
int rf_migrate_protect_buffers(const struct daemon *d, const struct iovec *buffers);
/*
 * Starts polling for change records. Call this after the fencers are attached and before the
 * first grant.
 */
void rf_migrate_attach(struct daemon *d);
void rf_migrate_on_fence_reply(struct daemon *d, uint32_t volume,
			       const struct rf_fence_reply *r);
/*
 * Returns true if client requests must wait for the restarted daemon, because a state commit
 * would fail in a frozen area. If the restart does not happen in time, `poll` is submitted
 * again.
 */
bool rf_migrate_defer_clients(struct rf_op *poll);
/*
 * Checks whether the daemon halted because a change reused the space of its quorum area. If so,
 * the daemon executes itself again to join the new area, and this function does not return.
 * Call this after the halted daemon has shut everything down.
 */
void rf_migrate_rejoin_if_moved(struct daemon *d);
/*
 * Describes the progress of a change for the status output. Leaves `text` unchanged if no
 * change is in progress.
 */
void rf_migrate_describe_status(const struct area_state *p, char *text, size_t bytes);

struct rf_preflight_report {
	enum {
		RF_PREFLIGHT_NONE, /* The change was cancelled or is complete. */
		RF_PREFLIGHT_PROPOSED,
		RF_PREFLIGHT_DECIDED,
		/* The old area is frozen, so the current incarnation can migrate. */
		RF_PREFLIGHT_FROZEN,
		/* The new area is in use, so the node must join it with a new incarnation. */
		RF_PREFLIGHT_POPULATED,
		/* The new area is in use and holds a stop request for this incarnation. */
		RF_PREFLIGHT_FENCED,
	} stage;
	uint8_t new_area[RF_UUID_BYTES];
	enum rf_consent ack;
	char reason[400]; /* The reason for rejecting the change. */
};

/* The path of the configuration file that the restarted daemon will read. */
extern const char *rf_preflight_config_path;
/*
 * Runs the helper process ringfence-scout, which sends reports until no change is in progress.
 */
void rf_preflight_main(void *area_state, int socket);

#endif
