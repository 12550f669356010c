/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage that comes after the daemon: an iSCSI login, multipath, a LUN that somebody has to
 * unlock. The daemon waits for it as long as it takes, and says so to whoever asks.
 */
#ifndef RF_DAEMON_STORAGE_STARTUP_WAIT_H
#define RF_DAEMON_STORAGE_STARTUP_WAIT_H

#include <stdbool.h>

struct daemon;

#define RF_STORAGE_HUNG_TEXT "a quorum disk does not answer: a look at it hangs"

/* Before the first look at them, which would hang as well: do the quorum disks answer at all,
 * whatever they say? */
bool rf_storage_is_responding(struct daemon *daemon);

/* For --check-config: do the disks say something else than the configuration? Says what on
 * stderr, also when they cannot be asked: a file may be written before its disks are there. */
bool rf_storage_contradicts_config(struct daemon *daemon);

/* why: what rf_area_open() said. Returns when there is something new, RF_EXIT_YES, or with the
 * exit code of a start that ends here; daemon->leaving: it was told to. */
int rf_storage_wait(struct daemon *daemon, const char *socket, const char *why);

#endif
