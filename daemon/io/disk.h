/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Direct I/O with deadlines on the quorum disks of one area.
 *
 * A request that misses its deadline is reported with -ETIME. It is reported a second time, as
 * late, when the kernel completes it. The kernel owns the buffer until then, because
 * cancellation cannot reliably stop a write that is in flight.
 *
 * One bad sector fails the whole read that contains it. The read is then retried record by
 * record, and unreadable records are returned as zeros, which is never a valid record
 * (format.h). The read fails only if no record is readable.
 *
 * Each disk has its own buffers, so a hung disk cannot delay another disk. If all read buffers
 * of the required size are in use, a read waits for one in order of arrival. For the protocol,
 * this is the same as a wait in the device's queue. A write never waits here, because the
 * caller's decision to write could be out of date afterwards.
 */
#ifndef RF_DAEMON_IO_DISK_H
#define RF_DAEMON_IO_DISK_H

#include "buffer_pool.h"
#include "loop.h"

#include "ringfence/limits.h"

#define RF_READ_POOLS 3u
#define RF_WRITE_POOLS 2u

struct rf_disks;

/*
 * The disks of an area and the sizes of its request pool. create_disk_queue() in start.c
 * computes the sizes.
 */
struct rf_disks_config {
	uint32_t disks;
	/*
	 * Descriptors opened with O_DIRECT, or -1 for a missing disk. rf_disks_open() takes
	 * ownership.
	 */
	int fd[RF_DISKS_MAX];
	uint64_t offset[RF_DISKS_MAX]; /* Byte offset of the area on each device. */
	/*
	 * Distance in bytes from the start of one record on the quorum disk to the start of the
	 * next (the stride). A read that fails with a medium error is retried in pieces of this
	 * size.
	 */
	uint32_t record_bytes;
	uint32_t requests; /* Maximum number of pending requests on all disks together. */
	/*
	 * The buffers of each disk, in ascending order of size. A read uses the first pool
	 * whose buffers are large enough. A write uses the first such pool that has a free
	 * buffer.
	 */
	struct rf_pool_size read[RF_READ_POOLS], write[RF_WRITE_POOLS];
};

/*
 * Reports the completion of a disk request.
 * - `status` is 0 on success, -ETIME after a timeout, or the -errno of the first failure.
 * - `wrote` is true if the written data is on stable storage.
 * - `late` is true if this request timed out earlier and has now completed.
 */
typedef void (*rf_disks_done_fn)(void *owner, uint32_t op, uint32_t disk, int status,
				 bool wrote, const uint8_t *data, size_t len, bool late);

/*
 * A disk request: a write, a read, or a write followed by a read. `op` is a number that the
 * caller chooses to identify the request. It is passed back to `done` and need not be unique
 * across callers.
 */
struct rf_disk_request {
	rf_disks_done_fn done;
	uint32_t op, disk;
	uint64_t write_offset, read_offset;
	uint32_t write_len, read_len, data_len;
	const uint8_t *data; /* The data to write, which rf_disks_submit() copies. */
	uint64_t deadline_ns;
	bool reads_device_header; /* Read from byte 0 of the device, outside the area. */
};

/*
 * Observes the result of every disk request before its `done` callback runs. `took_ns` is 0 if
 * the request was never submitted or the kernel has not completed it.
 */
typedef void (*rf_disks_observer_fn)(void *owner, uint32_t disk, int status, bool late,
				     uint64_t took_ns);

/*
 * Allocates the pool of disk requests for one quorum area, and returns its buffer memory in
 * *memory. The caller must register that memory as entry `index` of rf_loop_register_memory().
 * `observer` may be NULL. `owner` is passed to every callback. Returns 0 or -ENOMEM.
 */
int rf_disks_open(struct rf_disks **disks, struct rf_loop *loop,
		  const struct rf_disks_config *config, unsigned index,
		  rf_disks_observer_fn observer, void *owner, struct iovec *memory);
/*
 * Replaces the descriptor of a disk. Requests in flight keep the old descriptor, which is
 * closed after them. Returns 0, or -EBUSY without taking `fd` if too many old descriptors still
 * have requests in flight.
 */
int rf_disks_replace(struct rf_disks *disks, uint32_t disk, int fd, uint64_t offset);
/*
 * Submits a disk request. Returns 0, or -EINVAL if the request exceeds the configured sizes. A
 * missing device (-ENXIO) or a lack of requests or write buffers (-EBUSY) is reported later
 * through the callback, like an I/O error. The loss of one disk is therefore not mistaken for a
 * failure of the whole node.
 */
int rf_disks_submit(struct rf_disks *disks, const struct rf_disk_request *request);
/*
 * Returns the current descriptor of a disk, or -1 if it is missing. Stores the area's byte
 * offset in *offset.
 */
int rf_disks_device(const struct rf_disks *disks, uint32_t disk, uint64_t *offset);
/* Returns the total number of reads and writes that were submitted. */
uint64_t rf_disks_submitted_count(const struct rf_disks *disks);

#endif
