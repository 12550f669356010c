/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A medium that loses writes, with the kernel's own error handling in front of it:
 * a loop device over a sparse file in a file system that has no room for all of it.
 * What is written back beyond that ends as an I/O error; after medium_heal nothing does.
 */
#ifndef RF_TESTS_UNIT_NBDKIT_LOSSY_MEDIUM_H
#define RF_TESTS_UNIT_NBDKIT_LOSSY_MEDIUM_H

#include <stdbool.h>
#include <stdint.h>

struct medium {
	char dir[300], device[32];
	int fd; /* another opener, as udev or multipathd are: its page cache stays */
};

/* false, and says why: no loop device or no mount here. */
bool medium_can_run(void);

/* bytes: of the device; room: how much of it can be written. */
void medium_make(struct medium *m, const char *in, uint64_t bytes, uint64_t capacity);
/* As the kernel does by itself after a while; nobody is told of an error. */
void medium_write_back(struct medium *m);
void medium_heal(struct medium *m);
void medium_remove(struct medium *m);

#endif
