/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Locks the units of the services, and reloads systemd. See manager.h. */
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include "daemon/lib/sys/errmsg.h"
#include "daemon/service/text_file.h"
#include "guards.h"
#include "manager.h"
#include "ringfence/error.h"

/* A reload runs all generators, which systemd allows 90 s. */
#define CALL_TIMEOUT_MS 120000u

static int connect_manager(struct rf_manager *m, char *error)
{
	if (rf_bus_connect(&m->bus, RF_BUS_DIRECT, CALL_TIMEOUT_MS))
		return 0;
	return rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -EIO,
			 "systemd does not reply. Check `systemctl status`.");
}

int rf_manager_open(struct rf_manager *m, char *error)
{
	char path[PATH_MAX];

	/* Only root can open this file, so no other user can hold the lock. */
	m->bus = NULL;
	m->lock = open(rf_service_path(path, RF_SERVICES_RUN_DIR ".lock"),
		       O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	if (m->lock < 0 || flock(m->lock, LOCK_EX))
		return rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -errno,
				 "%.400s: Failed to lock the file: %s.", path,
				 rf_error_text(errno));
	/* See sd_booted(3). */
	return access(rf_service_path(path, "/run/systemd/system"), F_OK)
		       ? 0
		       : connect_manager(m, error);
}

int rf_manager_reload(struct rf_manager *m, char *error)
{
	char path[PATH_MAX];
	int rc = m->bus ? rf_bus_call_manager(m->bus, "Reload", NULL, "") : 0;

	if (rc < 0) {
		return rf_errmsg(error, RF_SERVICE_ERROR_BYTES, -EIO,
				 "Failed to reload systemd: %s. Run `systemctl daemon-reload`.",
				 rf_error_text(-rc));
	}
	unlink(rf_service_path(path, RF_GUARDS_CHANGED));
	return 0;
}

void rf_manager_close(struct rf_manager *m)
{
	rf_bus_close(&m->bus);
	if (m->lock >= 0)
		close(m->lock);
}
