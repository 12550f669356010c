/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides the cmocka includes, a sample quorum area and helpers for all unit tests. */
#ifndef RF_TESTS_UNIT_SUPPORT_H
#define RF_TESTS_UNIT_SUPPORT_H

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/lib/format/assert.h"
#include "daemon/lib/format/codec.h"
#include "daemon/lib/format/timing.h"

#define COUNT(a) (sizeof(a) / sizeof((a)[0]))

/* Tests fill an output buffer with this byte to detect whether a function modified it. */
#define UNTOUCHED 0x5a

/* The sample area has three nodes, two volumes and strides of 4096 bytes. */
extern const struct rf_area_id sample_id;
void sample_super(struct rf_super *s);

/* Recomputes the checksum of a record that a test has modified. */
void update_checksum(void *record);

/*
 * Asserts that the bytes match tests/unit/golden/NAME.hex. RF_GOLDEN=write regenerates the
 * file. Do that only when the format version changes.
 */
void assert_golden(const char *name, const void *bytes, size_t len);

#endif
