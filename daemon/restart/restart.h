/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Restarts the daemon without a failover. The new daemon keeps the old daemon's identity, the
 * volumes that it leads and its client connections. ringfence-internals(7) describes the
 * design.
 *
 * - restart.c keeps the saved state (checkpoint) up to date and chooses when to exit.
 * - checkpoint.c defines the layout of the checkpoint.
 * - state_file.c keeps the checkpoint of a pool with reservations until the host reboots.
 * - holder.c keeps the checkpoint while no daemon runs, and notifies the other nodes.
 * - teardown.c blocks writes and stops clients and hooks if no new daemon takes over.
 * - restore.c loads the checkpoint in the new daemon. core/resume.c then resumes the protocol.
 * - reexec.c restarts the daemon with execve(2), for a migration to a new quorum area.
 *
 * The functions in this header have no effect unless rf_restart_begin() was called.
 */
#ifndef RF_DAEMON_RESTART_RESTART_H
#define RF_DAEMON_RESTART_RESTART_H

#include "daemon/node/daemon.h"

/*
 * Takes over the previous daemon's saved state, if there is any, and starts the process that
 * will hold this daemon's state during a restart. Call this after opening the quorum areas and
 * starting the hook runner. Returns RF_EXIT_YES or an exit code. Sets d->leaving if a stop
 * signal arrives during the call.
 */
int rf_restart_begin(struct daemon *d);
/*
 * Receives the previous daemon's saved state from the state holder process, or else reads the
 * kept areas from the state file. A call before rf_restart_begin() declines that state, so that
 * the process stops waiting for a restart. Returns RF_EXIT_YES or an exit code.
 */
int rf_restore_checkpoint(struct daemon *d);
/*
 * Copies the previous daemon's ID (incarnation) and protocol state for one quorum area into
 * `cfg`. Also restores the counter of sent datagrams.
 */
void rf_restart_restore_area(struct area_state *p, struct rf_core_config *cfg);
/*
 * The next two functions return where the state of a volume's fencer, or of the control socket,
 * is saved for a restart. They return NULL if no state is saved.
 */
struct rf_fencer_checkpoint *rf_restart_fencer_checkpoint(const struct daemon *d,
							  uint32_t volume);
struct rf_control_checkpoint *rf_restart_control_checkpoint(const struct daemon *d);
/* Returns the memory in which the locks of a pool survive a restart, or NULL. */
void *rf_restart_lock_checkpoint(const struct area_state *p);
/*
 * Returns true if the volume's gate device was accepting writes when the previous daemon exited
 * for this restart.
 */
bool rf_restart_gate_was_open(const struct daemon *d, uint32_t volume);
/*
 * Starts to resume from the previous daemon's saved state, and calls `resumed` when the daemon
 * is ready to serve clients. If there is no saved state, it calls `resumed` immediately.
 */
void rf_restart_attach(struct daemon *d, void (*resumed)(struct daemon *d));

/*
 * Saves the protocol state of a quorum area in the restart checkpoint. This must happen before
 * the daemon acts on that state (rule CHECKPOINT_FIRST).
 */
void rf_restart_save_checkpoint(struct area_state *p);
/*
 * Saves the daemon's state outside the protocol core in the restart checkpoint. Call this after
 * the core has handled each event.
 */
void rf_restart_after_step(struct area_state *p);
/*
 * Returns true if a helper process of the previous daemon (the state holder) is still blocking
 * writes to this volume after a restart. Until it finishes, this daemon must not send requests
 * to the volume's fence.
 */
bool rf_restart_is_left_to_holder(const struct area_state *p, uint32_t number);

/*
 * Handles SIGUSR2. The daemon exits at the next idle moment and leaves its state to the state
 * holder process for the next daemon. Returns false if that is impossible, and the caller then
 * shuts down all areas that are not marked as spared. Repeated calls are ignored.
 */
bool rf_restart_request_exit(struct daemon *d);
/*
 * Returns true if the caller must ignore a stop signal because it is the first one after
 * SIGUSR2. A service manager sends both signals for one restart.
 */
bool rf_restart_absorb_stop_signal(void);
/*
 * Returns the reason why a restart without failover is not possible now, or NULL if it is
 * possible.
 */
const char *rf_restart_blocker(struct daemon *d);
/* Raises the fault `helper-died` if the state holder process has exited. */
void rf_restart_check_holder(struct daemon *d);
/* Sets a function that may change the checkpoint after the last event before a restart. */
void rf_restart_before_exit(void (*callback)(struct daemon *d));
/*
 * Restarts the daemon with execve(2). If new_area_id is not 0, the restarted daemon switches to
 * the new quorum area with that ID. If the event loop exists, the function returns and the
 * restart follows shortly. Otherwise the restart is immediate.
 */
void rf_restart_in_place(struct daemon *d, uint64_t new_area_id);
/*
 * Records the daemon's initial arguments, systemd notification socket and OOM score adjustment,
 * so that they can be restored when the daemon re-executes itself. Call this first in main().
 */
void rf_reexec_init(char **argv);
/* Returns the new_area_id that the previous daemon passed to rf_restart_in_place(), or 0. */
uint64_t rf_reexec_new_area_id(void);
/* Kills the state holder of the program that this one has replaced. Returns false if there is
 * none. */
bool rf_reexec_kill_holder(void);
/* Reaps the exited helper processes that this daemon inherited across execve(2). */
void rf_reexec_reap_children(void);
/*
 * Prepares for a normal shutdown, in which the daemon releases its volumes and leaves only the
 * spared areas for a next daemon.
 */
void rf_restart_discard(struct daemon *d);

#endif
