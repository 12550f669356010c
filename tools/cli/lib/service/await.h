/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Waits for the leader of a volume and for its services. Deadlines are in rf_boot_ms(). */
#ifndef RF_TOOLS_CLI_LIB_SERVICE_AWAIT_H
#define RF_TOOLS_CLI_LIB_SERVICE_AWAIT_H

#include "tools/common/status.h"

/* The default time for a service to start, which includes its crash recovery. */
#define SERVICE_START_MS 300000u

/* Waits until another host leads the volume or this host is its active leader. Returns an exit
 * code. */
int service_await_leader(const char *volume, long long until_ms, struct status_volume *row);
/*
 * Waits until the leader, which may be another host, has run a service for `stable_ms` or keeps
 * it stopped on purpose. Fails if the service fails or loses its leader. Returns an exit code.
 */
int service_await_running(const char *name, long long until_ms, uint32_t stable_ms);
/* Waits until this host leads the volume and all its services run. Returns an exit code. */
int service_await_volume(const char *volume, uint32_t timeout_ms);
/*
 * Waits a few seconds at most until the local daemon knows that all hosts have the services of
 * a volume, so that `ringfence status` does not report the past state.
 */
void service_await_verdict(const char *volume);

#endif
