/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Declares the checks before a handover, which handover, resign, rebalance and move share. */
#ifndef RF_TOOLS_CLI_LEADER_HANDOVER_H
#define RF_TOOLS_CLI_LEADER_HANDOVER_H

#include "tools/common/control_client.h"

/*
 * Asks the daemon whether *node could take over the volume. If *node is 0, the daemon chooses
 * it. Returns an exit code without printing anything. `text` receives the reply that
 * RF_CTL_CHECK_HANDOVER describes.
 */
int handover_check(const char *volume, uint32_t *node, char text[RF_CTL_TEXT_BYTES]);
/*
 * Works like handover_check(), but waits for the report of a service that was just installed.
 */
int handover_await_check(const char *volume, uint32_t *node, char text[RF_CTL_TEXT_BYTES]);
/*
 * Warns if giving up the volume would cut off a running service. On a terminal, it then pauses.
 */
void handover_warn_about_services(const char *volume);

#endif
