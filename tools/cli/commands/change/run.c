/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens the current quorum area and runs a request of `ringfence change` or `ringfence retire`.
 */
#include "change.h"
#include "daemon/lib/format/lock_record.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/disk/default_disks.h"

#include <stdio.h>
#include <string.h>

static struct change_request request;

static struct {
	unsigned count;
	char text[RF_DISKS_MAX][RF_NOTICE_PATH_BYTES];
	char *path[RF_DISKS_MAX];
} device_args;

static int add_device_arg(const char *path)
{
	device_args.path[device_args.count] = device_args.text[device_args.count];
	return placement_absolute_path(device_args.path[device_args.count++], path);
}

/*
 * Opens the quorum area directly from the given devices, and reports that no change is in
 * progress. This is the fallback for disks on which `ringfence change` has never stored a
 * pointer to the area's current location.
 */
static int open_unchanged_area(struct rf_redirect *r, bool write)
{
	struct disk_set set;
	int rc = disk_set_open_available(&set, (int)device_args.count, device_args.path);

	for (struct disk *d = set.disk; !rc && d < set.disk + set.count; d++) {
		if (d->base_bytes != d->super.area_offset_bytes ||
		    (rf_super_has_migrated(&d->super) &&
		     !rf_area_is_standalone(d->fd, &d->super, d->base_bytes)))
			rc = fail(RF_EXIT_BAD_DATA,
				  "%s: This device is a copy or an NBD export of a quorum "
				  "disk, so it cannot be used to change the quorum area. "
				  "Specify the original quorum disk.",
				  d->path);
		if (!rc && d->role == DISK_DIFFERENT) {
			note("%s: Ignoring this quorum disk, because its superblock differs "
			     "from that of the other quorum disks. Compare the disks with "
			     "`ringfence dump --record superblock`.",
			     d->path);
			continue;
		}
		if (!rc && d->role == DISK_DUPLICATE)
			rc = fail(RF_EXIT_BAD_VALUE, "%s: This quorum disk is listed twice.",
				  d->path);
		if (!rc && write)
			rc = disk_reopen_writable(d, false);
	}
	if (!rc)
		disk_set_assemble(&set, &r->new_area);
	disk_set_close(&set);
	r->record.stage = RF_STAGE_DONE;
	r->progress = RF_PROGRESS_COMPLETE;
	return rc;
}

static int open_current_area(struct rf_redirect *r, bool write)
{
	const struct rf_area *disk_set;
	int rc = 0;

	rf_redirect_close(r);
	if (!rf_redirect_find(r, (const char *const *)device_args.path, device_args.count,
			      write ? RF_REDIRECT_WRITE : 0))
		rc = open_unchanged_area(r, write);
	disk_set = rf_redirect_current_area(r, 0);
	if (rc)
		return rc;
	if (!disk_set->present)
		return fail(RF_EXIT_IO,
			    "%s: The quorum area has moved to %s, which this host cannot open. "
			    "Give the current quorum disks as arguments.",
			    device_args.path[0], disk_set->location.path[0]);
	if (rf_super_is_pool(&disk_set->super) &&
	    (request.voters || request.quorum || request.add.count || request.remove.count ||
	     request.rename.count || request.grow.count))
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: The quorum area is a pool, which has neither volumes nor "
			    "voters. Nothing was written. Omit --voters, --quorum and the "
			    "options --volume-*.",
			    device_args.path[0]);
	if ((write || !request.keeps_settings) &&
	    !rf_store_is_majority(&disk_set->store, disk_set->present))
		return fail(RF_EXIT_IO,
			    "Only %d of the %u quorum disks are available, but a majority is "
			    "required. Attach the missing disks and specify all of them.",
			    __builtin_popcount(disk_set->present),
			    disk_set->store.super.disk_count);
	if (write && disk_set->store.super.ro_compat)
		return fail(RF_EXIT_BAD_DATA,
			    "Cannot change the quorum area, because it uses newer features "
			    "that this release supports only for reading, not for writing. Use "
			    "a newer release of ringfence.");
	return 0;
}

/* A change that destroys nothing needs no confirmation in a script. */
static int confirm_change(void)
{
	const bool destroys = request.disks || request.remove.count;

	return prompt_for_confirmation(request.yes || (!destroys && !should_prompt(false)),
				       "\nApply this change?");
}

static int plan_and_change(struct change *c)
{
	int rc;

	if (c->redirect.record.stage != RF_STAGE_DONE)
		return fail(RF_EXIT_AGAIN, "An earlier change is not complete. Run `ringfence "
					   "change --finish` first.");
	c->redirect.old_area = c->redirect.new_area;
	c->redirect.new_area = (struct rf_area){.present = 0};
	/* A pool has no votes to remove, so a retirement needs only the checks. */
	if (request.retire && rf_super_is_pool(change_old_super(c))) {
		c->plan.super = *change_old_super(c);
		return retired_nodes_plan(c);
	}
	rc = change_apply_request(c);
	rc = rc ? rc : retired_nodes_plan(c);
	rc = rc ? rc : placement_plan(c);
	rc = rc || request.offline ? rc : node_acks_check_support(c);
	if (rc)
		return rc;
	if (!tool.json && !request.hides_plan)
		change_print_plan(c);
	out_note_change(tool.is_dry_run && change_count_differences(c));
	if (!request.dry_run && change_count_differences(c)) {
		rc = confirm_change() ?: change_execute(c);
	}
	if (!rc && tool.json && !request.hides_plan)
		change_print_plan(c);
	if (!rc && request.grow.count)
		note("--volume-grow only removes the size limit of a volume from the quorum "
		     "area. After you have enlarged a LUN, run `ringfence grow` to use the new "
		     "space.");
	return rc;
}

int change_run(const struct change_request *wanted, int argc, char **argv)
{
	static struct change c;
	bool write;
	int rc;

	request = *wanted;
	memset(&c, 0, sizeof(c));
	c.request = &request;
	device_args.count = 0;
	write = (!request.keeps_settings || request.finish || request.abandon) &&
		(!request.dry_run || request.finishes_interrupted);
	if (request.abandon &&
	    (!request.keeps_settings || request.finish || !request.offline || !request.force))
		return fail(
			RF_EXIT_USAGE,
			"--abandon requires --offline --force and cannot be combined with "
			"other changes. With --abandon, the cluster returns to the old quorum "
			"disks and loses any application state that leaders have saved on the "
			"new disks. Never attach the new disks again afterwards.");
	rc = disk_use_configured(&argc, &argv);
	for (int i = 0; i < argc && !rc; i++)
		rc = add_device_arg(argv[i]);
	rc = rc ? rc : open_current_area(&c.redirect, write);
	out_note_change(!rc && request.finish && !write &&
			c.redirect.record.stage != RF_STAGE_DONE);
	if (!rc && write) {
		rc = request.abandon ? change_abandon(&c) : change_finish_interrupted(&c);
		rc = rc ? rc : open_current_area(&c.redirect, write);
	}
	if (!rc && !request.keeps_settings)
		rc = plan_and_change(&c);
	else if (!rc)
		change_print_state(&c.redirect);
	rf_redirect_close(&c.redirect);
	while (c.plan.disks)
		disk_close(&c.plan.disk[--c.plan.disks]);
	return rc;
}
