/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the keys of a service against each other, and against another service. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "definition_keys.h"

void rf_service_mount_device(const struct rf_service *s, const struct rf_service_mount *m,
			     char device[2 * RF_SERVICE_PATH_BYTES])
{
	if (*s->vg)
		sprintf(device, "/dev/%s%s%s", s->vg, *m->lv ? "/" : "", m->lv);
	else
		sprintf(device, "/dev/ringfence/%s/%u", s->volume, m->device);
}

static bool are_nested(const char *a, const char *b)
{
	return rf_path_is_within(a, b) || rf_path_is_within(b, a);
}

static bool is_same_device(const struct rf_service *s, const struct rf_service_mount *m,
			   const struct rf_service *other, const struct rf_service_mount *n)
{
	char first[2 * RF_SERVICE_PATH_BYTES], second[2 * RF_SERVICE_PATH_BYTES];

	rf_service_mount_device(s, m, first);
	rf_service_mount_device(other, n, second);
	return are_nested(first, second); /* /dev/GROUP selects the group's only volume. */
}

static int check_mounts(struct rf_service *s, char *error)
{
	for (struct rf_service_mount *m = s->mount; m < s->mount + s->mounts; m++) {
		if (!*s->vg) {
			if (*m->lv && rf_syntax_number("mount", m->lv, 1, RF_DEVICES_MAX,
						       &m->device, error))
				return rf_syntax_error(error,
						       "mount %s:%s: Invalid device number. To "
						       "mount a logical volume, set `vg`.",
						       m->lv, m->path);
			m->device = m->device ?: 1;
			memset(m->lv, 0, sizeof(m->lv));
		}
		for (const struct rf_service_mount *earlier = s->mount; earlier < m;
		     earlier++) {
			if (is_same_device(s, m, s, earlier))
				return rf_syntax_error(
					error,
					"mount %s: Another entry already mounts the same "
					"device on %s. Specify a different device in the form "
					"%s:PATH, or use `bind` for a second directory.",
					m->path, earlier->path, *s->vg ? "LV" : "NUMBER");
			if (rf_path_is_within(earlier->path, m->path))
				return rf_syntax_error(
					error,
					"mount %s would hide the mount on %s, because "
					"filesystems are mounted in the given order. List the "
					"parent directory first.",
					m->path, earlier->path);
		}
	}
	return 0;
}

/* Returns directory number `i` among the mounts and then the binds, or NULL after the last. */
static const char *get_directory(const struct rf_service *s, unsigned i)
{
	if (i < s->mounts)
		return s->mount[i].path;
	return i < s->mounts + s->binds ? s->bind[i - s->mounts].path : NULL;
}

static int check_binds(struct rf_service *s, char *error)
{
	for (unsigned i = 0; i < s->binds; i++) {
		struct rf_service_bind *b = &s->bind[i];
		bool is_on_volume = false;

		if (*b->source != '/') {
			const char *relative = strdupa(b->source);

			stpcpy(stpcpy(stpcpy(b->source, s->mount[0].path), "/"), relative);
		}
		for (unsigned k = 0; k < s->mounts; k++)
			is_on_volume |= rf_path_is_within(b->source, s->mount[k].path);
		if (!is_on_volume)
			return rf_syntax_error(error,
					       "bind %s:%s: The source is not on a filesystem "
					       "of the service. Use a path below %s.",
					       b->source, b->path, s->mount[0].path);
		for (unsigned k = 0; k < s->mounts + i; k++)
			if (rf_path_is_within(get_directory(s, k), b->path))
				return rf_syntax_error(error,
						       "bind %s:%s would hide the mount on %s. "
						       "Choose another directory.",
						       b->source, b->path, get_directory(s, k));
	}
	return 0;
}

static bool is_same_address(const struct rf_service_address *a,
			    const struct rf_service_address *b)
{
	return a->family == b->family && IN6_ARE_ADDR_EQUAL(&a->ip, &b->ip);
}

static int check_addresses(struct rf_service *s, char *error)
{
	for (const struct rf_service_address *a = s->address; a < s->address + s->addresses;
	     a++) {
		if (!s->interface_names && a->prefix == (a->family == AF_INET ? 32u : 128u))
			return rf_syntax_error(error,
					       "address %s: Cannot determine the interface "
					       "from this prefix length. Use the prefix length "
					       "of the network, or set `interface`.",
					       a->text);
		for (const struct rf_service_address *earlier = s->address; earlier < a;
		     earlier++)
			if (is_same_address(a, earlier))
				return rf_syntax_error(
					error,
					"address %s is given twice. Remove one of the entries.",
					a->text);
	}
	strcpy(s->interface, s->interface_name[0]);
	return 0;
}

static int check_jobs(struct rf_service *s, char *error)
{
	for (unsigned i = 0; i < s->jobs; i++)
		for (unsigned k = 0; k < s->units; k++)
			if (!strcmp(s->job[i], s->unit[k]))
				return rf_syntax_error(
					error,
					"job %s is also listed in `unit`. Remove it there.",
					s->job[i]);
	return 0;
}

