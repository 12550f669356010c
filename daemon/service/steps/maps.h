/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks the fencer for a linear map on each LUN that has no gate. The fencer closes its maps
 * when the leadership ends. Closing and removing a map are always safe, so a stop does both
 * without the daemon or the fencer.
 */
#ifndef RF_DAEMON_SERVICE_STEPS_MAPS_H
#define RF_DAEMON_SERVICE_STEPS_MAPS_H

#include "daemon/lib/sys/linear_map.h"
#include "support.h"

#define step_map_node(volume, n) rf_record_path("/dev/mapper/" RF_MAP_NAME_FORMAT, volume, n)

/* Fails if device-mapper could not claim the LUN. */
enum rf_step_result step_map_check_lun(const char *volume, const char *lun,
				       char text[RF_STEP_TEXT_BYTES]);
/* Maps device `n` for the recorded epoch, unless its map already leads to `lun`. */
enum rf_step_result step_map_create(const char *volume, unsigned n, const char *lun,
				    uint64_t epoch, char text[RF_STEP_TEXT_BYTES]);
/* Returns true if device `n` has a map that is known to be closed. */
bool step_map_is_closed(const char *volume, unsigned n);
/* Closes in parallel the maps of a volume that are still open. */
enum rf_step_result step_maps_close(const char *volume, char text[RF_STEP_TEXT_BYTES]);
/* Removes the map of device `n`, if there is one. */
enum rf_step_result step_map_remove(const char *volume, unsigned n,
				    char text[RF_STEP_TEXT_BYTES]);

#endif
