/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads a service that release 0.4.0 has generated. Its manifest RF_SERVICES_DIR/NAME holds a
 * few settings and the paths of its units and scripts. The other settings are in those units.
 */
#ifndef RF_DAEMON_SERVICE_SYSTEMD_OLD_SERVICE_H
#define RF_DAEMON_SERVICE_SYSTEMD_OLD_SERVICE_H

#include "daemon/service/definition.h"
#include "daemon/service/systemd_bus.h"

#define OLD_FILES_MAX 64u

struct old_service {
	char name[RF_NAME_BYTES], volume[RF_NAME_BYTES];
	char *manifest; /* Is allocated, and holds the strings of `line`. */
	unsigned lines;
	char *line[OLD_FILES_MAX + RF_SERVICE_IDS_MAX + RF_SERVICE_ITEMS_MAX + 8];
};

/* Returns false if there is no such manifest. The caller frees `manifest`. */
bool old_service_load(struct old_service *old, const char *name);
/* Builds the definition. `bus` may be NULL. Returns 0, or -errno and a message. */
int old_service_translate(const struct old_service *old, sd_bus *bus, struct rf_service *s,
			  char *error);
/* Returns true if the last line of a generated file does not hold its checksum. */
bool old_file_is_edited(const char *text);

#endif
