/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Manages what the services of a volume share: its leadership and its devices. */
#ifndef RF_DAEMON_SUPERVISOR_VOLUME_H
#define RF_DAEMON_SUPERVISOR_VOLUME_H

#include "supervisor.h"

struct volume *volume_find(const char *name);
/* Returns the volume with this name, and creates it if necessary. */
struct volume *volume_get(const char *name);
/* Takes over the devices as the first of its services has observed them. */
void volume_adopt(struct volume *v, enum rf_part_state devices, uint64_t epoch);
/* Updates the leadership, and collects the results of the device steps. */
void volume_examine(struct volume *v);
/* Starts, cuts or stops the devices, after the services have chosen their levels. */
void volume_act(struct volume *v);
/* Frees the volumes that have neither a service nor devices. */
void volume_free_unused(void);

static inline bool volume_has_old_devices(const struct volume *v)
{
	return v->devices.state != PART_DOWN && (v->devices_epoch != v->epoch || v->is_cut);
}

#endif
