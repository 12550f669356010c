/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Prints the reports about a quorum area, for their own commands and for `ringfence image`.
 * Each function reads `count` disks or images of one area, prints any error, and returns an
 * exit code.
 */
#ifndef RF_TOOLS_CLI_LIB_REPORT_REPORT_H
#define RF_TOOLS_CLI_LIB_REPORT_REPORT_H

#include <stdint.h>

struct dump_options {
	unsigned kinds; /* Has the bit 1 << RF_KIND_* of each kind of record to print. */
	bool show_hex, show_unused;
};

struct slots_options {
	const char *node; /* The ID or host name of the only node to print, or NULL. */
	bool show_all;    /* Also print the slots that were never used. */
};

struct history_options {
	const char *volume; /* The name or number of the only volume to print, or NULL. */
	uint32_t last;      /* The number of leaderships of each volume; 0 = all. */
	bool show_phases;
};

int report_dump(const struct dump_options *wanted, int count, char **disks);
int report_slots(const struct slots_options *wanted, int count, char **disks);
int report_history(const struct history_options *wanted, int count, char **disks);
/* `wanted_cluster` is the cluster to which the area must belong, or NULL. */
int report_verify(const char *wanted_cluster, int count, char **disks);

#endif
