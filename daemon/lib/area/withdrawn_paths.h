/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the paths that the reservation fencer has taken out of a multipath device. */
#ifndef RF_DAEMON_LIB_AREA_WITHDRAWN_PATHS_H
#define RF_DAEMON_LIB_AREA_WITHDRAWN_PATHS_H

#include <sys/types.h>

/* The fencer records each such path here (fence/fencer/reservation/hold_kernel.c). */
#define RF_PR_STATE_DIR "/run/ringfence-paths"

/*
 * Return true if such a path of `device`, or of a multipath device below it, reaches the array.
 * The function can block on kernel locks, so the event loop must not call it.
 */
bool rf_has_working_withdrawn_path(dev_t device);

#endif
