/* SPDX-License-Identifier: GPL-2.0-or-later */
/* `ringfence verify`: findings, and the checks that make them. */
#ifndef RF_TOOLS_CLI_REPAIR_VERIFY_H
#define RF_TOOLS_CLI_REPAIR_VERIFY_H

#include "tools/cli/disk/disk.h"

enum severity {
	SEV_NOTE = 0, /* nothing is wrong, but worth knowing: does not count */
	SEV_FOREIGN,  /* another area, another device than it was made for */
	SEV_DAMAGE,
	SEV_IO, /* the device itself could not be read there */
};

struct finding {
	enum severity severity;
	int disk;              /* index in the set, -1 = of none in it */
	const char *path;      /* of the device; NULL = about the area as a whole */
	uint64_t offset_bytes; /* on the disk; UINT64_MAX = none */
	char record[RECORD_NAME_BYTES];
	char problem[240];
	const char *advice;
};

#define FINDINGS_MAX 4096u /* more are counted, not kept */

struct findings {
	unsigned count;
	uint64_t total[4]; /* by severity */
	struct finding *list;
};

void findings_init(struct findings *f);
void findings_append(struct findings *to, const struct findings *from);
/* Keeps of `now` what `before` found too. */
void findings_keep_common(struct findings *now, const struct findings *before);

/* Used by the checks. r may be NULL, disk -1. todo: what to do, a constant. */
void finding_add(struct findings *out, const struct disk_set *set, enum severity severity,
		 int disk, const struct record *r, const char *advice, const char *fmt, ...)
	__attribute__((format(printf, 7, 8)));

void verify_disks(const struct disk_set *set, struct findings *out);
void verify_records(const struct disk_set *set, struct findings *out);
void verify_volumes(const struct disk_set *set, struct findings *out);

#endif
