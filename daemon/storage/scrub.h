/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A slow look at everything that lies on the quorum disks: a few reads a minute, so that a
 * record that was lost is known before it is needed. What it finds is said once, and shown
 * until it is good again.
 *
 * Each node looks for itself and writes for nobody: who writes a record does so again
 * himself. But superblocks and descriptors of volumes have no writer while nodes run. Their
 * content is constant, so that any node may write them from what it has read before, and two
 * that do it at once write the same.
 */
#ifndef RF_DAEMON_STORAGE_SCRUB_H
#define RF_DAEMON_STORAGE_SCRUB_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/control/server.h"
#include "daemon/control/server.h"
#include "daemon/io/loop.h"
#include "daemon/lib/area/records.h"

struct area_state;

#define RF_SCRUB_FINDINGS_MAX 64u /* more are not looked for before these are good */

struct rf_scrub_finding {
	uint64_t record_index; /* of the record in its area */
	struct record record;
	uint8_t disk, bad_reads;  /* looks: how often it was bad, in a row */
	uint8_t recheck_step;     /* of looking again, see scrub.c */
	uint8_t verdict;          /* enum rf_record_verdict, or RF_SCRUB_* */
	const char *out_of_range; /* the number that is at its end, or NULL */
};
#define RF_SCRUB_UNREADABLE 64u /* the device itself cannot read it */
#define RF_SCRUB_TORN 65u       /* what stands behind a state is not what it says */

struct rf_scrub {
	struct rf_timer timer;
	uint64_t next;        /* record with which the sweep goes on */
	bool first_pass_done; /* a whole sweep was made: from now on slowly */
	uint32_t read_id;     /* tells the present read from those before */
	uint32_t recheck;     /* the finding that is looked at again next */
	uint8_t busy_disks;   /* disks where the kernel still has a read */
	uint64_t from, count; /* records being read, */
	uint32_t bytes;       /* so many in all */
	uint32_t findings;
	struct rf_scrub_finding finding[RF_SCRUB_FINDINGS_MAX];
	struct rf_super super[RF_DISKS_MAX]; /* as last read; seq 0: not yet */
	uint8_t *descriptors;                /* a good copy of each descriptor, or zeros */
};

/* Allocates. 0 or -ENOMEM. */
int rf_scrub_open(struct area_state *area_state);
/* Begin, or begin anew since a disk came back: one read a heartbeat until all was seen. */
void rf_scrub_restart(struct area_state *area_state);
/* That disk is used no more. */
void rf_scrub_forget_disk(struct area_state *area_state, uint32_t disk);
/* How many records of a disk are damaged, as far as is known. */
uint32_t rf_scrub_damaged_count(const struct area_state *area_state, uint32_t disk);
/* For people: a finding, whether it is sure, and the device of a disk. */
void rf_scrub_describe(const struct rf_scrub_finding *finding, char *text, size_t bytes);
bool rf_scrub_is_confirmed(const struct rf_scrub_finding *finding);
const char *rf_scrub_device_path(const struct area_state *area_state, uint32_t disk);

/* Sends one row for each unusable disk and each corrupt record (damage_report.c). */
void rf_scrub_send_damage_rows(void *daemon, rf_control_row_fn row, void *client);

#endif
