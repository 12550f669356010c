/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passes on the messages and the result of a step on another host. See all_hosts.h. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "all_hosts.h"
#include "daemon/lib/config/last_valid.h"

void service_load_hosts(struct rf_config *config, const char *path)
{
	char err[512];

	if (!rf_config_load_in_force(config, path, NULL, NULL, err, sizeof(err)))
		return;
	config->hosts = 0;
	if (!access(path, F_OK))
		note("The other hosts are unknown, because the configuration is unusable: %s",
		     err);
}

void service_relay_messages(const struct host *host, char *messages)
{
	for (const char *line; (line = strsep(&messages, "\n"));)
		if (*line)
			fprintf(stderr, "%s: %s\n", host->name, line);
}

int service_relay_failure(const struct host *host, int status, const char *action)
{
	return status < 0 || status >= HOST_NOT_FOUND
		       ? host_report_failure(host, status, action)
		       : status;
}

int service_relay_step(const struct host *host, const char *action,
		       const struct host_command *command, struct json_object **result)
{
	struct host_output output;
	int status = host_run(host, command, &output);

	service_relay_messages(host, output.errors);
	if (result)
		*result = json_object_get(output.json);
	host_output_free(&output);
	return service_relay_failure(host, status, action);
}
