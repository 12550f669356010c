/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements `ringfence format`, which creates a quorum area. */
#include <stdio.h>
#include <stdlib.h>

#include "daemon/lib/format/voters.h"
#include "tools/cli/lib/format/format.h"
#include "tools/cli/output.h"
#include "tools/cli/timing_text.h"
#include "tools/cli/lib/disk/default_disks.h"
#include "tools/common/tool.h"

static struct format_request options = FORMAT_REQUEST_DEFAULTS;
static bool is_confirmed;

static const struct opt opts[] = {
	{"cluster", "NAME", "Set the name of the cluster (required)", OPT_TEXT,
	 &options.cluster, NULL},
	{"nodes", "N",
	 "Allow node IDs from 1 to N (at most 128); required for volumes, default 16 for a "
	 "pool",
	 OPT_U32, &options.nodes, NULL},
	{"volumes", "V[:NAMES]",
	 "Create V volumes, optionally with comma-separated names, such as 2:db,logs", OPT_TEXT,
	 &options.volumes, NULL},
	{"volume", "NAME", "Create a volume with this name (repeatable)", OPT_LIST,
	 &options.names, NULL},
	{"pool", "NAME",
	 "Create a pool, whose devices all hosts can write at the same time, instead of "
	 "volumes",
	 OPT_TEXT, &options.pool, NULL},
	{"reserve", "PLACE",
	 "Place the quorum area at the start or end of the data device, or use whole for a "
	 "separate quorum LUN; default start",
	 OPT_TEXT, &options.reserve, NULL},
	{"profile", "NAME",
	 "Use a timing profile: " RF_PROFILE_NAMES
	 " (if omitted, the timings follow from the storage and the platform)",
	 OPT_TEXT, &options.profile, NULL},
#define X(value, member, option, name, symbol, meaning) \
	{option,                                        \
	 "TIME",                                        \
	 "Set the " meaning,                            \
	 OPT_MS,                                        \
	 &options.timing.member,                        \
	 &options.given[value]},
	TIMING_TIMES(X)
#undef X
		{"drift", "DRIFT",
		 "Set the maximum clock drift between hosts, such as 1% or 10000ppm", OPT_TEXT,
		 &options.epsilon, NULL},
	{"quorum", "RULE",
	 "Choose the votes needed to elect a leader: majority (more than half of all voters) "
	 "or survivors (more than half of the voters that still write disk heartbeats); "
	 "default majority",
	 OPT_TEXT, &options.quorum, NULL},
	{"voters", "IDS", "Set the IDs of the voting nodes, such as 1-3,5; default all",
	 OPT_TEXT, &options.voters, NULL},
	{"history", "K",
	 "Keep the last K leaders in the history of each volume (8 to 1024, default 64)",
	 OPT_U32, &options.history, NULL},
	{"state-bytes", "BYTES",
	 "Set the maximum size of the application state that a leader can store on the quorum "
	 "disks (4096 to 65536, default 5088)",
	 OPT_U32, &options.state_bytes, NULL},
	{"dry-run", NULL, "Show the plan without writing anything", OPT_DRY_RUN,
	 &options.dry_run, NULL},
	{"force", NULL, "Overwrite existing data", OPT_FLAG, &options.force, NULL},
	{FORMAT_OPT_IGNORE_BUSY(options.ignores_busy)},
	{FORMAT_OPT_STORAGE_HOST},
	{"yes", NULL, "Do not ask for confirmation", OPT_FLAG, &is_confirmed, NULL},
	{OPT_DISK_CONFIG},
	{0},
};

static int confirm_and_format(struct format_plan *p)
{
	int rc;

	if (should_prompt(is_confirmed))
		format_print_plan(p);
	rc = prompt_for_confirmation(is_confirmed, "\nFormat the quorum area? Existing data in "
						   "the space shown above will be lost.");
	if (!rc)
		rc = format_execute(p);
	if (rc)
		return rc;
	if (*p->timing_reason)
		note("%s", p->timing_reason);
	if (tool.json || tool.verbose)
		format_print_plan(p);
	else if (p->pool)
		printf("Formatted and verified the quorum area of pool '%s' in cluster '%s' "
		       "(node IDs 1 to %u, %u disk%s).\n",
		       p->pool, p->super.cluster_name, p->super.id.nodes, p->disks,
		       p->disks == 1 ? "" : "s");
	else
		printf("Formatted and verified the quorum area of cluster '%s' (%u node%s, %u "
		       "volume%s, %u disk%s).\n",
		       p->super.cluster_name, p->super.id.nodes,
		       p->super.id.nodes == 1 ? "" : "s", p->super.volumes,
		       p->super.volumes == 1 ? "" : "s", p->disks, p->disks == 1 ? "" : "s");
	return 0;
}

static int format_devices(struct format_plan *p)
{
	const char *votes = rf_voters_warning(&p->super);

	/*
	 * Warn if the kernel can delay writes to these disks for too long. Only delayed writes
	 * of volume data are a risk, so skip the warning if the disks hold nothing but the
	 * quorum area.
	 */
	if (p->super.place != RF_PLACE_WHOLE)
		warn_about_inflight_time(p->disk, p->disks, p->super.timing.grace_ms);
	/* A device without an ID, such as an image file, is not a LUN. */
	if (!options.reserve && !p->pool && p->disk[0].device_id[0])
		note("%s will hold both the quorum area and the data of volume %s. If this "
		     "device is a separate quorum LUN, as fence = reservation requires, format "
		     "it with --reserve whole instead.",
		     p->disk[0].path, p->names[0]);
	if (votes)
		note("%s", votes);
	for (unsigned i = 0; p->is_timing_derived && i < TIMING_REASONS; i++)
		note("%s", p->derived.reason[i]);
	if (*p->timing_reason && options.dry_run)
		note("%s", p->timing_reason);
	if (!options.dry_run)
		return confirm_and_format(p);
	out_note_change(true);
	format_print_plan(p);
	return 0;
}

static int run_format(int argc, char **argv)
{
	struct format_plan *p = check_alloc(calloc(1, sizeof(*p)));
	int rc = disk_config_path ? disk_require_config() : 0;

	if (!rc)
		rc = format_prepare(p, &options, (const char *const *)argv, (unsigned)argc);
	for (unsigned i = 0; !rc && i < p->disks; i++)
		rc = format_check_blank(p, i, p->super.place);
	if (!rc)
		rc = format_devices(p);
	format_close(p);
	free(p);
	return rc;
}

const struct command_handler cmd_format = {.opts = opts, .run = run_format, .can_change = true};
