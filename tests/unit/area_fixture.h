/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Provides image files with quorum areas and a simulated bad sector for the tests of
 * daemon/lib/area.
 */
#ifndef RF_TESTS_UNIT_AREA_FIXTURE_H
#define RF_TESTS_UNIT_AREA_FIXTURE_H

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/area/open.h"
#include "daemon/lib/area/grown_device.h"
#include "daemon/lib/area/redirect.h"
#include "daemon/lib/area/volumes.h"
#include "daemon/lib/format/timing.h"
#include "ringfence/control.h"
#include "tools/cli/lib/disk/disk.h"
#include "tools/cli/commands/repair/repair.h"

#define MIB (1ull << 20)
#define GIB (1ull << 30)

#define AREA_FILE_TEMPLATE "/tmp/rf-locate.XXXXXX"

extern char path[sizeof(AREA_FILE_TEMPLATE)];
extern uint64_t bad_at, bytes_read;
extern unsigned sector_size;
extern const struct rf_area_options node_options, fence_options;

void area(struct rf_super *s, uint8_t place, uint64_t end, uint8_t id);
void write_record(const char *file, const void *record, uint64_t at);
void write_superblock(const char *file, const struct rf_super *s, uint32_t part);
void put(const struct rf_super *s);
void resize(uint64_t bytes);
int fresh(void **state);
enum locate_result tool_finds(struct disk *d, bool deep);
int64_t open_with(const struct rf_area_options *options, const struct rf_super *known,
		  char text[200]);
int64_t daemon_finds(const struct rf_super *known, char text[200]);
void assert_all_find(const struct rf_super *s, enum locate_result expected);
int make(void **state);
int take_away(void **state);

#endif
