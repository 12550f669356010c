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
#ifndef RF_RESTART_RESTART_H
#define RF_RESTART_RESTART_H

#include "daemon/node/daemon.h"

/* ---- at the start; RF_EXIT_YES, or the exit code. d->leaving: told to end meanwhile. ---- */

/* With the areas open and the hook runner started: takes over from a stand-in, if one waits,
 * and starts this daemon's own. */
int rf_restart_begin(struct daemon *d);
/* The areas cannot be opened: a stand-in is to wait no longer. */
int rf_restart_decline(struct daemon *d);
/* Incarnation and life of a member, for its core and its datagrams. */
void rf_restart_member(struct member *p, struct rf_core_config *cfg);
/* Where fencer and control socket keep what outlives the daemon, and find what did. */
struct rf_fencer_kept *rf_restart_fencer(const struct daemon *d, uint32_t volume);
struct rf_control_kept *rf_restart_control(const struct daemon *d);
/* The gate of this volume was opened by an earlier daemon of this incarnation. */
bool rf_restart_was_open(const struct daemon *d, uint32_t volume);
/* resumed: called once, when clients may ask; at once if there is nothing to resume. */
void rf_restart_attach(struct daemon *d, void (*resumed)(struct daemon *d));

/* ---- while it runs ---- */

void rf_restart_keep(struct member *p);    /* rule LIFE_FIRST */
void rf_restart_stepped(struct member *p); /* after each event */
/* The last stand-in ends this leadership, and answers for its fence. */
bool rf_restart_left_behind(const struct member *p, uint32_t number);

/* ---- at the end ---- */

/* Handles SIGUSR2: exits at the next idle moment and leaves all state to the holder. Returns
 * false if that is impossible, and the caller then shuts down. Repeated calls are ignored. */
bool rf_restart_step_aside(struct daemon *d);
/* Returns true for the first stop signal after SIGUSR2. The caller ignores that signal, because
 * a service manager sends both. */
bool rf_restart_absorb_stop_signal(void);
/* NULL, or why this incarnation could not go on in another process. */
const char *rf_restart_impossible(struct daemon *d);
/* Becomes the next daemon itself, which opens this successor of an area, if not 0. Before there
 * is a loop it does not return. */
void rf_restart_in_place(struct daemon *d, uint64_t successor);
/* reexec.c. First of all in main(); what that successor is; collects those helpers of the last
 * daemon in this process that have ended. */
void rf_replace_begin(char **argv);
uint64_t rf_replaced_for(void);
void rf_replace_reap(void);
/* This daemon ends everything itself: nothing is kept. */
void rf_restart_end(struct daemon *d);

#endif
