/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Puts a linear map on each LUN that has no gate. A map that was closed never works again, so a
 * filesystem that could not be unmounted cannot write its stale cache in a later leadership.
 */
#ifndef RF_DAEMON_SERVICE_STEPS_MAPS_H
#define RF_DAEMON_SERVICE_STEPS_MAPS_H

#include "support.h"

#define step_map_name(volume, n) rf_record_path("ringfence-%s-%u", volume, n)

/* Fails if device-mapper could not claim the LUN. */
enum rf_step_result step_map_check_lun(const char *volume, const char *lun,
				       char text[RF_STEP_TEXT_BYTES]);
/* Maps device `n`, unless its map already leads to `lun`. */
enum rf_step_result step_map_create(const char *volume, unsigned n, const char *lun,
				    char text[RF_STEP_TEXT_BYTES]);
/* Sets the marker `cut`, and closes all maps of a volume in parallel. */
enum rf_step_result step_maps_close(const char *volume, char text[RF_STEP_TEXT_BYTES]);
/* Removes the map of device `n`, if there is one. */
enum rf_step_result step_map_remove(const char *volume, unsigned n,
				    char text[RF_STEP_TEXT_BYTES]);

#endif
