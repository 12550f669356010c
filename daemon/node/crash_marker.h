/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The crash marker shows whether the previous incarnation of this node, since the last boot,
 * left its quorum area cleanly.
 *
 * If an incarnation crashes during its first slot write, the slot still reads FREE although the
 * write may complete later. The next incarnation cannot detect this from the disk. The daemon
 * therefore creates a marker file before an incarnation starts, and removes it only after the
 * slot is FREE on a majority of disks. The file is next to the control socket, in a directory
 * that is emptied at boot. Writes from before a reboot expire with time (join.c, rule CRASHED).
 */
#ifndef RF_DAEMON_NODE_CRASH_MARKER_H
#define RF_DAEMON_NODE_CRASH_MARKER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/limits.h"

#define RF_CRASH_MARKER_BYTES 256u

/*
 * Create the marker for an area and node next to `socket`, and store its path. Returns true if
 * the previous incarnation must be treated as crashed. That is the case if the marker already
 * existed, or if it cannot be created. Only in the latter case is `err` not empty.
 */
bool rf_crash_marker_create(char path[RF_CRASH_MARKER_BYTES], const char *socket,
			    const uint8_t area[RF_UUID_BYTES], uint32_t node, char *err,
			    size_t err_len);
/* Format the path of the marker without creating it. Returns false if the path is too long. */
bool rf_crash_marker_path(char path[RF_CRASH_MARKER_BYTES], const char *socket,
			  const uint8_t area[RF_UUID_BYTES], uint32_t node);
/* Remove the marker after the incarnation has left cleanly. */
void rf_crash_marker_remove(const char *path);

#endif
