/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Compares what the hosts have found out about a service. step.c writes each survey. */
#include <string.h>

#include "setup.h"

static const char *get_survey_item(struct json_object *survey, const char *key, size_t i)
{
	return json_object_get_string(json_row_item(survey, key, i));
}

/* The check of the other hosts fails if they lack such a unit. */
static int merge_units(struct setup *s, const struct host *host, struct json_object *survey)
{
	const char *unit;
	int rc = 0;

	for (size_t i = 0; !rc && (unit = get_survey_item(survey, "units", i)); i++) {
		if (setup_has_unit(&s->wanted, unit))
			continue;
		if (s->is_verbatim) {
			note("Warning: On %s, %s depends on the service or is a part of it, "
			     "but does not move. Add it to the key %s.",
			     host->name, unit, strstr(unit, ".timer") ? "job" : "unit");
			continue;
		}
		if (!setup_has_unit(&s->installed, unit))
			note("On %s, %s belongs to the service too, so it runs only on the "
			     "leader.",
			     host->name, unit);
		rc = setup_add_unit(s, unit);
	}
	return rc;
}

/* The first host whose directory does not simply belong to root decides. */
static void merge_owners(struct setup *s, struct json_object *survey)
{
	json_object_object_foreach (json_object_object_get(survey, "directories"), path, row)
		if (*json_row_text(row, "owner") &&
		    strcmp(json_row_text(row, "owner"), "0:0 755") &&
		    !*json_row_text(s->owners, path))
			out_text(s->owners, path, json_row_text(row, "owner"));
}

/* Returns the survey of the host that has the data. */
static struct json_object *find_source(const struct host_list *hosts,
				       struct json_object *const *survey)
{
	struct json_object *source = survey[0];

	for (uint32_t i = 0; i < hosts->count; i++) {
		if (json_row_flag(survey[i], "in_use"))
			return survey[i];
		if (hosts->host[i].is_local)
			source = survey[i];
	}
	return source;
}

static bool has_id_name(const struct rf_service *service, const struct rf_service_id *id)
{
	for (const struct rf_service_id *x = service->id; x < service->id + service->ids; x++)
		if (x->is_group == id->is_group && !strcmp(x->name, id->name))
			return true;
	return false;
}

/* Only the host on which the volume is in use can show that an ID has changed or has gone. */
static int merge_ids(struct setup *s, struct json_object *source, bool keeps_ids)
{
	static struct rf_service found;
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service *w = &s->wanted;
	const char *text;

	found.ids = 0;
	for (size_t i = 0; (text = get_survey_item(source, "ids", i)); i++)
		if (rf_service_set(&found, "id", text, error))
			return fail(RF_EXIT_BAD_DATA, "%s", error);
	if (!keeps_ids && json_row_flag(source, "in_use"))
		w->ids = 0;
	for (unsigned i = 0; i < found.ids && w->ids < RF_SERVICE_IDS_MAX; i++)
		if (!has_id_name(w, &found.id[i]))
			w->id[w->ids++] = found.id[i];
	return 0;
}

int setup_merge_surveys(struct setup *s, const struct host_list *hosts,
			struct json_object *const *survey, bool keeps_ids)
{
	struct json_object *source = find_source(hosts, survey);
	int rc = s->is_verbatim ? 0 : merge_ids(s, source, keeps_ids);

	merge_owners(s, source);
	for (uint32_t i = 0; !rc && i < hosts->count; i++) {
		const unsigned kernel = (unsigned)json_row_number(survey[i], "kernel");

		if (kernel && (!s->oldest_kernel || kernel < s->oldest_kernel))
			s->oldest_kernel = kernel;
		merge_owners(s, survey[i]);
		rc = merge_units(s, &hosts->host[i], survey[i]);
	}
	return rc;
}

static long long sum_sample_kib(struct json_object *survey)
{
	long long kib = 0;

	json_object_object_foreach (json_object_object_get(survey, "directories"), path, row)
		kib += *path ? json_row_number(row, "sample_kib") : 0;
	return kib;
}

int setup_check_copy_source(const struct setup *s, const struct host_list *hosts,
			    struct json_object *const *survey)
{
	const long long kib = sum_sample_kib(find_source(hosts, survey));

	if (!s->copies || s->is_installed)
		return 0;
	if (!kib)
		return fail(RF_EXIT_BAD_VALUE,
			    "--copy: %s is empty or missing on this host. Correct --mount, run "
			    "the command on the host with the data, or omit --copy. No host "
			    "was changed.",
			    s->wanted.mount->path);
	/* A package installation leaves a small, unused database on each host. */
	for (uint32_t i = 0; !s->replaces_local && i < hosts->count; i++)
		if (sum_sample_kib(survey[i]) > 2 * kib)
			return fail(RF_EXIT_UNSAFE,
				    "--copy copies the data of this host, but %s has much more "
				    "data in the mount point. Run the command there, or add "
				    "--replace-local. No host was changed.",
				    hosts->host[i].name);
	return 0;
}
