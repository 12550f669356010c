/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Drafts the service file from the options and the installed file, and compares the two. */
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/sys/text.h"
#include "daemon/service/definition_keys.h"
#include "daemon/service/systemd/guards.h"
#include "setup.h"

#define VALUES_BYTES 4096

const char *setup_get_unit(const struct rf_service *service, unsigned i)
{
	if (i < service->units)
		return service->unit[i];
	return i < service->units + service->jobs ? service->job[i - service->units] : NULL;
}

bool setup_has_unit(const struct rf_service *service, const char *unit)
{
	const char *member;

	for (unsigned i = 0; (member = setup_get_unit(service, i)); i++)
		if (!strcmp(member, unit))
			return true;
	return false;
}

bool setup_controls_unit(const struct setup *s, const char *unit)
{
	char guard[PATH_MAX];

	snprintf(guard, sizeof(guard), RF_UNITS_DIR "/%s.d/ringfence-%s.conf", unit, s->name);
	return setup_has_unit(&s->installed, unit) || (s->is_installed && !access(guard, F_OK));
}

bool setup_has_directory(const struct rf_service *service, const char *path)
{
	const char *directory;

	for (unsigned i = 0; (directory = rf_service_directory(service, i)); i++)
		if (!strcmp(directory, path))
			return true;
	return false;
}

int setup_load_installed(struct setup *s)
{
	char error[RF_SERVICE_ERROR_BYTES];
	int rc;

	rc = rf_service_read(s->name, &s->installed_text, error);
	if (rc && rc != -ENOENT && !s->is_forced)
		return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO, "%s", error);
	rc = rf_service_load(&s->installed, s->name, error);
	s->is_installed = !rc;
	if (rc)
		memset(&s->installed, 0, sizeof(s->installed));
	if (rc && rc != -ENOENT && rc != -EINVAL)
		return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_IO, "%s", error);
	if (s->installed_text &&
	    rf_service_parse(&s->wanted, s->installed_text, strlen(s->installed_text), s->name,
			     error) &&
	    !s->is_forced && !s->is_removal && !s->is_verbatim)
		return fail(RF_EXIT_UNSAFE,
			    RF_SERVICES_DIR
			    "/%s.conf was edited, and is invalid. %s Correct it "
			    "with `ringfence service edit %s`, or add --force to "
			    "replace it.",
			    s->name, error, s->name);
	return 0;
}

int setup_set_key(struct setup *s, const char *key, const char *value)
{
	char error[RF_SERVICE_ERROR_BYTES];

	return rf_service_set(&s->wanted, key, value, error)
		       ? fail(RF_EXIT_BAD_VALUE, "%s", error)
		       : 0;
}

void setup_add_id(struct rf_service *service, bool is_group, const char *name)
{
	const struct passwd *user = is_group ? NULL : getpwnam(name);
	const struct group *group = is_group ? getgrnam(name) : NULL;
	const unsigned id = user ? user->pw_uid : group ? group->gr_gid : 0;
	char text[128], ignored[RF_SERVICE_ERROR_BYTES];

	snprintf(text, sizeof(text), "%s:%s:%u", is_group ? "group" : "user", name, id);
	/* The list takes no duplicate, and a sample of the owners is sufficient. */
	if (id)
		rf_service_set(service, "id", text, ignored);
}

/* Returns true if the options clear the key, so that the keys that need it must go too. */
static bool is_key_cleared(struct json_object *options, const char *key)
{
	struct json_object *value;

	for (size_t i = 0; (value = json_row_item(options, key, i)); i++)
		if (*json_object_get_string(value))
			return false;
	return json_object_object_get(options, key);
}

static bool is_key_replaced(const struct setup *s, struct json_object *options, const char *key)
{
	/* The command has chosen these values itself, and could choose others now. */
	const bool is_derived =
		!strcmp(key, "volume") || !strcmp(key, "id") || !strcmp(key, "profile") ||
		(!strcmp(key, "gateway") && json_object_object_get(options, "address"));

	if (s->resets && !is_derived)
		return true;
	if ((!strcmp(key, "bind") || !strcmp(key, "mount-options")) &&
	    is_key_cleared(options, "mount"))
		return true;
	if ((!strcmp(key, "interface") || !strcmp(key, "gateway")) &&
	    is_key_cleared(options, "address"))
		return true;
	return json_object_object_get(options, key);
}

