/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finding the superblock of an area on a device, whichever of the two is left. */
#ifndef RF_AREA_SUPERBLOCK_H
#define RF_AREA_SUPERBLOCK_H

#include <stdbool.h>
#include <stddef.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/lib/format/codec.h"

struct rf_area_message { /* why a disk is refused, for people */
	char *text;
	size_t bytes;
};

#define rf_area_refuse(m, rc, ...) rf_because((m)->text, (m)->bytes, rc, __VA_ARGS__)

uint64_t rf_device_bytes(int fd);
/* Reads one stride at `at`; the superblock in it, if it is one. buffer: aligned, a stride. */
enum rf_record_verdict rf_super_try(int fd, uint8_t *buffer, uint64_t at, struct rf_super *s,
				    int *error);
/*
 * At the start of the device, else its copy: in the last stride, or where another disk of the
 * area (known, may be NULL) has it, or where the device ended before it grew. was: where the
 * area began when this device was used last, 0 = not known.
 */
int rf_super_find(int fd, const char *path, const struct rf_super *known, uint64_t was,
		  struct rf_super *s, uint64_t *base, struct rf_area_message *m);

/* Looks for an area in a former end of the device, with so many reads at most: that of the
 * last one. What could not be read is left in *error. */
bool rf_super_former(int fd, unsigned reads, struct rf_super *s, uint64_t *base, int *error);

#endif
