/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads the descriptions of services that `ringfence setup service` writes. */
#ifndef RF_DAEMON_SERVICE_SERVICE_LIST_H
#define RF_DAEMON_SERVICE_SERVICE_LIST_H

#include <stddef.h>
#include <stdint.h>

#include "daemon/lib/sys/gateway.h"
#include "ringfence/limits.h"

#define UNIT_NAME_BYTES 256u
#define SERVICES_DIR "/etc/ringfence/services"
#define STEPS_DIR "/etc/ringfence/steps"
#define UNITS_DIR "/etc/systemd/system"
#define SERVICE_FILES_MAX 64u
/*
 * A service has this much time after --stop-timeout to unmount its filesystems. During a
 * shutdown, insist() in tools/cli/lib/service/steps/common must not give up any earlier.
 */
#define UNMOUNT_SECONDS 10u

struct service_file {
	char path[512];
	/*
	 * Holds the contents of the generated unit file or script. It is NULL after
	 * service_load(), which reads only the paths.
	 */
	char *text;
	size_t bytes;
};

/* These bits select the faults of a service that cause a failover. */
#define SERVICE_FAILOVER_UNIT 1u
#define SERVICE_FAILOVER_NETWORK 2u
#define SERVICE_GATEWAYS_MAX 16u
#define SERVICE_IDS_MAX 32u
#define SERVICE_ID_TEXT_BYTES 96u

/* Describes a user or group that runs a service or owns some of its files. */
struct service_id {
	bool is_group;
	char name[64];
	uint32_t id; /* Holds the numeric ID, which must be the same on all hosts. */
};

struct service {
	char name[RF_NAME_BYTES], volume[RF_NAME_BYTES];
	unsigned failover; /* Holds SERVICE_FAILOVER_* bits. */
	unsigned gateways;
	struct rf_gateway gateway[SERVICE_GATEWAYS_MAX];
	unsigned ids;
	struct service_id id[SERVICE_IDS_MAX];
	unsigned files;
	/*
	 * Holds the files that `ringfence setup service` generates for this service. The
	 * systemd unit files among them are in the order in which the units start.
	 */
	struct service_file file[SERVICE_FILES_MAX];
};

/*
 * Stores the name of the .service unit that a unit file or drop-in belongs to. Returns false if
 * the file belongs to no .service unit.
 */
bool service_file_unit(const struct service_file *f, char unit[UNIT_NAME_BYTES]);
/*
 * Reads the paths of the files that were generated for the named service from
 * SERVICES_DIR/NAME. Returns 0 or -errno.
 */
int service_load(struct service *s, const char *name);
/*
 * Calls `visit` for every service that `ringfence setup service` has created on this host, in
 * alphabetical order.
 */
void service_for_each(void (*visit)(const struct service *s, void *arg), void *arg);

/* Formats an ID as a value of the option --id, and returns `text`. */
char *service_id_format(const struct service_id *id, char text[SERVICE_ID_TEXT_BYTES]);
/* Returns the value of the option --failover that selects these SERVICE_FAILOVER_* bits. */
const char *service_failover_name(unsigned failover);
/* Parses a value of the option --failover. Returns false if it is invalid. */
bool service_failover_parse(const char *name, unsigned *failover);

#endif