int setup_begin_draft(struct setup *s, struct json_object *options)
{
	char error[RF_SERVICE_ERROR_BYTES], text[SERVICE_VALUE_BYTES];
	struct json_object *value;
	int rc = 0;

	if (rf_service_init(&s->wanted, s->name, error))
		return fail(RF_EXIT_BAD_VALUE, "%s", error);
	for (const struct service_key *k = service_keys; s->is_installed && k->name; k++)
		for (unsigned i = 0; !rc && !is_key_replaced(s, options, k->name) &&
				     i < service_key_count(k, &s->installed);
		     i++) {
			service_key_format(k, &s->installed, i, text);
			rc = setup_set_key(s, k->name, text);
		}
	json_object_object_foreach (options, key, values) {
		if (!rc && !service_key_find(key, error))
			rc = fail(RF_EXIT_BAD_VALUE, "%s", error);
		for (size_t i = 0; !rc && (value = json_row_item(values, NULL, i)); i++)
			if (*json_object_get_string(value))
				rc = setup_set_key(s, key, json_object_get_string(value));
	}
	return rc;
}

static char *format_values(const struct service_key *k, const struct rf_service *service,
			   char text[VALUES_BYTES])
{
	char value[SERVICE_VALUE_BYTES];

	*text = 0;
	for (unsigned i = 0; i < service_key_count(k, service); i++) {
		service_key_format(k, service, i, value);
		rf_append(text, VALUES_BYTES, "%s%s", i ? ", " : "", value);
	}
	return text;
}

/* Returns true if `b` has each value that `a` has for a key. */
static bool has_all_values(const struct service_key *k, const struct rf_service *a,
			   const struct rf_service *b)
{
	char value[SERVICE_VALUE_BYTES], other[SERVICE_VALUE_BYTES];

	for (unsigned i = 0; i < service_key_count(k, a); i++) {
		bool is_found = false;

		service_key_format(k, a, i, value);
		for (unsigned n = 0; !is_found && n < service_key_count(k, b); n++) {
			service_key_format(k, b, n, other);
			is_found = !strcmp(value, other);
		}
		if (!is_found)
			return false;
	}
	return true;
}

/* The hosts find the units in different orders, and only these two lists depend on theirs. */
static bool has_other_values(const struct service_key *k, const struct rf_service *a,
			     const struct rf_service *b)
{
	char before[VALUES_BYTES], after[VALUES_BYTES];

	if (!strcmp(k->name, "prefer") || !strcmp(k->name, "interface"))
		return strcmp(format_values(k, a, before), format_values(k, b, after));
	return !has_all_values(k, a, b) || !has_all_values(k, b, a);
}

static bool is_key_changed(const struct service_key *k, const struct setup *s)
{
	return has_other_values(k, &s->installed, &s->wanted);
}

/* Returns true if the command adds values to a key because of an option for another key. */
static bool is_key_completed(struct json_object *options, const char *key)
{
	if (!strcmp(key, "gateway"))
		return json_object_object_get(options, "address");
	if (strcmp(key, "unit") && strcmp(key, "job") && strcmp(key, "mount") &&
	    strcmp(key, "bind") && strcmp(key, "profile"))
		return false;
	return json_object_object_get(options, "unit") ||
	       json_object_object_get(options, "profile");
}

const char *setup_find_missed_change(const struct setup *s, struct json_object *options,
				     const struct rf_service *other)
{
	for (const struct service_key *k = service_keys; k->name; k++) {
		/* The IDs may differ between the hosts. */
		if (!strcmp(k->name, "id") || is_key_replaced(s, options, k->name) ||
		    !has_other_values(k, other, &s->installed) ||
		    !has_other_values(k, other, &s->wanted))
			continue;
		/* The command may be completing a change that was interrupted. */
		if (!is_key_completed(options, k->name) ||
		    !has_all_values(k, other, &s->wanted))
			return k->name;
	}
	return nullptr;
}

