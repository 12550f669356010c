/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence dump`, which prints every record of a quorum area, including corrupt
 * records.
 */
#include <string.h>

#include "tools/cli/lib/disk/each_area.h"
#include "tools/cli/lib/report/report.h"
#include "tools/common/tool.h"

static const char *record_filter = "all";
static struct dump_options options;

static const struct opt opts[] = {
	{"record", "KIND",
	 "Show only one kind of record: superblock, slots, mailbox, claims, state, history or "
	 "locks; default all",
	 OPT_TEXT, &record_filter, NULL},
	{"hex", NULL, "Show the offset, name and raw bytes of each field", OPT_FLAG,
	 &options.show_hex, NULL},
	{"unused", NULL,
	 "Also show the empty records that are reserved for application state, locks and "
	 "leader "
	 "history",
	 OPT_FLAG, &options.show_unused, NULL},
	{OPT_DISK_VOLUME},
	{OPT_DISK_CONFIG},
	{0},
};

static unsigned parse_record_filter(void)
{
	static const struct {
		const char *name;
		unsigned kinds;
	} names[] = {
		{"superblock", 1u << RF_KIND_SUPERBLOCK | 1u << RF_KIND_VOLUME},
		{"slots", 1u << RF_KIND_SLOT},
		{"mailbox", 1u << RF_KIND_MAILBOX},
		{"claims", 1u << RF_KIND_EPOCH | 1u << RF_KIND_BALLOT},
		{"state", 1u << RF_KIND_STATE},
		{"history", 1u << RF_KIND_HISTORY},
		{"locks", 1u << RF_KIND_LOCKS},
		{"all", ~0u},
	};
	size_t i;

	for (i = 0; i < sizeof(names) / sizeof(names[0]); i++)
		if (!strcmp(names[i].name, record_filter))
			return names[i].kinds;
	return 0;
}

static int dump_area(int argc, char **argv)
{
	return disk_use_default(&argc, &argv) ?: report_dump(&options, argc, argv);
}

static int run_dump(int argc, char **argv)
{
	options.kinds = parse_record_filter();
	if (!options.kinds)
		return fail(RF_EXIT_BAD_VALUE,
			    "--record %s: Invalid record type. Use superblock, slots, mailbox, "
			    "claims, state, history, locks or all.",
			    record_filter);
	return each_area_run(dump_area, argc, argv, EACH_AREA_LARGE);
}

const struct command_handler cmd_dump = {.opts = opts, .run = run_dump};
