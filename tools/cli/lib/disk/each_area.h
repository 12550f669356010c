/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs a command for each quorum area of the configuration, unless its arguments or --volume
 * select one. With one area, the command runs in this process and its output is unchanged. With
 * several, it runs in a child for each area, so that no state passes from one area to the next.
 * A heading precedes each area's text, and the JSON documents become the list `areas`.
 */
#ifndef RF_TOOLS_CLI_LIB_DISK_EACH_AREA_H
#define RF_TOOLS_CLI_LIB_DISK_EACH_AREA_H

#include <json-c/json.h>

#include "default_disks.h"

enum each_area_flag {
	/* The command takes time, so all areas run at once. Their output stays in order. */
	EACH_AREA_AT_ONCE = 1,
	/* The command prints lines until it is killed. It runs for all areas at once. */
	EACH_AREA_STREAMS = 2,
	/* The command shows one area at a time, and returns EACH_AREA_NEXT to see the next. */
	EACH_AREA_CYCLES = 4,
	EACH_AREA_STOPS_AT_ERROR = 8,
	EACH_AREA_ONLY_VOLUMES = 16,
	EACH_AREA_ONLY_POOLS = 32,
	EACH_AREA_OWN_DOCUMENTS = 64, /* Each area prints a JSON document of its own. */
	/*
	 * The JSON of an area can be too large for memory, so each child prints its part of the
	 * document directly. This flag suits only commands that change nothing.
	 */
	EACH_AREA_LARGE = 128,
};
#define EACH_AREA_NEXT 200

/*
 * `run` takes its disks from a function of default_disks.h. `flags` are each_area_flag values.
 * Returns the first nonzero exit code.
 */
int each_area_run(int (*run)(int argc, char **argv), int argc, char **argv, unsigned flags);
/* Works like out_line(), and keeps the lines of EACH_AREA_STREAMS apart. */
void each_area_print_line(struct json_object *doc);
/* Returns true in a child of each_area_run(). */
bool each_area_is_one_of_several(void);
/*
 * Replaces the name of an output file in such a child, so that chart.svg becomes
 * chart-VOLUME.svg. Prints any error and returns an exit code.
 */
int each_area_name_file(const char **path);
/* Fails if several areas are selected, because `option` applies to only one. */
int each_area_require_one(int argc, const char *option);

#endif
