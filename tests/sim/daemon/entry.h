/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the callbacks through which entry.c reports the running daemon's activity to the
 * simulator.
 */
#ifndef RF_TESTS_SIM_DAEMON_ENTRY_H
#define RF_TESTS_SIM_DAEMON_ENTRY_H

#include "daemon/node/daemon.h"
#include "daemon/lib/sys/helper.h"
#include "daemon/net/exit_message.h"
#include "daemon/node/decision_text.h"
#include "daemon/node/decision_log.h"

#pragma GCC visibility push(default)
/* Reports that the daemon is initialized and about to run. */
void days_started(struct daemon *d);
/* Replaces rf_helper_start(), whose `arg` is always the daemon. */
int days_helper(struct rf_helper *h, const char *name, void (*work)(void *arg, int socket),
		void *daemon);
/* Terminates the run because the daemon made a call that is not simulated (see build.mk). */
[[noreturn]] void days_unsimulated(const char *name);
void days_decision(const struct rf_decision *d);
void days_sent(const uint8_t *message, size_t len);
/* Stores the datagram to send when this daemon dies. A length of 0 clears it. */
void days_exit_message(const uint8_t *datagram, size_t len);
#pragma GCC visibility pop

#endif
