/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides a block device that loses writes, with the kernel's real error handling. The device
 * is a loop device over a sparse file in a file system that is too small for the file.
 * Writeback beyond that capacity fails with an I/O error until medium_heal() is called.
 */
#ifndef RF_TESTS_UNIT_NBDKIT_LOSSY_MEDIUM_H
#define RF_TESTS_UNIT_NBDKIT_LOSSY_MEDIUM_H

#include <stdint.h>

struct medium {
	char dir[300], device[32];
	/*
	 * Keeps the device open, as udev or multipathd would, so that its page cache persists.
	 */
	int fd;
};

/*
 * Returns true if loop devices and mounts are available. Otherwise prints the reason and
 * returns false.
 */
bool medium_can_run(void);

/* Creates a device of `bytes` bytes, of which only `capacity` bytes can be written. */
void medium_make(struct medium *m, const char *in, uint64_t bytes, uint64_t capacity);
/*
 * Writes back dirty pages as the kernel's background writeback does, without reporting errors.
 */
void medium_write_back(struct medium *m);
void medium_heal(struct medium *m);
void medium_remove(struct medium *m);

#endif
