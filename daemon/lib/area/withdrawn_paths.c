/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements withdrawn_paths.h. */
#include <glob.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/sys/block.h"
#include "withdrawn_paths.h"

#define LINE_BYTES 256u

static bool contains_map(const struct rf_block *block, const char *uuid)
{
	struct rf_block_iter slaves;
	char own[LINE_BYTES];
	bool is_found = rf_block_read(block, "dm/uuid", own, sizeof(own)) && !strcmp(own, uuid);

	rf_block_iter_begin(&slaves, block, RF_BLOCK_SLAVES);
	while (!is_found && rf_block_iter_next(&slaves))
		is_found = contains_map(&slaves.block, uuid);
	rf_block_iter_end(&slaves);
	return is_found;
}

/* A record begins with the name of the disk. Its third line is the UUID of the map. */
static bool names_working_path(const char *record, const struct rf_block *device)
{
	char name[LINE_BYTES], wwid[LINE_BYTES], uuid[LINE_BYTES];
	FILE *file = fopen(record, "re");
	struct rf_block disk;
	bool is_read;

	if (!file)
		return false;
	is_read = fgets(name, sizeof(name), file) && fgets(wwid, sizeof(wwid), file) &&
		  fgets(uuid, sizeof(uuid), file);
	fclose(file);
	if (!is_read)
		return false;
	name[strcspn(name, " ")] = 0;
	uuid[strcspn(uuid, "\n")] = 0;
	return *uuid && contains_map(device, uuid) &&
	       !rf_block_find_by_name(&disk, "/sys", name) &&
	       rf_block_read_path_state(&disk) == RF_BLOCK_PATH_WORKING;
}

bool rf_has_working_withdrawn_path(dev_t device)
{
	struct rf_block block;
	bool is_found = false;
	glob_t records;

	if (rf_block_find(&block, "/sys", device) ||
	    glob(RF_PR_STATE_DIR "/withdrawn-*", 0, NULL, &records))
		return false;
	for (size_t i = 0; !is_found && i < records.gl_pathc; i++)
		is_found = names_working_path(records.gl_pathv[i], &block);
	globfree(&records);
	return is_found;
}
