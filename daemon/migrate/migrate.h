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

/* After rf_restart_begin(). What cannot cross starts over, and then this does not return. */
void rf_migrate_switch_areas(struct daemon *d, const char *config_path);
/* Excludes an area's disk buffers from the fork of ringfence-scout. Otherwise a direct read in
 * flight could complete into the child's copy (O_DIRECT in open(2)). Returns 0 or -errno. */
int rf_migrate_protect_buffers(const struct daemon *d, const struct iovec *buffers);
/* After the fencers are attached, before the first grant. */
void rf_migrate_attach(struct daemon *d);
void rf_migrate_on_fence_reply(struct daemon *d, uint32_t volume,
			       const struct rf_fence_reply *r);
/* Requests wait for the next daemon: a put would be refused in a sealed area. Should none come,
 * that poll is begun again. */
bool rf_migrate_defer_clients(struct rf_op *poll);
/* After a daemon has halted and ended all: if that was because a later area lies in the place
 * of its own, it starts over, and this does not return. */
void rf_migrate_rejoin_if_moved(struct daemon *d);
/* Left as it is while no change is under way. */
void rf_migrate_describe_status(const struct area_state *p, char *text, size_t bytes);

/* ---- preflight.c ---- */

struct rf_preflight_report {
	enum {
		RF_PREFLIGHT_NONE, /* given up, or over */
		RF_PREFLIGHT_PROPOSED,
		RF_PREFLIGHT_DECIDED,
		RF_PREFLIGHT_FROZEN,    /* an incarnation can cross */
		RF_PREFLIGHT_POPULATED, /* and a new one can join there */
		RF_PREFLIGHT_FENCED,    /* but this one is told there to stop */
	} stage;
	uint8_t new_area[RF_UUID_BYTES];
	enum rf_consent ack;
	char reason[400]; /* not */
};

extern const char *rf_preflight_config_path; /* the file that the next daemon will read */
/* The work of a helper: it reports until it has found nothing. */
void rf_preflight_main(void *area_state, int socket);

#endif
