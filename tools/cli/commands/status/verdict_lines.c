/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the first lines of `ringfence status`. See verdict_lines.h. */
#include <stdio.h>
#include <string.h>

#include "daemon/lib/status/protection.h"
#include "tools/cli/output.h"
#include "verdict_lines.h"

static bool has_protection_level(struct json_object *volume, enum rf_protection level)
{
	return !strcmp(json_row_text(volume, "protection"), rf_protection_name(level));
}

static enum plugin_state get_volume_state(struct json_object *volume)
{
	if (has_protection_level(volume, RF_PROTECTION_FULL))
		return PLUGIN_OK;
	return has_protection_level(volume, RF_PROTECTION_DEGRADED) ? PLUGIN_WARNING
								    : PLUGIN_CRITICAL;
}

/* Prints whether the service is up, moving or down. */
static void print_service_state(const char *name, struct json_object *volume)
{
	const char *state = json_row_text(volume, "service_state"),
		   *host = json_row_text(volume, "leader_host");

	if (json_row_flag(volume, "pool"))
		printf("Pool %s is %s on this host.", name,
		       has_protection_level(volume, RF_PROTECTION_DOWN) ? "DOWN" : "active");
	else if (!strcmp(state, "up"))
		printf("%s runs on %s.", name,
		       *host                               ? host
		       : *json_row_text(volume, "runs_on") ? json_row_text(volume, "runs_on")
							   : "another host");
	else if (!strcmp(state, "unknown"))
		printf("%s may be up or down; this host cannot tell.", name);
	else
		printf("%s is %s.", name, strcmp(state, "down") ? state : "DOWN");
}

static void print_verdict_line(const char *prefix, const char *name, struct json_object *volume)
{
	const char *failover = json_row_text(volume, "last_failover");
	enum plugin_state state = get_volume_state(volume);

	fputs(prefix, stdout);
	print_service_state(name, volume);
	printf(" %s: %s", state == PLUGIN_OK ? "Protected" : "NOT protected",
	       json_row_text(volume, "protection_text"));
	if (json_row_flag(volume, "array_untested"))
		fputs(" The array is UNTESTED.", stdout);
	if (json_row_flag(volume, "array_loses_keys"))
		fputs(" The array LOSES ITS KEYS in a restart.", stdout);
	if (*failover)
		printf(" The last failover happened because %s.", failover);
	putchar('\n');
}

static void print_volume_verdict(const char *prefix, struct json_object *status,
				 struct json_object *volume)
{
	const char *name = json_row_text(volume, "volume");
	struct json_object *service;
	bool has_service = false;

	for (size_t i = 0; (service = json_row_item(status, "services", i)); i++) {
		if (strcmp(json_row_text(service, "on_volume"), name))
			continue;
		print_verdict_line(prefix, json_row_text(service, "service"), volume);
		has_service = true;
	}
	if (!has_service)
		print_verdict_line(prefix, name, volume);
}

void print_verdict_lines(struct json_object *status)
{
	struct json_object *volume;

	for (size_t i = 0; (volume = json_row_item(status, "volumes", i)); i++)
		print_volume_verdict("", status, volume);
}

void print_plugin_lines(struct json_object *status)
{
	static const char *const prefixes[] = {"OK: ", "WARNING: ", "CRITICAL: "};
	struct json_object *volume;

	for (int state = PLUGIN_CRITICAL; state >= PLUGIN_OK; state--)
		for (size_t i = 0; (volume = json_row_item(status, "volumes", i)); i++)
			if ((int)get_volume_state(volume) == state)
				print_volume_verdict(prefixes[state], status, volume);
}

enum plugin_state get_plugin_state(struct json_object *status)
{
	enum plugin_state worst = PLUGIN_OK;
	struct json_object *volume;

	for (size_t i = 0; (volume = json_row_item(status, "volumes", i)); i++)
		if (get_volume_state(volume) > worst)
			worst = get_volume_state(volume);
	return worst;
}
