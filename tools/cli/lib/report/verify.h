/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the checks of `ringfence verify` and the list of findings that they produce. */
#ifndef RF_TOOLS_CLI_LIB_REPORT_VERIFY_H
#define RF_TOOLS_CLI_LIB_REPORT_VERIFY_H

#include "tools/cli/lib/disk/disk.h"

enum severity {
	SEV_NOTE = 0, /* The finding is informational and does not affect the exit code. */
	/*
	 * The device is the wrong one. It holds a different quorum area, or its identity
	 * differs from the one recorded in the superblock.
	 */
	SEV_FOREIGN,
	SEV_DAMAGE,
	SEV_IO, /* The device returned an I/O error for the record. */
};

struct finding {
	enum severity severity;
	/*
	 * The index in disk_set.disk of the disk that has the problem, or -1 if the finding
	 * concerns none of those disks.
	 */
	int disk;
	/* The path of the affected device, or NULL if the finding concerns the whole area. */
	const char *path;
	/*
	 * The byte offset of the record on the device, or UINT64_MAX if no record is affected.
	 */
	uint64_t offset_bytes;
	char record[RECORD_NAME_BYTES];
	char problem[400];
	const char *advice;
};

/* The maximum number of findings that are stored. Further findings are only counted. */
#define FINDINGS_MAX 4096u

struct findings {
	unsigned count;
	uint64_t total[4]; /* The number of findings for each value of enum severity. */
	struct finding *list;
};

void findings_init(struct findings *f);
void findings_append(struct findings *to, const struct findings *from);
/* Removes from `now` every finding that is not also in `before`. */
void findings_keep_common(struct findings *now, const struct findings *before);

/*
 * Adds a finding whose problem is described by `fmt`. `r` may be NULL and `disk` may be -1.
 * `advice` is the recommended action and must be a string constant.
 */
void finding_add(struct findings *out, const struct disk_set *set, enum severity severity,
		 int disk, const struct record *r, const char *advice, const char *fmt, ...)
	__attribute__((format(printf, 7, 8)));

void verify_disks(const struct disk_set *set, struct findings *out);
void verify_records(const struct disk_set *set, struct findings *out);
void verify_volumes(const struct disk_set *set, struct findings *out);

#endif
