/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Passes services between hosts as options of `ringfence setup service`. See copy.h. */
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "all_hosts.h"
#include "copy.h"
#include "daemon/service/service_definition.h"
#include "tools/cli/output.h"

#define INTERFACE_OPTION "--interface="

static void export_option(void *options, const char *name, const char *value, bool is_essential)
{
	char *option;

	(void)is_essential;
	if (asprintf(&option, "--%s=%s", name, value) < 0)
		check_alloc(NULL);
	json_object_array_add(options, json_object_new_string(option));
	free(option);
}

struct json_object *service_export_options(const struct service *s)
{
	struct json_object *options = check_alloc(json_object_new_array());

	service_for_each_option(s, export_option, options);
	return options;
}

static void export_service(const struct service *s, void *list)
{
	struct json_object *row = out_row(list);

	out_text(row, "name", s->name);
	out_int(row, "checksums", service_get_checksums(s));
	json_object_object_add(row, "options", service_export_options(s));
}

void service_export_all(struct json_object *list)
{
	service_for_each(export_service, list);
}

/* A running service counts as current, because the other host has then missed its change. */
static bool is_service_current(const char *name, struct json_object *row)
{
	static struct service s;
	bool is_running;

	if (service_load(&s, name))
		return false;
	for (unsigned i = 0; i < s.files; i++)
		if (access(s.file[i].path, F_OK))
			return false;
	return service_get_checksums(&s) == json_row_number(row, "checksums") ||
	       (!systemd_query_own_unit(name, ".target", &is_running) && is_running);
}

int service_import(const char *name, struct json_object *options, bool is_forced)
{
	const char *argv[4 * SERVICE_FILES_MAX] = {"ringfence",    "setup",     "--local",
						   "--no-start",   "service",   name,
						   "--drop-mount", "--restart", "--force"};
	const struct host_command command = {.argv = argv, .timeout_ms = HOST_STEP_MS};
	struct json_object *option;
	size_t count = is_forced ? 9 : 7;

	for (size_t i = 0; count < sizeof(argv) / sizeof(*argv) - 1 &&
			   (option = json_row_item(options, NULL, i));
	     i++) {
		const char *text = json_object_get_string(option);

		/*
		 * If this host names its interfaces differently, the subnet selects the
		 * interface.
		 */
		if (strncmp(text, INTERFACE_OPTION, strlen(INTERFACE_OPTION)) ||
		    if_nametoindex(text + strlen(INTERFACE_OPTION)))
			argv[count++] = text;
	}
	argv[count] = NULL;
	return service_relay_step(hosts_local(), "install a service", &command, NULL);
}

int service_import_all(struct json_object *list, bool is_dry_run, unsigned *installed)
{
	struct json_object *row;
	int first_rc = 0;

	for (size_t i = 0; (row = json_row_item(list, NULL, i)); i++) {
		const char *name = json_row_text(row, "name");
		struct json_object *options = json_object_object_get(row, "options");
		int rc;

		if (is_service_current(name, row))
			continue;
		rc = is_dry_run ? 0 : service_import(name, options, false);
		*installed += !rc;
		first_rc = first_rc ?: rc;
	}
	return first_rc;
}
