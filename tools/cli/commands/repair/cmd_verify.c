/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements `ringfence verify`, which checks a quorum area for corrupt and inconsistent
 * records. */
#include "tools/cli/lib/disk/each_area.h"
#include "tools/cli/lib/report/report.h"
#include "tools/common/tool.h"

static const char *cluster;

static const struct opt opts[] = {
	{"cluster", "NAME", "Require the quorum area to belong to this cluster", OPT_TEXT,
	 &cluster, NULL},
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

static int verify_quorum_area(int argc, char **argv)
{
	return disk_use_default(&argc, &argv) ?: report_verify(cluster, argc, argv);
}

static int run_verify(int argc, char **argv)
{
	return each_area_run(verify_quorum_area, argc, argv, 0);
}

const struct command_handler cmd_verify = {.opts = opts, .run = run_verify};
