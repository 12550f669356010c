/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The crash marker is a file that shows whether the previous daemon run (incarnation) on this
 * host left its quorum area cleanly.
 *
 * A daemon may crash during its first write to its slot on the quorum disk. The slot then still
 * reads FREE, although the write may complete later, so the next daemon cannot detect the crash
 * from the disk. The daemon therefore creates the marker before it joins, and removes it only
 * after its slot is FREE on a majority of the disks.
 *
 * The marker is next to the control socket, in a directory that is emptied at boot. A write
 * from before a reboot needs no marker, because its maximum in-flight time expires (join.c,
 * rule CRASHED).
 */
#ifndef RF_DAEMON_NODE_CRASH_MARKER_H
#define RF_DAEMON_NODE_CRASH_MARKER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "ringfence/limits.h"

#define RF_CRASH_MARKER_BYTES 256u

/*
 * Create the crash marker for an area and node next to `socket`, and store its path. Returns
 * true if the previous daemon must be treated as crashed, because the marker already existed or
 * cannot be created. `err` contains a message if the marker cannot be created, and is empty
 * otherwise.
 */
bool rf_crash_marker_create(char path[RF_CRASH_MARKER_BYTES], const char *socket,
			    const uint8_t area[RF_UUID_BYTES], uint32_t node, char *err,
			    size_t err_len);
/* Format the path of the marker without creating it. Returns false if the path is too long. */
bool rf_crash_marker_path(char path[RF_CRASH_MARKER_BYTES], const char *socket,
			  const uint8_t area[RF_UUID_BYTES], uint32_t node);
/* Remove the crash marker after this node has left the quorum area cleanly. */
void rf_crash_marker_remove(const char *path);

#endif
