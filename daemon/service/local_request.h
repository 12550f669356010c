/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Sends requests to the ringfence-supervisor of this host, and describes its files in /run.
 * The generated units send the same requests with `ringfence-supervisor VERB [PART] NAME`.
 */
#ifndef RF_DAEMON_SERVICE_LOCAL_REQUEST_H
#define RF_DAEMON_SERVICE_LOCAL_REQUEST_H

#include <stdint.h>

#include "definition.h"

/* Names a SOCK_SEQPACKET socket that only root can use. No service name begins with a dot. */
#define RF_SUPERVISOR_SOCKET RF_SERVICES_RUN_DIR "/.socket"

/*
 * While RF_SERVICES_RUN_DIR/NAME contains this file, the supervisor neither starts nor stops
 * the units of that service, and provides only the parts that RF_LOCAL_UP requests. It deletes
 * the file at `ringfence start` and in a new leadership, unless it is locked with flock(2).
 */
#define RF_SERVICE_HOLD_FILE "hold"
/* Exists while the storage and the addresses are in place, so that the units may start. */
#define RF_SERVICE_READY_FILE "ready"
/*
 * Lists the parts of the service for the orderly stop. The first line names the volume. Each
 * other line holds a unit of the service, a mount point, or a space and a generated unit.
 */
#define RF_SERVICE_UNITS_FILE "units"

/* Each level includes the preceding ones. */
enum rf_service_level {
	RF_LEVEL_NONE,
	RF_LEVEL_DEVICES, /* A request for this level names a volume instead of a service. */
	RF_LEVEL_MOUNTS,
	RF_LEVEL_ADDRESSES,
	RF_LEVEL_SERVICE,
};

enum rf_local_verb {
	/*
	 * Provides a level on the leader, even if the service is stopped. That lasts until
	 * RF_LOCAL_DOWN, the next `ringfence start` or `stop`, or the end of the leadership.
	 */
	RF_LOCAL_UP = 1,
	RF_LOCAL_RESTART, /* Stops a level and those above it, which then start again. */
	RF_LOCAL_DOWN,    /* Stops a level and those above it, for as long as RF_LOCAL_UP. */
	RF_LOCAL_REFRESH, /* Opens the devices of a volume that were added or have returned. */
	/*
	 * Stops the storage and the addresses of a volume whose units rf_units_hold() holds.
	 * RF_EXIT_AGAIN means that something still uses the storage after two seconds. A reply
	 * with RF_EXIT_YES has a text if a process was killed.
	 */
	RF_LOCAL_RELEASE,
	RF_LOCAL_RELOAD, /* Reads the service files, and replies without awaiting the result. */
};

struct rf_local_request {
	uint32_t verb, level;
	char name[RF_NAME_BYTES];
};

struct rf_local_reply {
	uint32_t code; /* Holds an RF_EXIT_* code. */
	/*
	 * RF_LEVEL_SERVICE: the request changes the wanted state, which `ringfence start` or
	 * `stop` must do. RF_LOCAL_RELEASE: the storage was still in use.
	 */
	uint32_t has_work;
	char text[RF_SERVICE_ERROR_BYTES];
};

/* Returns a connection on which the reply will arrive, or -errno. */
int rf_local_request_send(enum rf_local_verb verb, enum rf_service_level level,
			  const char *name);
/* Returns false if `timeout_ms` has passed. A closed connection gives RF_EXIT_UNREACHABLE. */
bool rf_local_request_receive(int fd, int timeout_ms, struct rf_local_reply *reply);

#endif
