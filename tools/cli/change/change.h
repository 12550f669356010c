/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Interfaces between the files of `ringfence change`. The command writes a new quorum area
 * beside the old one and records the decision to use it. The daemons complete the change, even
 * if the command exits (daemon/migrate).
 *
 *   options.c        applies the options to the superblock and volumes of the new area
 *   placement.c      checks the disks of the new area and chooses its offset on each
 *   report.c         prints the plan and the progress
 *   new_area.c       writes the new area, and marks and freezes the old one
 *   node_acks.c      reads the acknowledgements of the nodes from their slots
 *   change_record.c  writes the change record, which also excludes a concurrent command
 *   steps.c          runs these steps in order
 *
 * Functions that return int print any error and return an exit code.
 */
#ifndef RF_TOOLS_CHANGE_CHANGE_H
#define RF_TOOLS_CHANGE_CHANGE_H

#include "daemon/lib/area/migrate_read.h"
#include "daemon/lib/area/redirect.h"
#include "daemon/lib/format/timing.h"
#include "tools/cli/format/format.h"
#include "tools/common/tool.h"
#include "daemon/lib/area/state_payload.h"

struct wish {
	const char *cluster, *profile, *quorum, *epsilon, *voters, *disks;
	struct opt_list add, remove, rename, grow;
	struct rf_timing timing;
	bool given[RF_DRIFT];
	uint32_t nodes, history, state_bytes;
	bool has_nodes, has_history, has_state;
	bool offline, force;
};

struct change {
	const struct wish *wish;
	struct rf_route
		route; /* notice: as last written. from: the area of now. to: its successor */
	struct plan plan; /* of that: superblock, disks, offsets */
	uint8_t place[RF_DISKS_MAX];
	char path[RF_DISKS_MAX][RF_NOTICE_PATH_BYTES];
	struct rf_volume_desc was[RF_VOLUMES_MAX], is[RF_VOLUMES_MAX];
	uint64_t first_seq, written_ns; /* of this command's notices */
	bool displaced;                 /* by another command */
};

static inline const struct rf_super *change_old(const struct change *c)
{
	return &c->route.from.store.super;
}

static inline uint64_t change_bytes(const struct rf_super *s)
{
	return s->area_strides * s->id.stride_bytes;
}

int wish_take(struct change *c);
int place_find(struct change *c);
int place_absolute(char to[RF_NOTICE_PATH_BYTES], const char *path);

/* How many things differ. */
unsigned show_differences(const struct change *c);
void show_plan(const struct change *c, bool dry_run);
void show_state(struct rf_route *r);

/* From here on the notice is this command's, at this stage. */
int notice_take(struct change *c, uint32_t stage);
int notice_write(struct change *c, uint32_t stage);
/* Before each write and while waiting: is it still? Shows that this command lives. */
int notice_keep(struct change *c);
/* Refuses when the notice moves within that time. */
int notice_await(struct change *c, uint32_t ms);
uint64_t notice_anchor(const struct rf_area *site, uint32_t disk);

int successor_write(struct change *c);
/* Sets or clears RF_INCOMPAT_MOVED. */
int successor_mark(struct change *c, bool moved);
/* No search is to find it. keep_anchor: that one leads on. */
void successor_erase(struct rf_area *site, bool keep_anchor);
/* With no daemon running: seals, and founds the successor; or takes all seals back. */
int successor_found(struct change *c);
int successor_unseal(struct change *c);

int consent_possible(struct change *c); /* by the slots as they are */
int consent_no_straggler(struct change *c);
int consent_await(struct change *c);
int consent_nobody_runs(struct change *c, struct rf_area *site);
int consent_await_settled(struct change *c);

int steps_change(struct change *c);
/* Of a change that its command has left: gives it up, or sees it to its end. */
int steps_finish(struct change *c);
int steps_abandon(struct change *c);

#endif
