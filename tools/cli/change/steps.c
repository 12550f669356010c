/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The order of a change. Up to the notice that says DECIDED nothing has happened; from there on
 * the daemons need this command no more.
 */
#include "change.h"

#include <stdio.h>
#include <string.h>

#define COMMAND_TIMEOUT_MS \
	1500u /* a command that lives writes its notice several times in that */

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

/* Settled: no late write is left, so the next change may use the old place. */
static int clean_up_old_area(struct change *c)
{
	int rc = change_record_write(c, RF_STAGE_DONE);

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

/* The mark keeps older releases from starting; then it is seen that none has just before. */
static int prepare_change(struct change *c)
{
	int rc = new_area_write(c);

	if (c->request->offline) {
		rc = rc ? rc : old_area_set_moved(c, true);
		return rc ? rc : node_acks_await_all_stopped(c, &c->redirect.old_area);
	}
	rc = rc ? rc : change_record_write(c, RF_STAGE_PROPOSED);
	if (!rc)
		note("asking the nodes");
	rc = rc ? rc : node_acks_await(c);
	rc = rc ? rc : old_area_set_moved(c, true);
	return rc ? rc : node_acks_check_support(c);
}

int change_execute(struct change *c)
{
	struct rf_old_leases old;
	int rc = begin_area_change(c);

	rc = rc ? rc : prepare_change(c);
	if (rc) {
		if (!c->superseded && !roll_back_change(c))
			note("nothing was changed");
		return rc;
	}
	rf_migrate_read_leases(&c->redirect.old_area.store, RF_ALL_DISKS, &old);
	c->redirect.record.settle_ms = old.quiesce_ms;
	rc = change_record_write(c, RF_STAGE_DECIDED);
	if (!rc)
		note("decided: the change goes on without this command, too");
	rc = rc                    ? rc
	     : c->request->offline ? new_area_activate_offline(c)
				   : node_acks_await_complete(c);
	rc = rc ? rc : clean_up_old_area(c);
	if (!rc && !tool.json)
		printf("cluster '%s': changed\n", c->plan.super.cluster_name);
	return rc;
}

/* A decision may have reached only a disk that is away now, and a node through that. */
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

	if (!r->record.seq && r->new_area.store.super.changes) { /* its anchor was lost */
		r->record.from = r->record.to = r->new_area.location;
		return change_record_acquire(c, RF_STAGE_DONE);
	}
	if (r->record.stage == RF_STAGE_DONE)
		return 0;
	if (!is_decided(r)) /* its last write may still land */
		ms += change_old_super(c)->timing.inflight_ms;
	note("a command on %s has not ended its change: watching it for %u ms", r->record.host,
	     ms);
	rc = change_record_await_idle(c, ms);
	rc = rc ? rc
		: change_record_acquire(c, is_decided(r) ? RF_STAGE_DECIDED : RF_STAGE_BEGUN);
	if (rc)
		return rc;
	if (r->record.stage != RF_STAGE_DECIDED) {
		note("it was not decided, and is given up");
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
		return fail(RF_EXIT_UNSAFE, "nothing to abandon: the newest area is in use. "
					    "Another change leads back");
	rc = change_record_await_idle(c, COMMAND_TIMEOUT_MS);
	rc = rc ? rc : change_record_acquire(c, r->record.stage);
	rc = rc ? rc : node_acks_await_all_stopped(c, &r->old_area);
	rc = rc ? rc : old_area_unfreeze(c);
	return rc ? rc : roll_back_change(c);
}
