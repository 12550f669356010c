/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A machine that was put back with its memory (sys/vmgen.h). What this daemon remembers is
 * not what it last promised on the disks, and its epoch may have had successors. So nothing
 * is written, sent or granted any more, not even to leave: all gates are shut and the
 * process ends, to be started again as an incarnation that knows nothing.
 */
#ifndef RF_RESTORED_H
#define RF_RESTORED_H

#include <stdbool.h>

struct daemon;

void rf_restored_attach(struct daemon *daemon);
/* To be asked before anything is done with what is remembered. */
bool rf_restored(struct daemon *daemon);

#endif
