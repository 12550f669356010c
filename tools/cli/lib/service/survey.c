/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports and compares what the hosts have found out about a service. See survey.h. */
#include <string.h>

#include "survey.h"
#include "tools/cli/output.h"

void survey_write(struct json_object *doc, const struct service_spec *r,
		  const struct service *s, bool is_installed)
{
	struct json_object *o = out_object(doc, "survey"), *units = out_array(o, "units"),
			   *ids = out_array(o, "ids");
	char text[SERVICE_ID_TEXT_BYTES];
	long long kib = 0;

	for (unsigned i = 0; i < r->members; i++)
		json_object_array_add(units, json_object_new_string(r->member[i]));
	for (unsigned i = 0; i < s->ids; i++)
		json_object_array_add(
			ids, json_object_new_string(service_id_format(&s->id[i], text)));
	for (unsigned i = 0; i < r->mounts.count; i++)
		kib += r->mount[i].kib;
	out_int(o, "sample_kib", kib);
	out_bool(o, "installed", is_installed);
	out_bool(o, "in_use", r->is_in_use);
}

static const char *get_survey_item(struct json_object *survey, const char *key, size_t i)
{
	return json_object_get_string(json_row_item(survey, key, i));
}

static void add_missing_item(struct opt_list *list, const char *item)
{
	for (unsigned i = 0; i < list->count; i++)
		if (!strcmp(list->item[i], item))
			return;
	if (list->count < RF_VOLUMES_MAX)
		list->item[list->count++] = item;
}

/* Checks that host `b` has each member of host `a`. A missing activator is enabled there. */
static int merge_units(struct service_spec *r, const struct host_list *hosts,
		       struct json_object *const *survey, uint32_t a, uint32_t b)
{
	const char *unit, *other;

	for (size_t i = 0; (unit = get_survey_item(survey[a], "units", i)); i++) {
		size_t k = 0;

		while ((other = get_survey_item(survey[b], "units", k)) && strcmp(other, unit))
			k++;
		if (!other && !is_activator_unit(unit))
			return fail(RF_EXIT_CONFIG,
				    "The service includes %s on %s, but not on %s. Configure "
				    "the hosts alike, or name only the units that move with "
				    "--unit. No host was changed.",
				    unit, hosts->host[a].name, hosts->host[b].name);
		if (!other)
			add_missing_item(&r->units, unit);
	}
	return 0;
}

int survey_merge(struct service_spec *r, const struct host_list *hosts,
		 struct json_object *const *survey)
{
	struct json_object *source = NULL; /* Describes the host that has the data. */
	bool is_installed = false;
	const char *id;
	int rc = 0;

	for (uint32_t i = 0; i < hosts->count; i++)
		if (!survey[i])
			return fail(
				RF_EXIT_BAD_DATA,
				"%s: The result of the check is incomplete. Run the command "
				"with --local --check there. No host was changed.",
				hosts->host[i].name);
	for (uint32_t i = 0; i < hosts->count; i++) {
		if (json_row_number(survey[i], "in_use") ||
		    (!source && hosts->host[i].is_local))
			source = survey[i];
		is_installed |= json_row_number(survey[i], "installed");
		for (uint32_t k = 0; !rc && k < hosts->count; k++)
			rc = merge_units(r, hosts, survey, i, k);
	}
	for (size_t i = 0; (id = get_survey_item(source, "ids", i)); i++)
		add_missing_item(&r->ids, id);
	r->is_in_use = json_row_number(source, "in_use");
	if (!rc && r->copies && !is_installed && !json_row_number(source, "sample_kib"))
		return fail(RF_EXIT_BAD_VALUE,
			    "--copy: %s is empty or missing on this host. Correct --mount, run "
			    "the command on the host with the data, or omit --copy. No host "
			    "was changed.",
			    r->mount->directory);
	/* A package installation leaves a small, unused database on each host. */
	for (uint32_t i = 0;
	     !rc && r->copies && !r->replaces_local && !is_installed && i < hosts->count; i++)
		if (json_row_number(survey[i], "sample_kib") >
		    2 * json_row_number(source, "sample_kib"))
			rc = fail(RF_EXIT_UNSAFE,
				  "--copy copies the data of this host, but %s has much more "
				  "data in the mount point. Run the command there, or add "
				  "--replace-local. No host was changed.",
				  hosts->host[i].name);
	return rc || is_installed ? rc : spec_probe_addresses(r);
}
