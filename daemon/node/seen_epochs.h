/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores, for each volume, the highest epoch that this host has seen a node win. The values are
 * stored outside the quorum disks, so that a newly started daemon can detect a quorum disk that
 * was rolled back to a snapshot (rule FLOOR).
 *
 * There are two copies:
 * - The working copy is next to the control socket, on tmpfs, so an update never waits for a
 *   disk.
 * - The persistent copy in /var/lib/ringfence survives a reboot. It exists only if the daemon
 *   uses the default socket. It is written at startup, at shutdown and periodically by a helper
 *   process, so a power failure loses only the last few seconds.
 */
#ifndef RF_DAEMON_NODE_SEEN_EPOCHS_H
#define RF_DAEMON_NODE_SEEN_EPOCHS_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/limits.h"

#define RF_PERSISTENT_DIR "/var/lib/ringfence"
#define RF_SEEN_PATH_BYTES 256u

struct rf_seen_epochs {
	/*
	 * The highest epoch of each volume, by its number in the area. 0 means that none is
	 * known.
	 */
	uint64_t epoch[RF_VOLUMES_MAX];
	uint32_t volumes;
	/*
	 * Descriptor of the epoch file on tmpfs (the working copy), or -1 if it could not be
	 * opened.
	 */
	int fd;
	/* Path of the epoch file on tmpfs (the working copy), next to the control socket. */
	char runtime_path[RF_SEEN_PATH_BYTES];
	/* Path of the epoch file that survives a reboot, or "" if there is none. */
	char persistent_path[RF_SEEN_PATH_BYTES];
	bool is_file_current; /* The file on tmpfs contains all epochs. */
	bool has_synced;      /* rf_seen_epochs_sync() has written the persistent file. */
};

/*
 * Load the highest known epochs from the file on tmpfs and from the persistent file. `err` is
 * empty on success. If the file on tmpfs cannot be used, `err` contains its path and the error,
 * and updates are not saved to that file.
 */
void rf_seen_epochs_open(struct rf_seen_epochs *seen, const char *socket,
			 const uint8_t area[RF_UUID_BYTES], uint32_t node, uint32_t volumes,
			 char *err, size_t err_bytes);
void rf_seen_epochs_update(struct rf_seen_epochs *seen, uint32_t volume, uint64_t epoch);
/* Write all epochs to the file on tmpfs, if it is new or a write has failed for lack of space.
 */
void rf_seen_epochs_retry(struct rf_seen_epochs *seen);
/*
 * Return another node ID under which this host has saved epochs for the area. Return 0 if there
 * is none, or if the host has also used the ID `node`.
 */
uint32_t rf_seen_epochs_find_other_node(const char *socket, const uint8_t area[RF_UUID_BYTES],
					uint32_t node);
/*
 * Save the epochs to the copy that survives a reboot. Returns 0 or -errno. This can block on a
 * disk, so do not call it while the event loop runs.
 */
int rf_seen_epochs_save(const struct rf_seen_epochs *seen);
/*
 * Update the persistent epoch file from a helper process. The epochs in the helper's memory
 * date from its fork, so this function first reads the current epochs from the file on tmpfs.
 */
void rf_seen_epochs_sync(struct rf_seen_epochs *seen);

#endif
