/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What the history ring of a volume tells, in order; for `history` and `timeline`. */
#ifndef RF_TOOLS_CLI_HISTORY_HISTORY_H
#define RF_TOOLS_CLI_HISTORY_HISTORY_H

#include "tools/cli/disk/disk.h"

struct history {
	uint32_t volume;
	char name[RF_NAME_BYTES]; /* "volume N" when its record is unreadable */
	unsigned count;           /* entries, oldest epoch first */
	struct rf_history *entry;
	unsigned unreadable;     /* records of the ring that no disk has readable */
	uint64_t missing_epochs; /* epochs between two entries that are in neither */
	bool is_epoch_readable;
	struct rf_epoch epoch;
};

struct history_set {
	unsigned count;
	struct history *list;
	/* The newest wall clock anywhere on the disks: until when the past is known. */
	uint64_t newest_ns;
	uint32_t nodes;
	char host[RF_NODES_MAX + 1][RF_HOST_BYTES]; /* by node id, as its slot says */
};

/* For a command: opens the disks, reads the newest `last` (0: all) of each volume, or of the
 * one named (by name or number), and tells. Exit code; says why. */
int history_run(int argc, char **argv, const char *volume, uint32_t last,
		int (*output)(const struct disk_set *set, const struct history_set *all));

/* Phases of one change of leader, in order. */
enum history_phase {
	PHASE_SUSPECT = 0, /* the old one's silence before somebody campaigned */
	PHASE_PREVOTE,
	PHASE_CLAIM,
	PHASE_EXCLUDE,
	PHASE_OPEN,
	PHASE_RECONCILE, /* load the state, and the hook */
	PHASE_COUNT,
};
const char *history_phase_name(enum history_phase p);
uint32_t history_phase_us(const struct rf_history *h, enum history_phase p);
/* From the suspicion to active. */
uint64_t history_change_us(const struct rf_history *h);
/* A wall clock of a record as it is, or 0 when it cannot be: a host without a battery begins in
 * 1970, or when its system was built, and leads before somebody sets its clock. */
uint64_t history_valid_time_ns(uint64_t unix_ns);
/* When it ended: by its own word unless that came late, else when its successor's campaign
 * began, else 0. */
uint64_t history_end_ns(const struct history *p, unsigned n);
const char *history_end_reason(const struct history *p, unsigned n);
/* The newest entry that its owner has not ended, while the epoch sector says it holds. */
bool history_is_leading(const struct history *p, unsigned n);
#endif
