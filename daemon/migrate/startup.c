/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Completes the migration to a new quorum area when the daemon starts while `ringfence change`
 * is still in progress. See migrate.h.
 */
#include "migrate.h"
#include "switch.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/restart/checkpoint.h"

#include <signal.h>
#include <string.h>

/* A pool whose locks outlast the daemon waits this long for disks that fail during a switch. */
#define RETRY_LIMIT_NS (300000 * RF_MS_NS)

/*
 * Determines which leases may still be valid in the quorum area that `ringfence change` is
 * replacing. If that area is unreadable, every node is assumed to hold a lease.
 */
static void load_old_leases(struct area_state *p, struct rf_redirect *r)
{
	uint32_t frozen = r->old_area.present ? rf_migrate_frozen_disks(&r->old_area.store,
									p->area.super.id.area)
					      : 0;

	memset(p->old_leases.open, 0xff, sizeof(p->old_leases.open));
	p->old_leases.expiry_ms = p->old_leases.quiesce_ms = r->record.settle_ms;
	if (frozen)
		rf_migrate_read_leases(&r->old_area.store, frozen, &p->old_leases);
}

static const char *switch_area_at_startup(struct area_state *p, struct rf_redirect *r)
{
	const struct daemon *d = p->daemon;

	if (!rf_uuid_equal(r->record.to.area, p->area.super.id.area) || !r->new_area.present)
		return "either the new quorum disks are unavailable, or `ringfence change` "
		       "selected a different quorum area while ringfenced was restarting";
	if (r->progress == RF_PROGRESS_COMPLETE)
		return p->is_switching ? "`ringfence change` completed before this node had "
					 "switched to the new quorum area"
				       : NULL;
	load_old_leases(p, r);
	if (!p->is_switching)
		return r->progress == RF_PROGRESS_COPIED
			       ? "ringfenced restarted without the saved state that it needs "
				 "to keep its leaderships in the new quorum area"
			       : NULL;
	if (!r->old_area.present)
		return "the old quorum area is unreadable";
	/*
	 * Set a deadline for the writes to the new quorum area, so that a stalled write cannot
	 * overwrite newer records (rule VERIFY_AFTER_STALL). Another daemon with this node ID
	 * waits past that deadline before it writes. So does a later `ringfence change` that
	 * reuses the disk space.
	 */
	r->new_area.write_deadline_ns = rf_boot_ns() + p->old_leases.quiesce_ms * RF_MS_NS;
	return rf_switch_area(&r->old_area.store, &r->new_area.store, d->config.node,
			      rf_checkpoint_current_core(d->restart->checkpoint, p->index),
			      rf_boot_ns());
}

/* Returns true if a failed switch may succeed later, and would then save this host's locks. */
static bool is_worth_retrying(const struct area_state *p, struct rf_redirect *r,
			      uint64_t incarnation)
{
	sigset_t pending;

	sigpending(&pending);
	return !sigismember(&pending, SIGTERM) && r->progress != RF_PROGRESS_COMPLETE &&
	       !(r->old_area.present &&
		 rf_has_stop_request(&r->old_area.store, p->daemon->config.node, incarnation));
}

static const char *switch_with_retries(struct area_state *p)
{
	const struct daemon *d = p->daemon;
	const uint64_t until_ns = rf_boot_ns() + RETRY_LIMIT_NS;
	const size_t bytes = rf_core_checkpoint_bytes(p->area.super.volumes);
	struct rf_core_checkpoint *current = NULL, *saved = NULL;

	if (p->is_switching && p->is_kept) {
		current = rf_checkpoint_current_core(d->restart->checkpoint, p->index);
		saved = memcpy(rf_checkpoint_next_core(d->restart->checkpoint, p->index),
			       current, bytes);
	}
	for (;; memcpy(current, saved, bytes)) {
		struct rf_redirect r;
		const char *why;
		bool retries;

		/*
		 * Refer to the old quorum disks by their paths in the configuration, because
		 * device names differ between hosts.
		 */
		rf_redirect_find_listed(&r, &d->config.area[p->index],
					p->is_switching ? RF_REDIRECT_WRITE : 0);
		why = switch_area_at_startup(p, &r);
		retries = why && saved && rf_boot_ns() < until_ns &&
			  is_worth_retrying(p, &r, saved->incarnation);
		rf_redirect_close(&r);
		if (!retries)
			return why;
		rf_log(RF_LOG_WARNING,
		       "change: Failed to migrate to the new quorum area. This host keeps its "
		       "locks and retries. Check the quorum disks. Cause: %s.",
		       why);
		/* A failed write can still arrive within the grace period (rule
		 * FAILED_WRITE_BUSY). */
		rf_wait_readable(-1, rf_boot_ns() +
					     (1000 + p->area.super.timing.grace_ms) * RF_MS_NS);
	}
}

static void warn_about_moved_area(const struct area_state *p)
{
	char list[RF_DISKS_MAX * (RF_CONFIG_PATH_BYTES + 2)] = "", *at = list;

	for (uint32_t i = 0; i < p->area.disks.disks; i++)
		at = stpcpy(stpcpy(at, i ? ", " : ""), p->area.disks.disk[i]);
	rf_log(RF_LOG_WARNING,
	       "change: The quorum area has moved away from %s. Set `area = %s` in %s before "
	       "you remove an old disk.",
	       p->daemon->config.area[p->index].disk[0], list, rf_preflight_config_path);
}

int rf_migrate_switch_areas(struct daemon *d, const char *config_path)
{
	bool has_failed = false;
	int code;

	rf_preflight_config_path = config_path;
	for (uint32_t i = 0; i < d->areas; i++) {
		struct area_state *p = d->area_state[i];
		const char *why;

		if (p->area.is_relocated)
			warn_about_moved_area(p);
		if (!p->area.is_migrating)
			continue;
		why = switch_with_retries(p);
		has_failed |= why != NULL;
		if (why)
			rf_log(RF_LOG_ERR,
			       "change: Failed to migrate to the new quorum area. This node "
			       "gives up its leaderships and restarts to join again. Cause: "
			       "%s.",
			       why);
		else if (p->is_switching)
			rf_log(RF_LOG_INFO, "change: Switched to the new quorum area on %s.",
			       p->area.disks.disk[0]);
	}
	/* After a crash before this point, the next daemon repeats the switch of a kept pool.
	 */
	code = d->restart ? rf_state_file_publish(d) : RF_EXIT_YES;
	if (!code && has_failed)
		rf_restart_in_place(d, 0);
	return code;
}
