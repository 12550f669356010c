/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Interfaces between the files of `ringfence repair`:
 *
 *   plan.c             builds the list of repairs for a whole area
 *   repair.c           decides how one record can be repaired
 *   rebuild_epoch.c    derives a lost epoch record from the ballots
 *   rebuild_history.c  derives a lost history entry from other records
 *   out_of_range.c     resets counters that are near their maximum
 *   new_epoch.c        starts a higher epoch if the claim region cannot be rebuilt
 *   identity.c         implements --accept-identity
 *   replace.c          implements --replace, with the rules of resync.c
 */
#ifndef RF_TOOLS_CLI_REPAIR_REPAIR_H
#define RF_TOOLS_CLI_REPAIR_REPAIR_H

#include "tools/cli/disk/disk.h"
#include "new_epoch.h"

enum repair_verdict {
	REPAIR_NOTHING = 0, /* the record is good */
	REPAIR_WRITE,       /* bytes are known for certain */
	REPAIR_LEAVE,       /* its own writer writes it anew; nothing waits for it */
	REPAIR_REFUSE,      /* nobody can know what was there */
};

struct repair {
	enum repair_verdict verdict;
	unsigned disk;
	struct record record;
	bool is_safe_online;         /* nobody but format ever writes it */
	bool writes_whole_stride;    /* its stride is written: part of it cannot be read */
	bool needs_new_epoch;        /* refused, but a later epoch would make up for it */
	const char *fallback_reason; /* if it may not be written: who writes it anew, or NULL */
	char reason[280];
	uint8_t raw[RF_RECORD_BYTES];
};

/* Looks at one record of all disks; out has an entry for each. l: of its volume. */
void repair_plan_record(const struct disk_set *set, struct merge_reader *g,
			const struct record *r, struct epoch_scan *l,
			struct repair out[RF_DISKS_MAX]);

/* The descriptor of a volume that is nowhere else, once somebody says its name. */
void repair_rebuild_volume(const struct disk_set *set, const char *name, struct repair *p);

/* A good record whose numbers come to their end (record_find_out_of_range): what can stand
 * there instead, or that only a later epoch of its volume helps. */
void repair_out_of_range(const struct disk_set *set, const void *raw, struct repair *p);
/* Then a state or an entry of the history has to be of the epochs before `epoch`, `rank`
 * places down; raw is what lies there. */
void repair_renumber_epoch(const struct disk_set *set, struct repair *p, uint64_t epoch,
			   uint64_t rank);

/*
 * The epoch sector of a volume from its ballots. True: *e is what its
 * owner would write; why says from what. False: nothing is proven, and why says that.
 * sector is what lies there, NULL when no disk has it readable.
 */
bool repair_rebuild_epoch(const struct disk_set *set, struct merge_reader *g, uint32_t volume,
			  const struct rf_epoch *sector, struct rf_epoch *e, char why[280]);

/* The same for an entry of the history; *p is filled in when it is certain. */
bool repair_rebuild_history(const struct disk_set *set, struct merge_reader *g,
			    const struct record *r, struct repair *p);

/* All that is to be done. */
struct repair_plan {
	struct repair *list;
	unsigned count, capacity;
	unsigned total[4]; /* by verdict */
};

struct repair_options {
	bool all_stopped;     /* no node runs, says the operator: later epochs may be opened */
	uint64_t above_epoch; /* and are above this one, 0 = none */
	const char *name[RF_VOLUMES_MAX]; /* of volumes whose descriptor is nowhere else */
};

void repair_plan_build(struct repair_plan *out, const struct disk_set *set,
		       struct merge_reader *g, const struct repair_options *options);
void repair_plan_free(struct repair_plan *r);

/* Record the current device IDs in the area and print what changed. Returns an exit code. */
int repair_accept_identity(struct disk_set *set, bool dry_run);

/* Turn the blank device at `path` into the missing quorum disk. `set` holds the remaining
 * disks, which must be a majority. Prints any error and returns an exit code. */
int repair_replace_disk(const struct disk_set *set, const char *path, bool dry_run);

#endif
