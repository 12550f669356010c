/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Waits for quorum disks that appear after the daemon has started, for example after an iSCSI
 * login, multipath assembly or the unlocking of a LUN. The daemon waits indefinitely and
 * reports the reason in its status.
 */
#ifndef RF_DAEMON_STORAGE_STARTUP_WAIT_H
#define RF_DAEMON_STORAGE_STARTUP_WAIT_H

struct daemon;

#define RF_STORAGE_HUNG_TEXT \
	"Timed out probing the quorum disks, because a disk is not responding"

/*
 * Returns true if a probe of the quorum disks completes in time, whatever its result. The
 * daemon calls this before it opens the disks itself, because that would block on a hung disk.
 */
bool rf_storage_is_responding(struct daemon *daemon);

/*
 * Compares the configuration with the quorum disks for --check-config. Returns true and prints
 * the mismatch if they conflict. If the disks are unavailable, prints a note and returns false,
 * because a configuration may be written before its disks exist.
 */
bool rf_storage_contradicts_config(struct daemon *daemon);

/*
 * Waits for the quorum disks. `why` is the error message of the failed open. Returns
 * RF_EXIT_YES when the caller should open the disks again, or when a signal has set
 * daemon->leaving. Any other result is the exit code of a fatal error.
 */
int rf_storage_wait(struct daemon *daemon, const char *socket, const char *why);

#endif
