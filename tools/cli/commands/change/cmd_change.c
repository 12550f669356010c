/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses the options of `ringfence change`. change.h describes the steps of a change. */
#include "change.h"
#include "config_steps.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/disk/each_area.h"
#include "tools/cli/timing_text.h"

#include <string.h>

static struct change_request request;
static struct device_request devices;
static bool change_requested, is_local;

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
	{"device-add", "DEVICE", "Add a data LUN to the volume or pool on all hosts", OPT_PATH,
	 &devices.add, NULL},
	{"device-remove", "DEVICE",
	 "Remove an unused data LUN from the volume or pool on all hosts. With --device-add, "
	 "the new LUN gets its number",
	 OPT_PATH, &devices.remove, NULL},
	{"renumber", NULL, "Let --device-remove lower the numbers of the devices that follow",
	 OPT_FLAG, &devices.renumbers, NULL},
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
	 &request.finish, NULL},
	{"abandon", NULL,
	 "Return to the old quorum area if the new quorum disks were lost during a change",
	 OPT_FLAG, &request.abandon, NULL},
	{"local", NULL,
	 "Only update the configuration of this host: its data LUNs, or else the key area",
	 OPT_FLAG, &is_local, NULL},
	{HOSTS_OPT_SSH},
	{OPT_DISK_VOLUME},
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

static int change_one_area(int argc, char **argv)
{
	return change_run(&request, argc, argv);
}

/* Selects the area of the first configured volume that an option names. */
static void select_area_of_changed_volume(void)
{
	const struct opt_list *const lists[] = {&request.remove, &request.rename,
						&request.grow};
	const struct rf_config *c = disk_config();

	for (unsigned i = 0; c && !disk_volume && i < sizeof(lists) / sizeof(*lists); i++) {
		const char *item = lists[i]->count ? lists[i]->item[0] : "";
		const uint32_t found =
			rf_config_find_volume(c, strndupa(item, strcspn(item, "=")));

		if (found < c->volumes)
			disk_volume = c->volume[found].name;
	}
}

static int change_selected_areas(int argc, char **argv)
{
	const char *option = request.disks          ? "--disks"
			     : request.abandon      ? "--abandon"
			     : request.add.count    ? "--volume-add"
			     : request.remove.count ? "--volume-remove"
			     : request.rename.count ? "--volume-rename"
			     : request.grow.count   ? "--volume-grow"
						    : NULL;
	/* A pool has no votes, and has more node IDs than hosts. */
	const bool skips_pools = request.voters || request.quorum || request.has_nodes;

	if (!argc)
		select_area_of_changed_volume();
	if (option && each_area_require_one(argc, option))
		return RF_EXIT_USAGE;
	return each_area_run(change_one_area, argc, argv,
			     (change_requested ? EACH_AREA_STOPS_AT_ERROR : 0) |
				     (skips_pools ? EACH_AREA_ONLY_VOLUMES : 0));
}

static int run_change(int argc, char **argv)
{
	const bool changes_devices = devices.add || devices.remove;
	int rc;

	change_requested |= request.has_nodes || request.has_history || request.has_state ||
			    memchr(request.timing_given, 1, sizeof(request.timing_given));
	if ((changes_devices || is_local) && (change_requested || request.finish ||
					      request.abandon || request.offline || argc > 1))
		return fail(RF_EXIT_USAGE,
			    "--device-add, --device-remove and --local cannot be combined with "
			    "other changes. Run a separate command for each.");
	if (devices.renumbers && (!devices.remove || devices.add))
		return fail(RF_EXIT_USAGE, "--renumber applies only to --device-remove alone.");
	devices.section = argc ? argv[0] : disk_volume;
	devices.dry_run = request.dry_run;
	devices.yes = request.yes;
	if (changes_devices)
		return is_local ? devices_change_here(&devices) : devices_change(&devices);
	if (is_local)
		return area_key_update_here(request.dry_run);
	request.keeps_settings = !change_requested;
	rc = change_selected_areas(argc, argv);
	if (!rc && (request.disks || request.finish) && !request.dry_run && !request.offline)
		area_key_update_hosts();
	return rc;
}

const struct command_handler cmd_change = {
	.opts = opts, .run = run_change, .is_operation = true};
