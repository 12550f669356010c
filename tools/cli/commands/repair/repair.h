/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the interfaces between the files of `ringfence repair`:
 *
 *   plan.c             builds the list of repairs for a whole area
 *   repair.c           decides how one record can be repaired
 *   rebuild_epoch.c    derives a lost epoch sector from the Paxos ballot records
 *   rebuild_history.c  derives a lost history entry from other records
 *   out_of_range.c     resets counters that are near their maximum
 *   new_epoch.c        skips to a higher epoch if the current one cannot be recovered
 *   lock_records.c     repairs the lock records of a pool
 *   identity.c         records new device identities (--accept-identity)
 *   replace.c          initializes a replacement quorum disk (--replace)
 *   resync.c           selects the records to copy to a replacement disk
 */
#ifndef RF_TOOLS_CLI_COMMANDS_REPAIR_REPAIR_H
#define RF_TOOLS_CLI_COMMANDS_REPAIR_REPAIR_H

#include "tools/cli/lib/disk/disk.h"
#include "new_epoch.h"

#define REPAIR_REASON_BYTES 400

enum repair_verdict {
	REPAIR_NOTHING = 0, /* The record is valid and needs no repair. */
	/* The correct contents of the record are known and will be written. */
	REPAIR_WRITE,
	/*
	 * The record is not repaired, because a node will rewrite it and the cluster can
	 * operate until then.
	 */
	REPAIR_LEAVE,
	REPAIR_REFUSE, /* The record cannot be repaired safely. */
};

struct repair {
	enum repair_verdict verdict;
	unsigned disk;
	struct record record;
	/* True if the record can be written while nodes are running. */
	bool is_safe_online;
	/*
	 * True if the repair writes all sectors reserved for the record (its stride), not only
	 * the first. The device then remaps any bad sector among them.
	 */
	bool writes_whole_stride;
	/*
	 * True if the record cannot be restored, but can be overwritten if the volume skips to
	 * a higher epoch.
	 */
	bool needs_new_epoch;
	/*
	 * The explanation to print if the repair is skipped because nodes are running
	 * (REPAIR_LEAVE). It is set for records that a node will rewrite by itself. If it is
	 * NULL, running nodes cause the repair to be refused instead.
	 */
	const char *fallback_reason;
	char reason[REPAIR_REASON_BYTES];
	uint8_t raw[RF_RECORD_BYTES];
};

/*
 * Checks one record on all disks and stores the planned repair for each disk in `out`. Also
 * adds the record's epoch to `l`, which tracks the highest epochs seen for the volume.
 */
void repair_plan_record(const struct disk_set *set, struct merge_reader *g,
			const struct record *r, struct epoch_scan *l,
			struct repair out[RF_DISKS_MAX]);

/*
 * Plans to recreate a volume descriptor that is lost on all disks. `name` is the volume name
 * from the --name option. If it is NULL, the repair is refused.
 */
void repair_rebuild_volume(const struct disk_set *set, const char *name, struct repair *p);

/*
 * Plans the repair of a valid record with an out-of-range counter (record_find_out_of_range()).
 * The counter is reset, or the record is marked as needing a new epoch.
 */
void repair_out_of_range(const struct disk_set *set, const void *raw, struct repair *p);
/*
 * Plans the repair of a stored application state or a leader history entry (p->raw) whose epoch
 * is out of range. A history entry is cleared. A state gets a valid epoch below `epoch`, at
 * which the volume restarts. `rank` is the number of states that are newer than this one. A
 * higher rank gives a lower epoch, so the states keep their order.
 */
void repair_renumber_epoch(const struct disk_set *set, struct repair *p, uint64_t epoch,
			   uint64_t rank);

/*
 * Rebuilds the epoch sector of a volume from its Paxos ballot records. `sector` is a surviving
 * valid copy, or NULL. Returns true with the rebuilt sector in *e, or false if the ballots do
 * not determine the epoch's owner. In both cases, `why` receives an explanation for the user.
 */
bool repair_rebuild_epoch(const struct disk_set *set, struct merge_reader *g, uint32_t volume,
			  const struct rf_epoch *sector, struct rf_epoch *e,
			  char why[REPAIR_REASON_BYTES]);

/*
 * Rebuilds a lost history entry from other records. Returns true and fills in *p if the
 * contents can be proven.
 */
bool repair_rebuild_history(const struct disk_set *set, struct merge_reader *g,
			    const struct record *r, struct repair *p);

/* Lists all planned repairs for a quorum area. */
struct repair_plan {
	struct repair *list;
	unsigned count, capacity;
	/* The number of planned repairs for each value of enum repair_verdict. */
	unsigned total[4];
};

struct repair_options {
	/*
	 * True if the administrator confirmed that all nodes are stopped, which allows the
	 * repair to start a new epoch.
	 */
	bool all_stopped;
	/*
	 * The new epoch must be higher than this value from --above. 0 means that the option
	 * was not given.
	 */
	uint64_t above_epoch;
	/*
	 * The names from --name for volumes whose descriptor is lost, indexed by volume number.
	 */
	const char *name[RF_VOLUMES_MAX];
};

void repair_plan_build(struct repair_plan *out, const struct disk_set *set,
		       struct merge_reader *g, const struct repair_options *options);
void repair_plan_free(struct repair_plan *r);

/* Record the current device IDs in the area and print what changed. Returns an exit code. */
int repair_accept_identity(struct disk_set *set, bool dry_run, bool yes);

/* Turn the blank device at `path` into the missing quorum disk. `set` holds the remaining
 * disks, which must be a majority. Prints any error and returns an exit code. */
int repair_replace_disk(const struct disk_set *set, const char *path, bool dry_run, bool yes);

#endif
