/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads all records on the quorum disks in the background, with a few reads per minute, so that
 * a corrupt record is found before it is needed. Each corrupt record (a finding) is logged once
 * and appears in the status until it is valid again. Each node scrubs independently.
 *
 * The scrub does not repair records that nodes write in normal operation, because the next such
 * write repairs them. It repairs only superblocks and volume descriptors. Their content is
 * constant, so any node may restore them from a cached copy, and concurrent repairs write the
 * same bytes.
 */
#ifndef RF_DAEMON_STORAGE_SCRUB_H
#define RF_DAEMON_STORAGE_SCRUB_H

#include <stdint.h>

#include "daemon/control/server.h"
#include "daemon/io/loop.h"
#include "daemon/lib/area/records.h"

struct area_state;

/*
 * The scrub pauses when it has found this many corrupt records, until some of them are valid
 * again.
 */
#define RF_SCRUB_FINDINGS_MAX 64u

struct rf_scrub_finding {
	/*
	 * The position of the corrupt record among all records of the quorum area (see
	 * record_at()).
	 */
	uint64_t record_index;
	struct record record;
	/* bad_reads counts the consecutive reads that found the record corrupt. */
	uint8_t disk, bad_reads;
	/*
	 * Counts the rereads of this corrupt record. recheck_finding() uses the count to
	 * alternate between reading the record and verifying that the disk still belongs to the
	 * quorum area.
	 */
	uint8_t recheck_step;
	/* The result of the check, as an enum rf_record_verdict or RF_SCRUB_* value. */
	uint8_t verdict;
	/*
	 * If a counter in the record has an impossibly high value, this is the counter's name.
	 * Otherwise it is NULL.
	 */
	const char *out_of_range;
};
#define RF_SCRUB_UNREADABLE 64u /* The device failed to read the record. */
#define RF_SCRUB_TORN 65u       /* The payload of a state record does not match its checksum. */

struct rf_scrub {
	struct rf_timer timer;
	uint64_t next; /* The number of the next record to scrub. */
	/*
	 * True once the scrub has read every record after startup. Later passes run more
	 * slowly.
	 */
	bool first_pass_done;
	/* The ID that distinguishes the current read from earlier reads. */
	uint32_t read_id;
	/* A counter that selects which corrupt record is read again next. */
	uint32_t recheck;
	uint8_t busy_disks; /* The mask of disks on which a scrub read is still in flight. */
	/* The first record and the number of records in the current read. */
	uint64_t from, count;
	uint32_t bytes; /* The length of the current scrub read in bytes. */
	uint32_t findings;
	struct rf_scrub_finding finding[RF_SCRUB_FINDINGS_MAX];
	/*
	 * The last valid superblock of each disk. Its sequence number is 0 until one is read.
	 */
	struct rf_super super[RF_DISKS_MAX];
	/* A valid copy of each volume descriptor, or zeros until one is read. */
	uint8_t *descriptors;
};

/* Allocates the scrub's buffers for an area. Returns 0 or -ENOMEM. */
int rf_scrub_open(struct area_state *area_state);
/*
 * Starts a new scrub of all records, with one read per heartbeat interval. The daemon calls
 * this at startup and after it reopens a disk.
 */
void rf_scrub_restart(struct area_state *area_state);
/* Forgets the corrupt records of a disk that the daemon has stopped using. */
void rf_scrub_forget_disk(struct area_state *area_state, uint32_t disk);
/* Returns the number of confirmed corrupt records on a disk. */
uint32_t rf_scrub_damaged_count(const struct area_state *area_state, uint32_t disk);
/* Writes a message that describes a corrupt record and its remedy. */
void rf_scrub_describe(const struct rf_scrub_finding *finding, char *text, size_t bytes);
/* Returns true if enough consecutive reads have found the record corrupt. */
bool rf_scrub_is_confirmed(const struct rf_scrub_finding *finding);
/* Returns true if the disk no longer holds the area (rule OVERWRITTEN). */
bool rf_is_disk_overwritten(const struct area_state *area_state, uint32_t disk);
/* Returns the configured path of a disk, or "" if the disk has not been found. */
const char *rf_scrub_device_path(const struct area_state *area_state, uint32_t disk);

struct rf_value_writer;
/* Adds each unusable disk and each corrupt record of an area to the status (damage_report.c).
 */
void rf_scrub_send_damage(struct rf_value_writer *writer, const struct area_state *area_state);

#endif
