/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the steps with which `ringfence change` replaces the quorum area. Until the progress
 * record on the disks reaches RF_STAGE_DECIDED, the replacement has no effect and can be
 * cancelled. From that stage on, the daemons complete it even if the command exits.
 */
#include "change.h"

#include <stdio.h>
#include <string.h>

/*
 * A running `ringfence change` rewrites its change record several times within this period. If
 * the record stays unchanged for this long, the command is considered interrupted.
 */
#define COMMAND_TIMEOUT_MS 1500u

static int roll_back_change(struct change *c)
{
	struct rf_redirect *r = &c->redirect;
	int rc = old_area_set_moved(c, false);

	r->record.to = r->record.from;
	rc = rc ? rc : change_record_write(c, RF_STAGE_DONE);
	if (!rc)
		erase_area_superblocks(&r->new_area, false);
	return rc;
}

/* Returns true unless every disk of the old area is known to hold the new area too. */
static bool releases_old_disk(const struct rf_redirect *r)
{
	const struct rf_area *old = &r->old_area;
	uint32_t kept = 0;
	struct rf_super s;
	uint64_t base;

	rf_for_each_disk (&old->store, old->present, d)
		kept += rf_locate_confirm_area(old->fd[d], &r->new_area.location, &s, &base);
	return !kept || kept < old->store.super.disk_count;
}

/*
 * Marks the change as done and erases the superblocks of the old quorum area. A disk that the
 * change releases may get any other use, so the command first waits for the writes to it. On
 * the other disks, `settle_ms` in the record makes the next change wait (rule OLD_SPACE).
 */
static int clean_up_old_area(struct change *c)
{
	struct rf_redirect *r = &c->redirect;
	int rc = 0;

	if (releases_old_disk(r))
		rc = node_acks_await_former_area(c, &r->new_area);
	else if (!node_acks_is_former_area_busy(c, &r->new_area))
		r->record.settle_ms = 0;
	rc = rc ? rc : change_record_write(c, RF_STAGE_DONE);
	if (!rc)
		erase_area_superblocks(&c->redirect.old_area, true);
	return rc;
}

static int begin_area_change(struct change *c)
{
	struct rf_redirect *r = &c->redirect;
	struct rf_change_location *to = &r->record.to;

	r->progress = RF_PROGRESS_COPIED;
	r->record.from = r->old_area.location;
	memcpy(to->area, c->plan.super.id.area, RF_UUID_BYTES);
	memcpy(to->offset_bytes, c->plan.offset_bytes, sizeof(to->offset_bytes));
	memcpy(to->path, c->path, sizeof(to->path));
	to->copy_bytes = rf_geo_backup_super(&c->plan.super);
	return change_record_acquire(c, RF_STAGE_BEGUN);
}

/*
 * Writes the new quorum area and waits for the nodes to accept it. Then marks the old area as
 * moved (RF_INCOMPAT_MOVED). Finally reads the nodes' heartbeat records again, because a node
 * that prevents the change may have joined in the meantime.
 */
static int prepare_change(struct change *c)
{
	int rc = c->reuses_busy_space ? node_acks_await_former_area(c, &c->redirect.old_area)
				      : 0;

	rc = rc ? rc : new_area_write(c);
	if (c->request->offline) {
		rc = rc ? rc : old_area_set_moved(c, true);
		return rc ? rc : node_acks_await_all_stopped(c, &c->redirect.old_area);
	}
	rc = rc ? rc : change_record_write(c, RF_STAGE_PROPOSED);
	if (!rc)
		note("Waiting for the nodes to accept the change.");
	rc = rc ? rc : node_acks_await(c);
	rc = rc ? rc : old_area_set_moved(c, true);
	return rc ? rc : node_acks_check_support(c);
}

