/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks whether the quorum rule of an area allows an election while one voter is down. */
#ifndef RF_DAEMON_LIB_FORMAT_VOTERS_H
#define RF_DAEMON_LIB_FORMAT_VOTERS_H

#include "codec.h"

/*
 * Returns a warning with the remedy if the loss of one voter would prevent a failover, and
 * otherwise NULL.
 */
const char *rf_voters_warning(const struct rf_super *super);

#endif
