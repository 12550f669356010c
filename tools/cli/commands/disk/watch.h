/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the disk sampling and the terminal handling of `ringfence watch`. */
#ifndef RF_TOOLS_CLI_COMMANDS_DISK_WATCH_H
#define RF_TOOLS_CLI_COMMANDS_DISK_WATCH_H

#include <pthread.h>

#include "tools/cli/lib/disk/disk.h"

struct json_object;

/* The state of one node, derived from successive reads of its slot on the quorum disks. */
struct watch_node {
	bool is_readable;
	/*
	 * True if the node has updated its heartbeat record (slot) on the quorum disks since
	 * `ringfence watch` started.
	 */
	bool has_advanced;
	const char *error;
	struct rf_slot slot;
	uint32_t order;
	bool is_order_readable;
	/*
	 * The CLOCK_BOOTTIME time at which `ringfence watch` last saw the node's heartbeat
	 * record (slot) change. Until the first change, this is the time at which the record
	 * was first read.
	 */
	uint64_t seen_ns;
	/*
	 * The time between the node's last two heartbeats on the quorum disks, or 0 if it is
	 * unknown.
	 */
	uint64_t heartbeat_ns;
};

struct watch_volume {
	char name[RF_NAME_BYTES];
	bool is_readable;
	struct rf_epoch epoch;
	/*
	 * The highest epoch that any node has tried to claim, according to the volume's Paxos
	 * ballot records.
	 */
	uint64_t highest_instance;
	/* The ID of the node that has tried to become leader in the highest epoch. */
	uint32_t candidate;
	/*
	 * True if the election for the highest epoch has reached Paxos phase 2, in which a node
	 * proposes the leader.
	 */
	bool voted;
	/* The number of the volume's ballot records that are unreadable on all disks. */
	uint32_t unreadable;
	/*
	 * The CLOCK_BOOTTIME time at which the volume's claim region (epoch sector and ballots)
	 * last changed, or 0 if no change has been seen.
	 */
	uint64_t changed_ns;
	/*
	 * A checksum of the volume's election records (epoch sector and Paxos ballots). A
	 * different checksum in the next sample shows that these records have changed.
	 */
	uint64_t fingerprint;
};

/*
 * The latest state that the reader thread of `ringfence watch` has read from the quorum disks.
 * The display thread copies this structure under the lock. The lock is never held during disk
 * I/O, so a hung disk cannot block the display.
 */
struct watch {
	pthread_mutex_t lock;
	const struct disk_set *set;
	/*
	 * The number of completed samples, and the CLOCK_BOOTTIME times of the first and the
	 * latest sample.
	 */
	uint64_t readings, start_ns, read_ns;
	/*
	 * The time that reading all records took in the latest sample and in the slowest
	 * sample.
	 */
	uint32_t duration_us, worst_us;
	/*
	 * Nonzero while the reader thread is reading the quorum disks. busy_ns is the time at
	 * which it started.
	 */
	int busy;
	uint64_t busy_ns;
	struct watch_node node[RF_NODES_MAX + 1];
	struct watch_volume volume[RF_VOLUMES_MAX];
};

enum watch_sort { SORT_NODE = 0, SORT_AGE, SORT_WORST, SORT_HOST, SORT_LAST = SORT_HOST };

/*
 * Reads every node's heartbeat record and every volume's election records from the quorum disks
 * once, and stores the result in `w`. w->lock is not held during disk I/O.
 */
void watch_read(struct watch *w);
/* Returns the sampled state as a JSON document. `w` must be locked or be a private copy. */
struct json_object *watch_build_json(const struct watch *w, enum watch_sort sort, bool reverse);
/* Prints a document from watch_build_json() as tables on standard output. */
void watch_print(struct json_object *doc);

/*
 * Switches the terminal to the alternate screen and to unbuffered input. The terminal is
 * restored on exit and on common fatal signals, but not on SIGKILL. Returns 0 or -errno.
 */
int screen_begin(void);
void screen_end(void);
/*
 * Waits up to `ms` for a key press. Returns the key, 0 on timeout, or -1 if the terminal is
 * closed. The up and down arrows are returned as 'k' and 'j'.
 */
int screen_read_key(uint32_t ms);
/*
 * Draws the text, scrolled down by `top` lines and cropped to the terminal size. Returns the
 * number of lines that fit on the screen.
 */
unsigned screen_show(const char *text, unsigned top);

#endif
