/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds a cgroup whose memory limit leaves too little memory for the calling process. */
#ifndef RF_DAEMON_LIB_SYS_MEMORY_LIMIT_H
#define RF_DAEMON_LIB_SYS_MEMORY_LIMIT_H

#include <stdint.h>

struct rf_memory_limit {
	char cgroup[512]; /* The path below the root of the hierarchy; "" for the root. */
	uint64_t limit_bytes;
	uint64_t used_bytes; /* Excludes the caches that the kernel can reclaim. */
};

/*
 * Returns true and fills in `found` if the caller's cgroup or one of its ancestors has less
 * than `reserve_bytes` left. `root` is the directory that contains proc and sys, normally "".
 */
bool rf_memory_find_tight_limit(struct rf_memory_limit *found, const char *root,
				uint64_t reserve_bytes);

#endif
