/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Does the quorum rule of an area let anybody lead when a voter is away? */
#ifndef RF_DAEMON_LIB_FORMAT_VOTERS_H
#define RF_DAEMON_LIB_FORMAT_VOTERS_H

#include "codec.h"

/* NULL: it does. Else what happens then, and what to choose instead. */
const char *rf_voters_warning(const struct rf_super *super);

#endif
