/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The daemon records when it last saw a host run a service, as the modification
 * time of an empty file. `ringfence status` reads that time.
 */
#ifndef RF_DAEMON_LIB_FORMAT_LAST_RUN_H
#define RF_DAEMON_LIB_FORMAT_LAST_RUN_H

#include <string.h>

#include "ringfence/claim.h"

/* The arguments are the name of the volume and the result of rf_last_run_service_id(). */
#define RF_LAST_RUN_PATH "/var/lib/ringfence/ran-%s-%08x"

/* Identifies a host by its cluster and name, because a new host can reuse a node ID. */
static inline uint32_t rf_last_run_id(const uint8_t *cluster_uuid, const char *host)
{
	return rf_crc32c(cluster_uuid, RF_UUID_BYTES) ^ rf_crc32c(host, strlen(host));
}

/* Returns the ID for a service. Release 0.4.0 used the host's ID for the whole volume. */
static inline uint32_t rf_last_run_service_id(uint32_t host_id, const char *service)
{
	return host_id + rf_crc32c(service, strlen(service));
}

#endif
