/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Interfaces between the files of `ringfence change`. The command writes a new quorum area
 * beside the old one and records the decision to use it. The daemons complete the change, even
 * if the command exits (daemon/migrate).
 *
 * - options.c applies the options to the superblock and volumes of the new area.
 * - placement.c checks the disks of the new area and chooses its offset on each disk.
 * - report.c prints the plan and the progress.
 * - new_area.c writes the new area, and blocks elections in the old area.
 * - node_acks.c reads from the quorum disks whether the nodes accept the change.
 * - change_record.c writes the on-disk progress record, which also locks out other commands.
 * - retired_nodes.c frees the slots of nodes that have left permanently.
 * - steps.c runs these steps in order.
 *
 * Functions that return int print any error and return an exit code.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_CHANGE_CHANGE_H
#define RF_TOOLS_CLI_COMMANDS_CHANGE_CHANGE_H

#include "daemon/lib/area/migrate_copy.h"
#include "daemon/lib/area/redirect.h"
#include "daemon/lib/config/config.h"
#include "daemon/lib/format/timing.h"
#include "tools/cli/lib/format/format.h"
#include "tools/common/tool.h"
#include "daemon/lib/area/state_payload.h"

/* The request of `ringfence retire`. */
struct retirement {
	const char *name; /* The node ID or host name as the user gave it. */
	uint32_t node;    /* The node ID, or 0 until the first plan has resolved `name`. */
	const struct rf_config *config; /* The configuration of this host, or NULL. */
	bool is_replaced; /* True if a new host gets the ID, which then has a vote. */
	/* The last plan has found a pool, or a slot without a host. */
	bool is_in_pool, is_unused;
	bool assumes_off; /* True for a plan that precedes the confirmation of the power-off. */
};

struct change_request {
	const char *cluster, *profile, *quorum, *epsilon, *voters, *disks;
	struct opt_list add, remove, rename, grow;
	struct rf_timing timing;
	bool timing_given[RF_DRIFT];
	uint32_t nodes, history, state_bytes;
	bool has_nodes, has_history, has_state;
	bool offline, force, overwrites, dry_run, yes, hides_plan;
	bool finish, abandon;
	bool keeps_settings;       /* The request only shows, finishes or abandons a change. */
	bool finishes_interrupted; /* Even a dry run first completes an interrupted change. */
	struct retirement *retire; /* The node to retire, or NULL. */
};

struct change {
	const struct change_request *request;
	/*
	 * Holds the disks of the old and the new quorum area, and the change record (the
	 * on-disk record of the change's progress) that this command last wrote.
	 */
	struct rf_redirect redirect;
	struct format_plan plan; /* The superblock, disks and offsets of the new area. */
	uint8_t place[RF_DISKS_MAX];
	char path[RF_DISKS_MAX][RF_NOTICE_PATH_BYTES];
	struct rf_volume_desc old_volumes[RF_VOLUMES_MAX], new_volumes[RF_VOLUMES_MAX];
	/*
	 * `ringfence change` tracks its progress in a record on the quorum disks, and numbers
	 * each update. This process numbers its updates from first_seq, so records with a lower
	 * number predate it.
	 */
	uint64_t first_seq;
	/* The CLOCK_BOOTTIME time at which this command last wrote the change record. */
	uint64_t written_ns;
	/* Another `ringfence change` command has taken over the change record. */
	bool superseded;
	/* The new area may overlap a former area to which a write can still be in flight. */
	bool reuses_busy_space;
	/* True for each node ID that an administrator has confirmed to be powered off. */
	bool is_off[RF_NODES_MAX + 1];
	/* The last sequence number of each slot that the change frees, or 0 for other slots. */
	uint64_t retired_seq[RF_NODES_MAX + 1];
};

static inline const struct rf_super *change_old_super(const struct change *c)
{
	return &c->redirect.old_area.store.super;
}

