/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The crash marker is a file that shows that the previous daemon on this host crashed. The
 * daemon creates the file before it joins a quorum area. It removes the file after it has left,
 * when a majority of the disks show its heartbeat record (slot) as FREE.
 *
 * The slot alone cannot show every crash. If a daemon crashes during its first write to the
 * slot, the slot still reads FREE, although that write may complete later.
 *
 * The marker is next to the control socket, in a directory that is emptied at boot. The host's
 * main daemon keeps a second marker in /var/lib/ringfence, the persistent marker. After a
 * reboot, its absence shows that no write of the previous boot is in flight (rule CLEAN_BOOT).
 * On a physical host, it contains the identities of the boot and of the machine (rule
 * SAME_MACHINE).
 */
#ifndef RF_DAEMON_NODE_CRASH_MARKER_H
#define RF_DAEMON_NODE_CRASH_MARKER_H

#include <stddef.h>
#include <stdint.h>

#include "daemon/core/core.h"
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

/*
 * Durably create the persistent marker, and set `previous_boot` and `dead_boot_id` in `cfg`
 * from its previous state. `owns_paths` is true if no hypervisor queues the writes to a quorum
 * disk. This can block on a disk, so do not call it while the event loop runs.
 */
void rf_persistent_marker_create(const char *socket, bool owns_paths,
				 struct rf_core_config *cfg);
/* Remove the persistent marker. Call this only if no write of this host can be in flight. */
void rf_persistent_marker_remove(const char *socket, const uint8_t area[RF_UUID_BYTES],
				 uint32_t node);

#endif
