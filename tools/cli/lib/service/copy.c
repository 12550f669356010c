/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passes the files of the services between hosts. See copy.h. */
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "all_hosts.h"
#include "copy.h"
#include "daemon/service/local_request.h"
#include "tools/cli/output.h"

void service_export_all(struct json_object *list)
{
	char error[RF_SERVICE_ERROR_BYTES], *text;
	struct rf_service_list all;

	if (rf_service_load_all(&all, 0, error))
		fail(0, "%s", error);
	for (const struct rf_service_entry *e = all.entry; e < all.entry + all.count; e++) {
		struct json_object *row;

		if (!e->is_usable)
			continue;
		if (*e->problem || rf_service_read(e->service.name, &text, error))
			text = rf_service_format(&e->service);
		row = out_row(list);
		out_text(row, "name", e->service.name);
		out_text(row, "text", text);
		free(text);
	}
	rf_service_list_free(&all);
}

/* A running service counts as current, because the other host has then missed its change. */
static bool is_service_current(const char *name, const char *text)
{
	char error[RF_SERVICE_ERROR_BYTES], ready[PATH_MAX], *installed;
	bool is_current;

	if (rf_service_read(name, &installed, error))
		return false;
	snprintf(ready, sizeof(ready), RF_SERVICES_RUN_DIR "/%s/" RF_SERVICE_READY_FILE, name);
	is_current = !strcmp(installed, text) || !access(ready, F_OK);
	free(installed);
	return is_current;
}

/* The cluster runs the service already, so the risks that --force covers have been accepted. */
static int import_service(const char *name, const char *text)
{
	const struct host_command command = {
		HOST_ARGV("ringfence", "service", "apply", "--local", "--drop-mount", "--force",
			  "-"),
		text, strlen(text), HOST_STEP_MS, .captures_errors = true};

	if (!*text)
		return fail(RF_EXIT_CONFIG,
			    "Service %s was not copied, because the other host runs release "
			    "0.4.0. Upgrade that host, and repeat the command.",
			    name);
	return service_relay_step(hosts_local(), "install a service", &command, NULL);
}

int service_import_all(struct json_object *list, bool is_dry_run, unsigned *installed)
{
	struct json_object *row;
	int first_rc = 0;

	for (size_t i = 0; (row = json_row_item(list, NULL, i)); i++) {
		const char *name = json_row_text(row, "name"),
			   *text = json_row_text(row, "text");
		int rc;

		if (is_service_current(name, text))
			continue;
		rc = is_dry_run ? 0 : import_service(name, text);
		*installed += !rc;
		first_rc = first_rc ?: rc;
	}
	return first_rc;
}