static int edit_key(struct setup *s, const struct service_key *k)
{
	char error[RF_SERVICE_ERROR_BYTES], value[SERVICE_VALUE_BYTES],
		assignment[SERVICE_VALUE_BYTES + 32];
	const unsigned count = service_key_count(k, &s->wanted);

	for (unsigned i = 0; !i || i < count; i++) {
		*value = 0;
		if (count)
			service_key_format(k, &s->wanted, i, value);
		snprintf(assignment, sizeof(assignment), "%s%s=%s", k->name, i ? "+" : "",
			 value);
		if (rf_service_edit(&s->text, assignment, error) < 0)
			return fail(RF_EXIT_BAD_VALUE, "%s", error);
	}
	return 0;
}

/* Returns true if the installed file is in force, so that its comments can be kept. */
static bool is_text_in_force(const struct setup *s)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service parsed;

	return s->is_installed && s->installed_text &&
	       !rf_service_parse(&parsed, s->installed_text, strlen(s->installed_text), "",
				 error) &&
	       rf_service_digest(&parsed) == rf_service_digest(&s->installed);
}

int setup_end_draft(struct setup *s)
{
	const struct rf_service *w = &s->wanted;
	char error[RF_SERVICE_ERROR_BYTES];
	int rc = 0;

	if (!*w->vg && !w->mounts && !w->addresses && !w->units && !w->jobs)
		return fail(RF_EXIT_USAGE, "The service has nothing to start. Specify at least "
					   "one of --vg, --mount, --address and --unit.");
	if (rf_service_validate(&s->wanted, error))
		return fail(RF_EXIT_BAD_VALUE, "%s", error);
	free(s->text);
	if (!is_text_in_force(s)) {
		s->text = rf_service_format(w);
		return 0;
	}
	s->text = check_alloc(strdup(s->installed_text));
	for (const struct service_key *k = service_keys; !rc && k->name; k++)
		if (is_key_changed(k, s))
			rc = edit_key(s, k);
	return rc;
}

void setup_note_changes(const struct setup *s)
{
	char before[VALUES_BYTES], after[VALUES_BYTES];

	for (const struct service_key *k = service_keys; k->name; k++) {
		format_values(k, &s->wanted, after);
		if (!s->is_installed) {
			if (*after)
				note("  %s = %s", k->name, after);
		} else if (is_key_changed(k, s)) {
			format_values(k, &s->installed, before);
			note("  %s = %s (was %s)", k->name, *after ? after : "the default",
			     *before ? before : "the default");
		} else if (*after) {
			note("  %s = %s", k->name, after);
		}
	}
}

const char *setup_find_storage_change(const struct setup *s)
{
	static const char *const keys[] = {"volume", "vg", "mount", "bind", "mount-options"};
	char error[RF_SERVICE_ERROR_BYTES];

	for (size_t i = 0; s->is_installed && i < sizeof(keys) / sizeof(*keys); i++)
		if (is_key_changed(service_key_find(keys[i], error), s))
			return keys[i];
	return NULL;
}

bool setup_has_new_unit(const struct setup *s)
{
	for (unsigned i = 0; i < s->wanted.units; i++)
		if (!setup_has_unit(&s->installed, s->wanted.unit[i]))
			return true;
	return false;
}

bool setup_accepts_local_data(const struct setup *s)
{
	return s->is_forced ||
	       (s->is_installed && !setup_has_new_unit(s) && !setup_find_storage_change(s));
}

const char *setup_find_disruption(const struct setup *s)
{
	static const char *const lists[] = {"address", "unit"};
	char error[RF_SERVICE_ERROR_BYTES];

	for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++)
		if (!has_all_values(service_key_find(lists[i], error), &s->installed,
				    &s->wanted))
			return lists[i];
	if (s->installed.addresses && is_key_changed(service_key_find("interface", error), s))
		return "interface";
	return setup_find_storage_change(s);
}
