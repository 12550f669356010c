/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the processes and loop devices that can write to a set of devices. Devices are compared
 * by number, so the name and the mount namespace of a device node do not matter.
 */
#ifndef RF_FENCE_FENCER_CACHE_WRITERS_H
#define RF_FENCE_FENCER_CACHE_WRITERS_H

#include <sys/types.h>

#define RF_WRITER_DEVICES_MAX 256u
#define RF_READERS_MAX 256u

struct rf_writer_search {
	/* The caller sets the members up to `suspects_sockets`, and zeroes the others. */
	unsigned devices;
	struct rf_searched_device {
		mode_t type; /* S_IFBLK or S_IFCHR. */
		dev_t number;
	} device[RF_WRITER_DEVICES_MAX];
	/* Count any descriptor in the queue of a Unix socket, because its file is not visible.
	 */
	bool suspects_sockets;

	char writer[96]; /* Describes the first writer that was found, or is "". */
	unsigned readers;
	/* One descriptor for each open file that is read-only. */
	struct rf_reader {
		pid_t task;
		int fd;
		dev_t number;
	} reader[RF_READERS_MAX];
};

/* Search all descriptors, shared mappings, io_uring instances and loop devices. */
void rf_find_writer(struct rf_writer_search *s);
/* Return the number of read-only opens of a device that the search found and that still exist.
 */
unsigned rf_count_readers(const struct rf_writer_search *s, dev_t number);

#endif
