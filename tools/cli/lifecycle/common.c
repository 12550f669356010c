/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loads the configuration and runs programs for `ringfence grow` and `ringfence remove`. */
#include <errno.h>

#include "lifecycle.h"

static void on_lifecycle_config_warning(void *arg, const char *line)
{
	(void)arg;
	note_verbose("%s", line);
}

int lifecycle_load_config(struct rf_config *config, const char *path)
{
	char err[512];
	int rc = rf_config_load(config, path, on_lifecycle_config_warning, NULL, err,
				sizeof(err));

	return rc ? fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG, "%s", err) : 0;
}

int lifecycle_run(const struct host *host, const char *action, const char *const *argv)
{
	const struct host_command command = {.argv = argv, .timeout_ms = LIFECYCLE_TIMEOUT_MS};
	int status = host_run(host, &command, NULL);

	if (status == HOST_NOT_FOUND)
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to %s, because %s was not found. Install that program.",
			    host->name, action, argv[0]);
	return status ? host_report_failure(host, status, action) : 0;
}
