/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Controls units with systemctl(1), and reads their state and their configuration. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/service/systemd_bus.h"
#include "systemctl.h"
#include "tools/cli/lib/hosts/hosts.h"

#define COMMAND_TIMEOUT_S 60

bool systemd_is_running(void)
{
	return !access("/run/systemd/system", F_OK);
}

int systemctl_try(const char *const *argv, unsigned seconds)
{
	const struct host_command command = {argv, .timeout_ms = seconds * 1000,
					     .activity = ""};

	return host_run(hosts_local(), &command, NULL);
}

int systemctl_run(const char *verb, const char *unit)
{
	const char *argv[] = {"systemctl", verb, "--", unit, NULL};

	if (!systemctl_try(argv, COMMAND_TIMEOUT_S))
		return 0;
	return fail(RF_EXIT_UNREACHABLE,
		    "`systemctl %s%s%s` failed or timed out after %u s. Run `ringfence status` "
		    "to check the services.",
		    verb, unit ? " " : "", unit ?: "", COMMAND_TIMEOUT_S);
}

struct unit_query {
	struct rf_bus_object object;
	struct unit_state *next;
};

static void store_unit_state(const struct rf_bus_unit *unit, void *ctx)
{
	struct unit_query *q = ctx;
	struct rf_bus_object *o = &q->object;
	struct unit_state *u = q->next++;
	char text[PATH_MAX];

	snprintf(u->load, sizeof(u->load), "%s", unit->load);
	snprintf(u->active, sizeof(u->active), "%s", unit->active);
	snprintf(u->sub, sizeof(u->sub), "%s", unit->sub);
	u->job = unit->job_id;
	o->path = unit->path;
	u->changed_us = rf_bus_get_number(o, "Unit.StateChangeTimestampMonotonic", 't');
	if (strcmp(strrchr(unit->name, '.'), ".service"))
		return;
	snprintf(u->result, sizeof(u->result), "%.23s",
		 rf_bus_get_text(o, "Service.Result", text));
	snprintf(u->text, sizeof(u->text), "%.255s",
		 rf_bus_get_text(o, "Service.StatusText", text));
	u->exit_code = rf_bus_get_number(o, "Service.ExecMainCode", 'i');
	u->exit_status = rf_bus_get_number(o, "Service.ExecMainStatus", 'i');
	u->pid = rf_bus_get_number(o, "Service.MainPID", 'u');
}

bool systemd_query_units(struct unit_state *unit, unsigned units, unsigned seconds)
{
	char **names = check_alloc(calloc(units + 1, sizeof(*names)));
	struct unit_query q = {.next = unit};
	bool is_complete;

	for (unsigned i = 0; i < units; i++)
		names[i] = unit[i].name;
	/* ListUnitsByNames loads each unit, and omits only an invalid name (dbus-manager.c). */
	is_complete =
		rf_bus_connect(&q.object.bus, RF_BUS_DIRECT, seconds * 1000) &&
		rf_bus_list_units(q.object.bus, names, false, store_unit_state, &q) >= 0 &&
		!q.object.has_failed && q.next == unit + units;
	rf_bus_close(&q.object.bus);
	free(names);
	return is_complete;
}

int systemd_query_own_unit(const char *owner, const char *suffix, bool *is_active)
{
	struct unit_state u = {0};

	snprintf(u.name, sizeof(u.name), "ringfence-%s%s", owner, suffix);
	if (systemd_is_running() && !systemd_query_units(&u, 1, SYSTEMCTL_QUERY_S))
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to query the state of the unit. Check that `systemctl "
			    "status` works.",
			    u.name);
	*is_active = !strcmp(u.active, "active");
	return 0;
}

char *systemctl_read_properties(const char *unit)
{
	const struct host_command show = {.argv = HOST_ARGV("systemctl", "show", "--", unit),
					  .timeout_ms = SYSTEMCTL_QUERY_S * 1000};
	struct host_output output;
	char *text = NULL;

	if (host_run(hosts_local(), &show, &output))
		fail(0, "Failed to query the unit with `systemctl show %s`.", unit);
	else if (asprintf(&text, "\n%s", output.text) < 0)
		check_alloc(NULL);
	host_output_free(&output);
	return text;
}

const char *unit_property(const char *properties, const char *key)
{
	char start[64];
	const int length = snprintf(start, sizeof(start), "\n%s=", key);
	const char *line = strstr(properties, start);

	return line ? line + length : "";
}

bool unit_next_word(const char **list, char word[UNIT_NAME_BYTES])
{
	const char *c = *list + strspn(*list, " ");
	const bool is_quoted = *c == '"'; /* systemctl quotes a list item with a backslash. */
	size_t n = 0;

	for (; *c && *c != ' ' && *c != '\n'; c++) {
		c += is_quoted && c[0] == '\\' && c[1] == '\\';
		if (*c != '"' && n < UNIT_NAME_BYTES - 1)
			word[n++] = *c;
	}
	word[n] = 0;
	*list = c;
	return n > 0;
}

bool unit_property_has(const char *properties, const char *key, const char *word)
{
	char item[UNIT_NAME_BYTES];

	for (const char *list = unit_property(properties, key); unit_next_word(&list, item);)
		if (!word || !strcmp(item, word))
			return true;
	return false;
}
