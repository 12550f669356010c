/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares how volumes and pools keep each path of a registered host registered. */
#ifndef RF_FENCE_FENCER_RESERVATION_SESSIONS_H
#define RF_FENCE_FENCER_RESERVATION_SESSIONS_H

#include "commands.h"

/* Return true if the array may still execute an earlier REGISTER of this host. */
bool rf_pr_may_register_late(struct rf_pr *p);
/*
 * Find out which of the listed keys a path has, and store it in p->path[path].key (0 for none).
 * Return false if the path does not respond.
 */
bool rf_pr_identify_path(struct rf_pr *p, unsigned path);
/* Change the key of an identified path. Key 0 unregisters the path. Return true on success. */
bool rf_pr_set_path_key(struct rf_pr *p, unsigned path, uint64_t key);
/* Return true if the LUN can take this many registrations in addition to those last read. */
bool rf_pr_has_room(const struct rf_pr *p, unsigned registrations);
/*
 * Return true if the periodic check must send a REGISTER on a path that is not held. That is
 * the case if the path responds, and lacks p->held_key or has had an event since it last
 * confirmed that key.
 */
bool rf_pr_is_path_due(struct rf_pr *p, unsigned path);
/*
 * Return true if a path must leave the multipath device, because it may lack p->held_key or
 * needs a renewal (rule PR_RENEW). A restarted fencer leaves a working path in service, because
 * its predecessor has admitted it.
 */
bool rf_pr_needs_hold(const struct rf_pr *p, unsigned path);
/*
 * Register each held path that has returned, and let it carry data again. Without p->held_key,
 * the paths are admitted unregistered. Return false if the array has no room for a path.
 */
bool rf_pr_restore_held_paths(struct rf_pr *p);
/* Admit the held paths that need no key, before the fencer exits. This sends no command. */
void rf_pr_admit_held_paths(struct rf_pr *p);

/* Mark all paths for rule PR_RENEW, because the array lists an older key of this host. */
void rf_pr_require_renewal(struct rf_pr *p);
/* Unregister a path that needs a renewal, unless that could release the reservation. */
void rf_pr_unregister_for_renewal(struct rf_pr *p, unsigned path);

#endif
