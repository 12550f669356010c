/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * This module reads a log of the writes that reached the medium, in their order. QEMU's
 * blklogwrites driver creates the log in the format of dm-log-writes. Unlike the disk contents,
 * the log includes overwritten blocks, and checking it needs no clock.
 */
#ifndef RF_TESTS_LIB_WRITE_LOG_H
#define RF_TESTS_LIB_WRITE_LOG_H

#include <stddef.h>
#include <stdint.h>

typedef void medium_write_fn(uint64_t offset, const uint8_t *data, size_t bytes);

/* Calls fn for each write that has data, oldest first. Returns 0, or -1 with errno set. */
int medium_replay(const char *path, medium_write_fn *fn);

#endif
