/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Restart without failover: the incarnation, its leaderships and its sessions pass from one
 * daemon to the next. ringfence-internals(7) describes the design.
 *
 *   restart.c     updates the checkpoint in the running daemon and chooses when to exit
 *   checkpoint.c  lays out the checkpoint
 *   holder.c      holds the checkpoint between two daemons and notifies the other nodes
 *   teardown.c    closes the gates, sessions and hooks that no daemon takes over
 *   restore.c     takes over the checkpoint in the next daemon; core/resume.c continues
 *   reexec.c      restarts the daemon in its own process, for a migration
 *
 * These functions have no effect unless rf_restart_begin() was called.
 */
#ifndef RF_DAEMON_RESTART_RESTART_H
#define RF_DAEMON_RESTART_RESTART_H

#include "daemon/node/daemon.h"

/* ---- at the start; RF_EXIT_YES, or the exit code. d->leaving: told to end meanwhile. ---- */

/* With the areas open and the hook runner started: takes over from a stand-in, if one waits,
 * and starts this daemon's own. */
int rf_restart_begin(struct daemon *d);
/* The areas cannot be opened: a stand-in is to wait no longer. */
int rf_restart_decline(struct daemon *d);
/* Incarnation and life of a member, for its core and its datagrams. */
void rf_restart_restore_area(struct area_state *p, struct rf_core_config *cfg);
/* Where fencer and control socket keep what outlives the daemon, and find what did. */
struct rf_fencer_checkpoint *rf_restart_fencer_checkpoint(const struct daemon *d,
							  uint32_t volume);
struct rf_control_checkpoint *rf_restart_control_checkpoint(const struct daemon *d);
/* The gate of this volume was opened by an earlier daemon of this incarnation. */
bool rf_restart_gate_was_open(const struct daemon *d, uint32_t volume);
/* resumed: called once, when clients may ask; at once if there is nothing to resume. */
void rf_restart_attach(struct daemon *d, void (*resumed)(struct daemon *d));

/* ---- while it runs ---- */

void rf_restart_save_checkpoint(struct area_state *p); /* rule CHECKPOINT_FIRST */
void rf_restart_after_step(struct area_state *p);      /* after each event */
/* The last stand-in ends this leadership, and answers for its fence. */
bool rf_restart_is_left_to_holder(const struct area_state *p, uint32_t number);

/* ---- at the end ---- */

/* Handles SIGUSR2: exits at the next idle moment and leaves all state to the holder. Returns
 * false if that is impossible, and the caller then shuts down. Repeated calls are ignored. */
bool rf_restart_request_exit(struct daemon *d);
/* Returns true for the first stop signal after SIGUSR2. The caller ignores that signal, because
 * a service manager sends both. */
bool rf_restart_absorb_stop_signal(void);
/* NULL, or why this incarnation could not go on in another process. */
const char *rf_restart_blocker(struct daemon *d);
/* Becomes the next daemon itself, which opens this successor of an area, if not 0. Before there
 * is a loop it does not return. */
void rf_restart_in_place(struct daemon *d, uint64_t new_area_id);
/* reexec.c. First of all in main(); what that successor is; collects those helpers of the last
 * daemon in this process that have ended. */
void rf_reexec_init(char **argv);
uint64_t rf_reexec_new_area_id(void);
void rf_reexec_reap_children(void);
/* This daemon ends everything itself: nothing is kept. */
void rf_restart_discard(struct daemon *d);

#endif
