/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds mounts that ringfence does not manage, but that involve the devices or the directories
 * of a service. Such a mount bypasses the fence, or shows local files in place of the volume's.
 *
 * `devices` is a NULL-terminated list of the volume's LUNs, and may be NULL. The functions
 * return 0, -EEXIST with a message about the first such mount, or another -errno with a
 * message. They can block, but they access neither the LUNs nor the filesystems of the service.
 */
#ifndef RF_DAEMON_SERVICE_ATTACHMENTS_H
#define RF_DAEMON_SERVICE_ATTACHMENTS_H

#include "definition.h"

/* Checks /etc/fstab, including its lines with noauto. */
int rf_service_check_fstab(const struct rf_service *s, char *const *devices,
			   char error[RF_SERVICE_ERROR_BYTES]);
/*
 * Checks the current mounts of this host. `installed` is the definition that `s` will replace,
 * or `s` itself. Its mounts are not foreign.
 */
int rf_service_check_mounts(const struct rf_service *s, const struct rf_service *installed,
			    char *const *devices, char error[RF_SERVICE_ERROR_BYTES]);

/* Returns the rest of `path` if it is `directory` or is below it, and NULL otherwise. */
const char *rf_path_below(const char *directory, const char *path);

/* Returns directory `i` of a service, or NULL at the end. The mounts precede the binds. */
static inline const char *rf_service_directory(const struct rf_service *s, unsigned i)
{
	return i < s->mounts              ? s->mount[i].path
	       : i < s->mounts + s->binds ? s->bind[i - s->mounts].path
					  : NULL;
}

#endif
