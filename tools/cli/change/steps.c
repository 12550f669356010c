/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The order of a change. Up to the notice that says DECIDED nothing has happened; from there on
 * the daemons need this command no more.
 */
#include "change.h"

#include <stdio.h>
#include <string.h>

#define LIVES_MS 1500u /* a command that lives writes its notice several times in that */

static int give_up(struct change *c)
{
	struct rf_route *r = &c->route;
	int rc = successor_mark(c, false);

	r->notice.to = r->notice.from;
	rc = rc ? rc : notice_write(c, RF_STAGE_DONE);
	if (!rc)
		successor_erase(&r->to, false);
	return rc;
}

/* Settled: no late write is left, so the next change may use the old place. */
static int tidy(struct change *c)
{
	int rc = notice_write(c, RF_STAGE_DONE);

	if (!rc)
		successor_erase(&c->route.from, true);
	return rc;
}

static int begin(struct change *c)
{
	struct rf_route *r = &c->route;
	struct rf_notice_site *to = &r->notice.to;

	r->progress = RF_PROGRESS_COPY;
	r->notice.from = r->from.where;
	memcpy(to->area, c->plan.super.id.area, RF_UUID_BYTES);
	memcpy(to->offset_bytes, c->plan.offset_bytes, sizeof(to->offset_bytes));
	memcpy(to->path, c->path, sizeof(to->path));
	to->copy_bytes = rf_geo_copy(&c->plan.super);
	return notice_take(c, RF_STAGE_BEGUN);
}

/* The mark keeps older releases from starting; then it is seen that none has just before. */
static int prepare(struct change *c)
{
	int rc = successor_write(c);

	if (c->wish->offline) {
		rc = rc ? rc : successor_mark(c, true);
		return rc ? rc : consent_nobody_runs(c, &c->route.from);
	}
	rc = rc ? rc : notice_write(c, RF_STAGE_PROPOSED);
	if (!rc)
		note("asking the nodes");
	rc = rc ? rc : consent_await(c);
	rc = rc ? rc : successor_mark(c, true);
	return rc ? rc : consent_possible(c);
}

int steps_change(struct change *c)
{
	struct rf_old_leases old;
	int rc = begin(c);

	rc = rc ? rc : prepare(c);
	if (rc) {
		if (!c->displaced && !give_up(c))
			note("nothing was changed");
		return rc;
	}
	rf_legacy_leases(&c->route.from.store, RF_ALL_DISKS, &old);
	c->route.notice.settle_ms = old.settle_ms;
	rc = notice_write(c, RF_STAGE_DECIDED);
	if (!rc)
		note("decided: the change goes on without this command, too");
	rc = rc ? rc : c->wish->offline ? successor_found(c) : consent_await_settled(c);
	rc = rc ? rc : tidy(c);
	if (!rc && !tool.json)
		printf("cluster '%s': changed\n", c->plan.super.cluster_name);
	return rc;
}

/* A decision may have reached only a disk that is away now, and a node through that. */
static bool is_decided(struct rf_route *r)
{
	return r->notice.stage == RF_STAGE_DECIDED || r->progress != RF_PROGRESS_COPY ||
	       rf_legacy_sealed(&r->from.store, r->notice.to.area);
}

static int finish_offline(struct change *c)
{
	struct rf_route *r = &c->route;
	int rc = r->from.present ? consent_nobody_runs(c, &r->from)
				 : notice_await(c, r->notice.settle_ms);

	if (!rc && r->to.present)
		rc = consent_nobody_runs(c, &r->to);
	return rc ? rc : successor_found(c);
}

int steps_finish(struct change *c)
{
	struct rf_route *r = &c->route;
	uint32_t ms = LIVES_MS;
	int rc;

	if (!r->notice.seq && r->to.store.super.changes) { /* its anchor was lost */
		r->notice.from = r->notice.to = r->to.where;
		return notice_take(c, RF_STAGE_DONE);
	}
	if (r->notice.stage == RF_STAGE_DONE)
		return 0;
	if (!is_decided(r)) /* its last write may still land */
		ms += change_old(c)->timing.inflight_ms;
	note("a command on %s has not ended its change: watching it for %u ms", r->notice.host,
	     ms);
	rc = notice_await(c, ms);
	rc = rc ? rc : notice_take(c, is_decided(r) ? RF_STAGE_DECIDED : RF_STAGE_BEGUN);
	if (rc)
		return rc;
	if (r->notice.stage != RF_STAGE_DECIDED) {
		note("it was not decided, and is given up");
		return give_up(c);
	}
	if (r->progress != RF_PROGRESS_SETTLED)
		rc = c->wish->offline ? finish_offline(c) : consent_await_settled(c);
	return rc ? rc : tidy(c);
}

int steps_abandon(struct change *c)
{
	struct rf_route *r = &c->route;
	int rc;

	if (r->progress != RF_PROGRESS_COPY)
		return fail(RF_EXIT_UNSAFE, "nothing to abandon: the newest area is in use. "
					    "Another change leads back");
	rc = notice_await(c, LIVES_MS);
	rc = rc ? rc : notice_take(c, r->notice.stage);
	rc = rc ? rc : consent_nobody_runs(c, &r->from);
	rc = rc ? rc : successor_unseal(c);
	return rc ? rc : give_up(c);
}
