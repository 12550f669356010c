/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence slots`, which reads from the quorum disks which host uses each node ID.
 */
#include "tools/cli/lib/disk/each_area.h"
#include "tools/cli/lib/report/report.h"
#include "tools/common/tool.h"

static struct slots_options options;

static const struct opt opts[] = {
	{"all", NULL, "Also show slots that were never used", OPT_FLAG, &options.show_all,
	 NULL},
	{"node", "NODE", "Show only the slot of this node ID or host name", OPT_TEXT,
	 &options.node, &options.show_all},
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

static int list_slots_of_area(int argc, char **argv)
{
	return disk_use_default(&argc, &argv) ?: report_slots(&options, argc, argv);
}

static int run_slots(int argc, char **argv)
{
	return each_area_run(list_slots_of_area, argc, argv, 0);
}

const struct command_handler cmd_slots = {.opts = opts, .run = run_slots};
