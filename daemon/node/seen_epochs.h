/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The highest epoch of each volume that this host has seen owned, kept outside the quorum
 * disks: a disk that an array put back from a snapshot cannot tell that it is an old one,
 * and a daemon that has just started remembers nothing (core rule FLOOR).
 *
 * It lies beside the control socket, in memory, so that noting waits for no disk; and, for the
 * daemon of the host (not for one with a socket of its own), in /var/lib/ringfence from one
 * boot to the next, written when the daemon starts and ends, and by a helper of it meanwhile:
 * after a power cut a host knows what it saw until some seconds before.
 */
#ifndef RF_DAEMON_NODE_SEEN_EPOCHS_H
#define RF_DAEMON_NODE_SEEN_EPOCHS_H

#include <stddef.h>
#include <stdint.h>

#include "ringfence/limits.h"

#define RF_SEEN_PATH_BYTES 256u

struct rf_seen_epochs {
	uint64_t epoch[RF_VOLUMES_MAX]; /* by number in the area; 0 = none */
	uint32_t volumes;
	int fd;                                /* beside the socket; -1 = cannot be written */
	char runtime_path[RF_SEEN_PATH_BYTES]; /* its name */
	char persistent_path[RF_SEEN_PATH_BYTES]; /* "" = none */
};

/* Reads what there is. err is empty, or says what will not be remembered. */
void rf_seen_epochs_open(struct rf_seen_epochs *seen, const char *socket,
			 const uint8_t area[RF_UUID_BYTES], uint32_t node, uint32_t volumes,
			 char *err, size_t err_bytes);
void rf_seen_epochs_update(struct rf_seen_epochs *seen, uint32_t volume, uint64_t epoch);
/* To the next boot. May wait for a disk: not while the loop runs. 0 or -errno. */
int rf_seen_epochs_save(const struct rf_seen_epochs *seen);
/* The same by a helper, whose copy is of when it was forked: reads what was noted since. */
void rf_seen_epochs_sync(struct rf_seen_epochs *seen);

#endif
