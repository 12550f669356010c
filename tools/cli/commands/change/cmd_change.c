/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses the options of `ringfence change` and opens the current quorum area. change.h
 * describes the other steps.
 */
#include "change.h"
#include "config_steps.h"
#include "daemon/lib/format/lock_record.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/cli/timing_text.h"

#include <stdio.h>
#include <string.h>

static struct change_request request;
static struct device_request devices;
static bool change_requested, finish, abandon, is_local;

static const struct opt opts[] = {
	{"nodes", "N", "Allow node IDs from 1 to N", OPT_U32, &request.nodes,
	 &request.has_nodes},
	{"voters", "IDS", "Set the IDs of the voting nodes, such as 1-3,5", OPT_TEXT,
	 &request.voters, &change_requested},
	{"quorum", "RULE",
	 "Set the rule for electing a leader: majority (more than half of all voters) or "
	 "survivors (more than half of the voters that still write disk heartbeats)",
	 OPT_TEXT, &request.quorum, &change_requested},
	{"disks", "DEVICES",
	 "Move the area to these 1, 3 or 5 quorum disks, separated by commas", OPT_TEXT,
	 &request.disks, &change_requested},
	{"device-add", "DEVICE", "Add a data LUN to the pool on all hosts", OPT_PATH,
	 &devices.add, NULL},
	{"device-remove", "DEVICE", "Remove an unused data LUN from the pool on all hosts",
	 OPT_PATH, &devices.remove, NULL},
	{"volume-add", "NAME", "Add a volume (repeatable)", OPT_LIST, &request.add,
	 &change_requested},
	{"volume-remove", "NAME",
	 "Remove a volume that no running node has configured (repeatable)", OPT_LIST,
	 &request.remove, &change_requested},
	{"volume-rename", "OLD=NEW",
	 "Rename a volume, keeping the old name as an alias (repeatable)", OPT_LIST,
	 &request.rename, &change_requested},
	{"volume-grow", "NAME",
	 "Let a volume use all space up to the end of its device, including space that is "
	 "added to the device later (repeatable)",
	 OPT_LIST, &request.grow, &change_requested},
	{"profile", "NAME", "Use a timing profile: " RF_PROFILE_NAMES, OPT_TEXT,
	 &request.profile, &change_requested},
#define X(value, member, option, name, symbol, meaning) \
	{option,                                        \
	 "TIME",                                        \
	 "Set the " meaning,                            \
	 OPT_MS,                                        \
	 &request.timing.member,                        \
	 &request.timing_given[value]},
	TIMING_TIMES(X)
#undef X
		{"drift", "DRIFT",
		 "Set the maximum clock drift between hosts, such as 1% or 10000ppm", OPT_TEXT,
		 &request.epsilon, &change_requested},
	{"history", "K", "Keep the last K leaders in the history of each volume (8 to 1024)",
	 OPT_U32, &request.history, &request.has_history},
	{"state-bytes", "BYTES",
	 "Set the maximum size of the application state that a leader can store on the quorum "
	 "disks",
	 OPT_U32, &request.state_bytes, &request.has_state},
	{"cluster-rename", "NAME", "Rename the cluster (requires --offline)", OPT_TEXT,
	 &request.cluster, &change_requested},
	{"offline", NULL, "Make the change while all daemons are stopped", OPT_FLAG,
	 &request.offline, NULL},
	{"finish", NULL, "Complete or cancel a change whose command was interrupted", OPT_FLAG,
	 &finish, NULL},
	{"abandon", NULL,
	 "Return to the old quorum area if the new quorum disks were lost during a change",
	 OPT_FLAG, &abandon, NULL},
	{"local", NULL,
	 "Only update the configuration of this host: its data LUNs, or else the key area",
	 OPT_FLAG, &is_local, NULL},
	{HOSTS_OPT_SSH},
	{OPT_DISK_CONFIG},
	{"dry-run", NULL, "Show the plan without writing anything", OPT_DRY_RUN,
	 &request.dry_run, NULL},
	{"force", NULL, "Confirm that the nodes which do not respond are powered off", OPT_FLAG,
	 &request.force, NULL},
	{"overwrite", NULL,
	 "Overwrite existing data on a new quorum disk, or a former quorum area with "
	 "--volume-grow",
	 OPT_FLAG, &request.overwrites, NULL},
	{FORMAT_OPT_STORAGE_HOST},
	{"yes", NULL, "Do not ask for confirmation", OPT_FLAG, &request.yes, NULL},
	{0},
};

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
	if ((write || change_requested) &&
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

static int change_area(int argc, char **argv)
{
	static struct change c;
	bool write;
	int rc;

	memset(&c, 0, sizeof(c));
	c.request = &request;
	device_args.count = 0;
	write = (change_requested || finish || abandon) &&
		(!request.dry_run || request.finishes_interrupted);
	if (abandon && (change_requested || finish || !request.offline || !request.force))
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
	out_note_change(!rc && finish && !write && c.redirect.record.stage != RF_STAGE_DONE);
	if (!rc && write) {
		rc = abandon ? change_abandon(&c) : change_finish_interrupted(&c);
		rc = rc ? rc : open_current_area(&c.redirect, write);
	}
	if (!rc && change_requested)
		rc = plan_and_change(&c);
	else if (!rc)
		change_print_state(&c.redirect);
	rf_redirect_close(&c.redirect);
	while (c.plan.disks)
		disk_close(&c.plan.disk[--c.plan.disks]);
	return rc;
}

int change_run(const struct change_request *wanted, int argc, char **argv)
{
	request = *wanted;
	change_requested = true;
	return change_area(argc, argv);
}

static int run_change(int argc, char **argv)
{
	const bool changes_devices = devices.add || devices.remove;
	int rc;

	change_requested |= request.has_nodes || request.has_history || request.has_state ||
			    memchr(request.timing_given, 1, sizeof(request.timing_given));
	if ((changes_devices || is_local) &&
	    (change_requested || finish || abandon || request.offline || argc > 1 ||
	     (devices.add && devices.remove)))
		return fail(RF_EXIT_USAGE,
			    "--device-add, --device-remove and --local cannot be combined with "
			    "other changes. Run a separate command for each.");
	devices.pool = argc ? argv[0] : NULL;
	devices.dry_run = request.dry_run;
	devices.yes = request.yes;
	if (changes_devices)
		return is_local ? pool_devices_change_here(&devices)
				: pool_devices_change(&devices);
	if (is_local)
		return area_key_update_here(request.dry_run);
	rc = change_area(argc, argv);
	if (!rc && (request.disks || finish) && !request.dry_run && !request.offline)
		area_key_update_hosts();
	return rc;
}

const struct command_handler cmd_change = {
	.opts = opts, .run = run_change, .is_operation = true};
