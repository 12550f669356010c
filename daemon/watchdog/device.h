/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Access to the watchdog device, which resets the host when it is no longer petted.
 *
 * Opening the device arms it, and only the magic close disarms it, so it is inspected in sysfs
 * first. A watchdog that was already running is never disarmed merely because it is unsuitable.
 * System calls go through a table that tests can replace.
 */
#ifndef RF_DAEMON_WATCHDOG_DEVICE_H
#define RF_DAEMON_WATCHDOG_DEVICE_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct rf_watchdog_ops {
	int (*open)(const char *device); /* Returns the descriptor or -errno. */
	int (*ioctl)(int fd, unsigned long request, void *arg);
	ssize_t (*write)(int fd, const void *data, size_t len);
	int (*close)(int fd);
	/*
	 * Reads one sysfs attribute of the device. Returns false if the attribute does not
	 * exist.
	 */
	bool (*read_attribute)(const char *device, const char *name, char *out, size_t bytes);
};
extern const struct rf_watchdog_ops rf_watchdog_kernel;

struct rf_watchdog {
	const struct rf_watchdog_ops *ops;
	int fd; /* The open device, or -1. */
	uint32_t timeout_s;
	/* True for a kernel timer such as softdog, which cannot fire if the kernel hangs. */
	bool is_software;
	bool was_active;    /* True if the watchdog was running before the daemon opened it. */
	bool cannot_disarm; /* True if the driver has nowayout set or lacks the magic close. */
	char identity[33];
};

/*
 * Opens and arms the watchdog with a timeout of timeout_s, which the driver may round.
 * `needs_hardware` rejects a software watchdog. Returns 0, or -errno with a message in `err`.
 * After a failure, the device is in its previous state and w->fd is -1.
 */
int rf_watchdog_open(struct rf_watchdog *w, const struct rf_watchdog_ops *ops,
		     const char *device, uint32_t timeout_s, bool needs_hardware, char *err,
		     size_t err_bytes);
/* Restarts the watchdog's countdown. Returns 0 or -errno. */
int rf_watchdog_pet(struct rf_watchdog *w);
/*
 * Closes the device. With `disarm`, the magic close stops the watchdog. Otherwise it keeps
 * running and resets the host.
 */
void rf_watchdog_close(struct rf_watchdog *w, bool disarm);

#endif
