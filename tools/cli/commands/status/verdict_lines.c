/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Prints the first lines of `ringfence status`. See verdict_lines.h. */
#include <stdio.h>
#include <string.h>

#include "daemon/lib/status/protection.h"
#include "tools/cli/output.h"
#include "verdict_lines.h"

/* `subject` is an element of `services`, or one of `volumes` that has no service. */
static bool has_protection_level(struct json_object *subject, enum rf_protection level)
{
	return !strcmp(json_row_text(subject, "protection"), rf_protection_name(level));
}

/* While a volume changes hands on request, its protection is not judged. */
static bool is_planned_move(struct json_object *subject)
{
	return !strcmp(json_row_text(subject, "planned"), "moving");
}

static enum plugin_state get_subject_state(struct json_object *subject)
{
	if (has_protection_level(subject, RF_PROTECTION_FULL) || is_planned_move(subject))
		return PLUGIN_OK;
	return has_protection_level(subject, RF_PROTECTION_DEGRADED) ? PLUGIN_WARNING
								     : PLUGIN_CRITICAL;
}

static void print_stopped_state(const char *name, struct json_object *service)
{
	struct json_object *since = json_object_object_get(service, "since_unix_ms");
	const char *user = json_row_text(service, "user"),
		   *reason = json_row_text(service, "reason");
	char text[32];

	printf("%s was stopped%s%s", name, *user ? " by " : " on request", user);
	if (since)
		printf(" at %s", out_value(since, OUT_TIME, text, sizeof(text)));
	printf("%s%s%s.", *reason ? " (" : "", reason, *reason ? ")" : "");
}

/* Prints the first sentence. An outage without a request is DOWN, even in a failover.
 */
static void print_service_state(const char *name, struct json_object *subject,
				struct json_object *volume)
{
	const char *state = json_row_text(subject, "service_state"),
		   *planned = json_row_text(subject, "planned"),
		   *host = json_row_text(volume, "leader_host");

	if (!*host)
		host = *json_row_text(subject, "runs_on") ? json_row_text(subject, "runs_on")
							  : "another host";
	if (json_row_flag(volume, "pool"))
		printf("Pool %s is %s on this host.", name,
		       has_protection_level(volume, RF_PROTECTION_DOWN) ? "DOWN" : "active");
	else if (!strcmp(state, "up"))
		printf("%s runs on %s.", name, host);
	else if (!strcmp(state, "stopped"))
		print_stopped_state(name, subject);
	else if (!strcmp(state, "unknown"))
		printf("%s may be up or down; this host cannot tell.", name);
	else if (*planned)
		printf("%s is %s on %s, as planned.", name, planned, host);
	else
		printf("%s is DOWN.", name);
}

static void print_verdict_line(const char *prefix, struct json_object *subject,
			       struct json_object *volume)
{
	const char *name = json_row_text(subject, subject == volume ? "volume" : "service"),
		   *failover = json_row_text(volume, "last_failover"),
		   *text = json_row_text(subject, "protection_text");

	fputs(prefix, stdout);
	if (is_planned_move(subject)) {
		printf("%s is moving, as planned: %s\n", name, text);
		return;
	}
	print_service_state(name, subject, volume);
	printf(" %s: %s",
	       has_protection_level(subject, RF_PROTECTION_FULL) ? "Protected"
								 : "NOT protected",
	       text);
	if (json_row_flag(volume, "array_untested"))
		fputs(" The array is UNTESTED.", stdout);
	if (json_row_flag(volume, "array_loses_keys"))
		fputs(" The array LOSES ITS KEYS in a restart.", stdout);
	if (*failover)
		printf(" The last failover happened because %s.", failover);
	putchar('\n');
}

/* Returns the `index`th subject of a volume, or NULL. */
static struct json_object *find_subject(struct json_object *status, struct json_object *volume,
					size_t index)
{
	size_t services = 0;

	for_each_row (service, status, "services")
		if (!strcmp(json_row_text(service, "on_volume"),
			    json_row_text(volume, "volume")) &&
		    services++ == index)
			return service;
	return services || index ? NULL : volume;
}

void print_verdict_lines(struct json_object *status)
{
	struct json_object *subject;

	for_each_row (volume, status, "volumes")
		for (size_t i = 0; (subject = find_subject(status, volume, i)); i++)
			print_verdict_line("", subject, volume);
}

void print_plugin_lines(struct json_object *status)
{
	static const char *const prefixes[] = {"OK: ", "WARNING: ", "CRITICAL: "};
	struct json_object *subject;

	for (int state = PLUGIN_CRITICAL; state >= PLUGIN_OK; state--)
		for_each_row (volume, status, "volumes")
			for (size_t i = 0; (subject = find_subject(status, volume, i)); i++)
				if ((int)get_subject_state(subject) == state)
					print_verdict_line(prefixes[state], subject, volume);
}

enum plugin_state get_plugin_state(struct json_object *status)
{
	enum plugin_state worst = PLUGIN_OK;
	struct json_object *subject;

	for_each_row (volume, status, "volumes")
		for (size_t i = 0; (subject = find_subject(status, volume, i)); i++)
			if (get_subject_state(subject) > worst)
				worst = get_subject_state(subject);
	return worst;
}
