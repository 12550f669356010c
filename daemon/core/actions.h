/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists the decisions that the daemon acts on. The core never drops them, and
 * rf_core_effects_max() reserves space for all that one step can make. The compiler checks
 * that the daemon handles exactly the values of enum rf_action.
 */
#ifndef RF_DAEMON_CORE_ACTIONS_H
#define RF_DAEMON_CORE_ACTIONS_H

#include "core.h"

/* clang-format off */
#define RF_ACTIONS(X) X(QUORUM) X(POLICY) X(IMPAIRED) X(LOSING) X(CLOSED) X(STATE_COMMITTED) \
	X(STATE_REFUSED) X(NODE_EXCLUDED) X(HOST_EVICTED) X(LEFT)
/* clang-format on */
#define RF_ACTION_VALUE(code) RF_ACTION_##code = RF_DECISION_##code,
enum rf_action { RF_ACTIONS(RF_ACTION_VALUE) };

#endif
