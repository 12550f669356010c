/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Loads the configuration for `ringfence grow` and `ringfence remove`. */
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
