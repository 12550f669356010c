/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A volume that nobody can lead is campaigned for, over and over: several lines a second, for
 * as long as the majority is missing. The first round says it all. The others are counted, and
 * the count is said when something else happens: a weekend costs two lines.
 */
#ifndef RF_NODE_REPEATS_H
#define RF_NODE_REPEATS_H

#include <stdbool.h>
#include <stdint.h>

#include "daemon/core/core.h"

#define RF_REPEATS_KINDS 5u

struct rf_repeats {
	uint32_t times[RF_REPEATS_KINDS]; /* since anything else was said of the volume */
};

/* Of one volume: is this the same again, and worth no line? *rounds: when this ends a row of
 * campaigns of which not all were said, how many there were; else 0. */
bool rf_repeats(struct rf_repeats *r, const struct rf_decision *d, uint32_t *rounds);

#endif