int change_execute(struct change *c)
{
	struct rf_old_leases old;
	int rc = begin_area_change(c);

	rc = rc ? rc : prepare_change(c);
	rc = rc ? rc : retired_nodes_free_slots(c, NULL);
	if (rc) {
		if (!c->superseded && !roll_back_change(c))
			note("The change was cancelled. The quorum area is unchanged.");
		return rc;
	}
	rf_migrate_read_leases(&c->redirect.old_area.store, RF_ALL_DISKS, &old);
	c->redirect.record.settle_ms = old.quiesce_ms;
	rc = change_record_write(c, RF_STAGE_DECIDED);
	if (!rc)
		note("The change is decided, which means that it is recorded on the quorum "
		     "disks. The daemons will complete it even if `ringfence change` is "
		     "interrupted.");
	rc = rc                    ? rc
	     : c->request->offline ? new_area_activate_offline(c)
				   : node_acks_await_complete(c);
	rc = rc ? rc : clean_up_old_area(c);
	if (!rc && !tool.json)
		printf("Changed the quorum area of cluster '%s'.\n",
		       c->plan.super.cluster_name);
	return rc;
}

/*
 * Returns true if the change has passed its commit point (RF_STAGE_DECIDED) and must be
 * completed. The change record alone is not sufficient, because its newest copy may be on an
 * unreadable disk. A frozen old area also proves the commit, because nodes freeze the area only
 * after that point.
 */
static bool is_decided(struct rf_redirect *r)
{
	return r->record.stage == RF_STAGE_DECIDED || r->progress != RF_PROGRESS_COPIED ||
	       rf_migrate_frozen_disks(&r->old_area.store, r->record.to.area);
}

static int finish_offline(struct change *c)
{
	struct rf_redirect *r = &c->redirect;
	int rc = r->old_area.present ? node_acks_await_all_stopped(c, &r->old_area)
				     : change_record_await_idle(c, r->record.settle_ms);

	if (!rc && r->new_area.present)
		rc = node_acks_await_all_stopped(c, &r->new_area);
	return rc ? rc : new_area_activate_offline(c);
}

int change_finish_interrupted(struct change *c)
{
	struct rf_redirect *r = &c->redirect;
	uint32_t ms = COMMAND_TIMEOUT_MS;
	int rc;

	/*
	 * The superblock shows that the area was changed before, but the change record in the
	 * first block of the device is lost. Recreate the record and mark that change as done.
	 */
	if (!r->record.seq && r->new_area.store.super.changes) {
		r->record.from = r->record.to = r->new_area.location;
		return change_record_acquire(c, RF_STAGE_DONE);
	}
	if (r->record.stage == RF_STAGE_DONE)
		return 0;
	/*
	 * Wait longer, because the last disk write of the interrupted `ringfence change`
	 * process may still be in flight.
	 */
	if (!is_decided(r))
		ms += change_old_super(c)->timing.inflight_ms;
	note("Found an unfinished change from host %s. Waiting %u ms to check whether its "
	     "command is still running.",
	     r->record.host, ms);
	rc = change_record_await_idle(c, ms);
	rc = rc ? rc
		: change_record_acquire(c, is_decided(r) ? RF_STAGE_DECIDED : RF_STAGE_BEGUN);
	if (rc)
		return rc;
	if (r->record.stage != RF_STAGE_DECIDED) {
		note("The unfinished change was interrupted before it had any effect. "
		     "Cancelling it.");
		return roll_back_change(c);
	}
	if (r->progress != RF_PROGRESS_COMPLETE)
		rc = c->request->offline ? finish_offline(c) : node_acks_await_complete(c);
	return rc ? rc : clean_up_old_area(c);
}

int change_abandon(struct change *c)
{
	struct rf_redirect *r = &c->redirect;
	int rc;

	if (r->progress != RF_PROGRESS_COPIED)
		return fail(RF_EXIT_UNSAFE,
			    "Nothing to abandon: --abandon applies only to a change that has "
			    "stopped just before the switch to the new quorum area. To undo a "
			    "change that has taken effect, run `ringfence change` with the "
			    "previous settings.");
	rc = change_record_await_idle(c, COMMAND_TIMEOUT_MS);
	rc = rc ? rc : change_record_acquire(c, r->record.stage);
	rc = rc ? rc : node_acks_await_all_stopped(c, &r->old_area);
	rc = rc ? rc : old_area_unfreeze(c);
	return rc ? rc : roll_back_change(c);
}
