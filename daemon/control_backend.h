/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What clients of the control socket may see and do. */
#ifndef RF_REQUESTS_H
#define RF_REQUESTS_H

#include "daemon/control/server.h"

extern const struct rf_control_ops rf_requests_control_ops; /* world: the daemon */

#endif
