/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides the devices of a volume, and the filesystems and addresses of a service. See
 * ringfence-services(7).
 *
 * Each step records in /run what it has set up, so any process can continue the work of
 * another. A start skips what already exists, and a stop removes what is recorded, even if the
 * definition has changed since. A failed start must be followed by a stop or by another start.
 *
 * Any function can block, and all of them may start child processes. The caller must have one
 * thread, must share the mount namespace of systemd, and must not ignore SIGCHLD. Some children
 * serve a part until its stop, so the caller's unit needs KillMode=process. They are not
 * children of the caller. Notes go to standard error.
 */
#ifndef RF_DAEMON_SERVICE_STEPS_STEPS_H
#define RF_DAEMON_SERVICE_STEPS_STEPS_H

#include <sys/types.h>

#include "daemon/service/definition.h"

#define RF_STEP_TEXT_BYTES 400u

/* With any result but RF_STEP_OK, `text` receives a complete message. */
enum rf_step_result {
	RF_STEP_OK,
	RF_STEP_FAILED,            /* A later attempt or another host may succeed. */
	RF_STEP_FAILED_EVERYWHERE, /* A move cannot help, or would do harm. */
	RF_STEP_BUSY,              /* Something still uses the part. Repeat the stop. */
};

enum rf_part_state {
	RF_PART_ABSENT,  /* Nothing is set up. */
	RF_PART_WORKING, /* The part works, or its storage stalls. */
	RF_PART_BROKEN,  /* The part is incomplete or unusable, and `text` states why. */
};

/* Holds the paths of the control socket and of ringfence.conf. They start as the defaults. */
extern const char *rf_step_socket, *rf_step_config;

/* ---- The devices of a volume, in /dev/ringfence/VOLUME ---- */

/*
 * Opens the devices for the current leadership. Fails on a standby, and while devices that were
 * cut off have not been stopped. The fencer closes the map of a LUN when the leadership ends,
 * and with `fence = expiry` at the lease deadline, whatever the caller and the daemon do.
 *
 * If the devices are open, it adds those that were added, replaced or have returned. That is
 * the reload of ringfence-VOLUME-device.service.
 */
enum rf_step_result rf_devices_start(const char *volume, char text[RF_STEP_TEXT_BYTES]);
/*
 * Makes all I/O fail for good, including I/O that waits for an NBD server. It may run while
 * another process is blocked in any step, and takes at most about five seconds.
 */
enum rf_step_result rf_devices_cut(const char *volume, char text[RF_STEP_TEXT_BYTES]);
/*
 * Deactivates the volume groups, writes the caches back unless the devices are cut off, cuts
 * them off and removes them. The filesystems of all services on the volume must be stopped.
 */
enum rf_step_result rf_devices_stop(const char *volume, char text[RF_STEP_TEXT_BYTES]);
/* Opens no device, and does not block. Devices of an earlier leadership are BROKEN once cut. */
enum rf_part_state rf_devices_observe(const char *volume, char text[RF_STEP_TEXT_BYTES]);

/* Returns the epoch for which the devices were opened, or 0 if none is recorded. */
uint64_t rf_devices_get_epoch(const char *volume);
/*
 * Returns the time, as rf_boot_ns() counts it, at which the fencer closes the maps, or 0 if
 * they have no deadline. A fencer that has failed no longer postpones that time. Does not
 * block.
 */
uint64_t rf_devices_get_deadline(const char *volume);
/* Makes the fencer extend the open map of device `n` to the size of its LUN, without waiting.
 */
enum rf_step_result rf_devices_grow(const char *volume, unsigned n, dev_t lun,
				    char text[RF_STEP_TEXT_BYTES]);

/* ---- The volume group, the mounts and the bind mounts of a service ---- */

/* Needs the devices. Its children, such as e2fsck, may run for a long time. */
enum rf_step_result rf_filesystems_start(const struct rf_service *s,
					 char text[RF_STEP_TEXT_BYTES]);
/*
 * Thaws and unmounts the filesystems, and kills the processes that keep them busy. `text` names
 * those processes after the word SIGKILL, also with RF_STEP_OK.
 */
enum rf_step_result rf_filesystems_stop(const char *volume, const char *service,
					char text[RF_STEP_TEXT_BYTES]);
/* Deactivates every volume group that a start has activated on a volume. */
enum rf_step_result rf_groups_deactivate(const char *volume, char text[RF_STEP_TEXT_BYTES]);
/* Takes at most half a second. A service without a mount or a volume group is WORKING. */
enum rf_part_state rf_filesystems_observe(const struct rf_service *s,
					  char text[RF_STEP_TEXT_BYTES]);
/* Returns true if a filesystem is full, so that a move cannot help. Takes as long as above. */
bool rf_filesystems_are_full(const struct rf_service *s, char text[RF_STEP_TEXT_BYTES]);
/* Stores "ext4" or "xfs" for mount `index`. Returns false if it is not mounted. */
bool rf_filesystems_get_type(const struct rf_service *s, unsigned index, char type[16]);

/* ---- The addresses of a service ---- */

/*
 * Adds the addresses, and removes those that the service no longer lists. Call it again
 * whenever the addresses or `takeover_ms` change, or the addresses are BROKEN. It changes
 * nothing unless the daemon confirms the leadership, and does not wait for storage.
 *
 * A process then announces each new address, adds a lost one again, and removes them all if
 * the daemon reports that the leadership has ended.
 *
 * `takeover_ms` is the time after which a standby replaces a silent daemon, or 0 if no standby
 * could. If it is set, the addresses have a lifetime, which that process renews only while the
 * daemon replies or restarts.
 */
enum rf_step_result rf_addresses_start(const struct rf_service *s, uint32_t takeover_ms,
				       char text[RF_STEP_TEXT_BYTES]);
/* Resets the TCP connections of the addresses, and removes them. Does not wait for storage. */
enum rf_step_result rf_addresses_stop(const char *volume, const char *service,
				      char text[RF_STEP_TEXT_BYTES]);
/* A service without an address is WORKING. */
enum rf_part_state rf_addresses_observe(const struct rf_service *s,
					char text[RF_STEP_TEXT_BYTES]);

/* ---- All parts ---- */

/*
 * Records the parts that the scripts of release 0.4.0 have set up for a service, and changes
 * none of them. Call it for each service before the first observation. It does nothing if the
 * parts are recorded or absent, and does not wait for storage.
 */
void rf_steps_adopt(const struct rf_service *s);
/* Does on a standby what would delay a start: loads modules and creates the mount points. */
void rf_steps_prepare(const struct rf_service *s);
/*
 * Runs the checks of a start that need no leadership, and returns the first failure. It also
 * fails if this host has an address of the service that no step has added.
 */
enum rf_step_result rf_steps_rehearse(const struct rf_service *s,
				      char text[RF_STEP_TEXT_BYTES]);
/* Checks that this host could mount a type that rf_filesystems_get_type() has reported. */
enum rf_step_result rf_steps_rehearse_type(const char *type, char text[RF_STEP_TEXT_BYTES]);

#endif
