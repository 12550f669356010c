/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What entry.c tells the simulator, about the machine that is running. */
#ifndef RF_TESTS_SIM_DAEMON_ENTRY_H
#define RF_TESTS_SIM_DAEMON_ENTRY_H

#include "daemon/node/daemon.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/net/exit_message.h"
#include "daemon/node/decision_text.h"
#include "daemon/node/decision_log.h"

#pragma GCC visibility push(default)
/* It is built, and about to run. */
void days_started(struct daemon *d);
/* As rf_helper_start(), whose `arg` is always the daemon. */
int days_helper(struct rf_helper *h, const char *name, void (*work)(void *arg, int socket),
		void *daemon);
/* What no call_*.c knows ends the run (build.mk). */
__attribute__((noreturn)) void days_unsimulated(const char *name);
void days_decision(const struct rf_decision *d);
void days_sent(const uint8_t *message, size_t len);
/* What goes out when this daemon dies; len 0: nothing. */
void days_exit_message(const uint8_t *datagram, size_t len);
#pragma GCC visibility pop

#endif
