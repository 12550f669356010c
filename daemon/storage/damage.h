/* SPDX-License-Identifier: GPL-2.0-or-later */
/* All that is wrong on the quorum disks, for people. */
#ifndef RF_DISKS_DAMAGE_H
#define RF_DISKS_DAMAGE_H

#include "daemon/control/server.h"

/* As in struct rf_control_ops. */
void rf_damage_rows(void *daemon, rf_control_row row, void *client);

#endif
