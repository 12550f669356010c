/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Quorum disks that come back: a device that was missing at the start, or that the
 * kernel removed, is opened again when it is there again.
 *
 * Opening can block for minutes, so a helper process does it, forked at the start.
 * It finds and checks the area as the start did (open.h: cluster, area, device,
 * geometry) and hands the descriptor over. Nothing else about the disk is assumed:
 * what is on it, the core reads. Those in use are looked at in the same way, now and then:
 * one that was replaced by a blank device, or shrank, is let go of.
 *
 * The same periodic check detects multipath maps. If a map appears above a quorum disk that is
 * open, the daemon switches to the map. A configured device that bypasses its map is stored in
 * member->single_path.
 */
#ifndef RF_DAEMON_STORAGE_REOPEN_H
#define RF_DAEMON_STORAGE_REOPEN_H

#include <stddef.h>
#include <stdint.h>

struct daemon;
struct area_state;

/* Areas are open, the disks are not handed to the loop yet. Forks. 0 or -errno. */
int rf_reopen_start(struct daemon *daemon);
/* From now on the loop looks after it: what is missing is tried at once. */
void rf_reopen_attach(struct daemon *daemon);
/* How an operation ended; a disk that only fails is opened again. */
void rf_reopen_on_io_result(struct area_state *area_state, uint32_t disk, int status);
/* What is wrong with the configured disk at `path` (an index), or NULL. */
const char *rf_reopen_disk_error(const struct area_state *area_state, uint32_t path);
/* Another process tries to read the disks that the pulse asks about, and tells it. */
void rf_reopen_probe_hung_disks(struct area_state *area_state);
void rf_reopen_stop(struct daemon *daemon);

#endif