static int compare_ids(const void *left, const void *right)
{
	const struct rf_service_id *a = left, *b = right;

	return a->is_group - b->is_group ?: strcmp(a->name, b->name);
}

/* Sorts the IDs, because each host finds them in its own order. */
static int check_ids(struct rf_service *s, char *error)
{
	qsort(s->id, s->ids, sizeof(*s->id), compare_ids);
	for (unsigned i = 1; i < s->ids; i++)
		if (!compare_ids(&s->id[i - 1], &s->id[i]))
			return rf_syntax_error(
				error,
				"id: %s has the IDs %u and %u. Remove one of the entries.",
				s->id[i].name, s->id[i - 1].id, s->id[i].id);
	return 0;
}

static int check_aparts(struct rf_service *s, char *error)
{
	for (unsigned i = 0; i < s->aparts; i++)
		if (!strcmp(s->apart[i], s->name))
			return rf_syntax_error(
				error,
				"apart %s names this service itself. List other services.",
				s->name);
	return 0;
}

static int check_dependencies(const struct rf_service *s, const char **key, char *error)
{
	static const struct {
		const char *key, *needs;
	} dependencies[] = {{"mount-options", "mount"},
			    {"bind", "mount"},
			    {"interface", "address"},
			    {"gateway", "address"},
			    {"failback", "prefer"}};

	for (size_t i = 0; i < sizeof(dependencies) / sizeof(*dependencies); i++) {
		*key = dependencies[i].key;
		if (service_key_count(service_key_find(*key, error), s) &&
		    !service_key_count(service_key_find(dependencies[i].needs, error), s))
			return rf_syntax_error(
				error, "The key %s requires the key %s. Add %s, or remove %s.",
				*key, dependencies[i].needs, dependencies[i].needs, *key);
	}
	return 0;
}

int service_validate(struct rf_service *s, const char **key, char *error)
{
	static const struct {
		const char *key;
		int (*check)(struct rf_service *s, char *error);
	} checks[] = {
		{"mount", check_mounts}, {"bind", check_binds}, {"address", check_addresses},
		{"job", check_jobs},     {"id", check_ids},     {"apart", check_aparts}};
	int rc;

	*key = NULL;
	if (!*s->volume)
		return rf_syntax_error(
			error,
			"The key volume is missing. Set it to a volume of ringfence.conf.");
	if (!*s->vg && !s->mounts && !s->addresses && !s->units && !s->jobs)
		return rf_syntax_error(error, "The service has nothing to start. Specify at "
					      "least one of vg, mount, address, unit and job.");
	rc = check_dependencies(s, key, error);
	for (size_t i = 0; !rc && i < sizeof(checks) / sizeof(*checks); i++) {
		*key = checks[i].key;
		rc = checks[i].check(s, error);
	}
	return rc;
}

int rf_service_validate(struct rf_service *s, char error[RF_SERVICE_ERROR_BYTES])
{
	const char *key;

	return service_validate(s, &key, error);
}

static int report_conflict(const char *key, const char *value, const struct rf_service *other,
			   const char *object, char *error)
{
	return rf_syntax_error(error,
			       "%s %s: Service %s already uses this %s. Choose another %s, or "
			       "remove that service with `ringfence setup --remove %s`.",
			       key, value, other->name, object, object, other->name);
}

static int check_directory_conflict(const char *directory, const struct rf_service *other,
				    char *error)
{
	const char *used;

	for (unsigned i = 0; (used = get_directory(other, i)); i++) {
		if (!strcmp(directory, used))
			return report_conflict("mount", directory, other, "mount point", error);
		if (are_nested(directory, used))
			return rf_syntax_error(
				error,
				"mount %s: Service %s mounts %s. Services start in any order, "
				"so one mount could hide the other. Choose another mount "
				"point, or put both mounts into one service.",
				directory, other->name, used);
	}
	return 0;
}

int rf_service_check_conflict(const struct rf_service *s, const struct rf_service *other,
			      char error[RF_SERVICE_ERROR_BYTES])
{
	for (unsigned i = 0; i < s->addresses; i++)
		for (unsigned k = 0; k < other->addresses; k++)
			if (is_same_address(&s->address[i], &other->address[k]))
				return report_conflict("address", s->address[i].text, other,
						       "address", error);
	for (unsigned i = 0; get_directory(s, i); i++)
		if (check_directory_conflict(get_directory(s, i), other, error))
			return -EINVAL;
	for (unsigned i = 0; i < s->mounts; i++)
		for (unsigned k = 0; k < other->mounts; k++)
			if (is_same_device(s, &s->mount[i], other, &other->mount[k]))
				return report_conflict("mount", s->mount[i].path, other,
						       "device", error);
	return 0;
}