static inline uint64_t change_area_bytes(const struct rf_super *s)
{
	return s->area_strides * s->id.stride_bytes;
}

/* Runs a request on the quorum disks in `argv`, or else on the configured disks. */
int change_run(const struct change_request *wanted, int argc, char **argv);

/* Selects the requested node, and each node that is confirmed to be off and has no vote. */
int retired_nodes_plan(struct change *c);
/* Frees the retired slots in `copy`, if any. Fails if a retired node has written its slot. */
int retired_nodes_free_slots(struct change *c, struct rf_area_copy *copy);

/* Builds the superblock and the volume list of the new area from the options. */
int change_apply_request(struct change *c);
/* Opens and checks the disks of the new area, and chooses the area's offset on each disk. */
int placement_plan(struct change *c);
/*
 * Makes `path` absolute. Symbolic links are not resolved, because the link names are the names
 * that are valid on other hosts.
 */
int placement_absolute_path(char to[RF_NOTICE_PATH_BYTES], const char *path);

/* Returns the number of settings that differ between the old and the new area. */
unsigned change_count_differences(const struct change *c);
void change_print_plan(const struct change *c);
void change_print_state(struct rf_redirect *r);

/*
 * Acquires the on-disk change record, which acts as a lock so that only one `ringfence change`
 * runs at a time. Writes `stage` to the record as the progress of the change.
 */
int change_record_acquire(struct change *c, uint32_t stage);
int change_record_write(struct change *c, uint32_t stage);
/*
 * Checks that this command still owns the change record, and rewrites the record periodically
 * to show that the command is running. Call this before each disk write and while waiting.
 */
int change_record_renew(struct change *c);
/*
 * Checks that no other `ringfence change` command is running, by watching the progress record
 * on the quorum disks for `ms` milliseconds. Fails if another command updates the record.
 */
int change_record_await_idle(struct change *c, uint32_t ms);
uint64_t change_record_offset(const struct rf_area *disk_set, uint32_t disk);

int new_area_write(struct change *c);
/*
 * Sets or clears the superblock flag that marks the old quorum area as moved
 * (RF_INCOMPAT_MOVED). A program that finds this flag reads the change record first.
 */
int old_area_set_moved(struct change *c, bool moved);
/*
 * Erases both superblocks of a quorum area, so that the area is no longer detected on its
 * disks. `keep_header` preserves the first block of each device, which contains the change
 * record that points to the new area.
 */
void erase_area_superblocks(struct rf_area *disk_set, bool keep_header);
/*
 * Completes a change of the quorum area while all daemons are stopped. Freezes the old area, so
 * that no leader can be elected in it, and marks the new area as ready for use.
 */
int new_area_activate_offline(struct change *c);
/*
 * Makes the old quorum area usable for leader elections again after an abandoned change.
 * Overwrites the Paxos ballot records that the change had marked as frozen.
 */
int old_area_unfreeze(struct change *c);

/*
 * Reads the nodes' slots to check that a live change can end: a daemon is running, no node may
 * delay a write indefinitely, and the lease is long enough.
 */
int node_acks_check_support(struct change *c);
int node_acks_check_lagging(struct change *c);
int node_acks_await(struct change *c);
int node_acks_await_all_stopped(struct change *c, struct rf_area *disk_set);
int node_acks_await_complete(struct change *c);
/*
 * Returns true if a write to the area that preceded `disk_set` may still be in flight (rule
 * OLD_SPACE).
 */
bool node_acks_is_former_area_busy(const struct change *c, struct rf_area *disk_set);
/* Waits until no such write can be in flight. */
int node_acks_await_former_area(struct change *c, struct rf_area *disk_set);

int change_execute(struct change *c);
/*
 * Cleans up after an interrupted `ringfence change`. Cancels the change if it had not reached
 * its commit point (RF_STAGE_DECIDED), and otherwise completes the change.
 */
int change_finish_interrupted(struct change *c);
int change_abandon(struct change *c);

#endif
