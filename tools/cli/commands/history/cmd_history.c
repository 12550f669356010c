/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence history`, which reads from the quorum disks which nodes led each
 * volume, why the leader changed and how long each change took (tests/CASES, case 24).
 */
#include "tools/cli/lib/disk/each_area.h"
#include "tools/cli/lib/report/report.h"
#include "tools/common/tool.h"

static struct history_options options;
static bool has_last;

static const struct opt opts[] = {
	{"volume", "NAME", "Show only the volume with this name or number", OPT_TEXT,
	 &options.volume, NULL},
	{"last", "N", "Show only the last N leaders of each volume", OPT_U32, &options.last,
	 &has_last},
	{"phases", NULL, "Show the duration of each phase of each leader change", OPT_FLAG,
	 &options.show_phases, NULL},
	{OPT_DISK_CONFIG},
	{0},
};

static int show_history_of_area(int argc, char **argv)
{
	return disk_use_default(&argc, &argv) ?: report_history(&options, argc, argv);
}

static int run_history(int argc, char **argv)
{
	if (has_last && !options.last)
		return fail(RF_EXIT_BAD_VALUE, "--last 0: Invalid value. The minimum is 1.");
	options.volume = disk_select_shown_volume(options.volume, argc);
	return each_area_run(show_history_of_area, argc, argv, EACH_AREA_LARGE);
}

const struct command_handler cmd_history = {.opts = opts, .run = run_history};
