/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds the addresses, devices, mount points and units that another service already uses. */
#include <string.h>

#include "tools/cli/lib/service/spec.h"

struct conflict_search {
	const struct service_spec *spec;
	int rc;
};

static int fail_conflict(const char *option, const char *argument, const char *service,
			 const char *object)
{
	return fail(RF_EXIT_UNSAFE,
		    "%s %s: Service %s already uses this %s. Choose another %s, or remove that "
		    "service with `ringfence setup --remove %s`.",
		    option, argument, service, object, object, service);
}

static int check_part_conflict(const struct service_spec *r, const struct service_part *p,
			       const char *service)
{
	for (unsigned i = 0; i < r->addresses.count; i++)
		for (unsigned k = 0; k < p->addresses; k++)
			if (service_address_equals(&r->address[i], &p->address[k]))
				return fail_conflict("--address", r->addresses.item[i], service,
						     "address");
	for (unsigned i = 0; p->kind == PART_FILESYSTEM && i < r->mounts.count; i++) {
		if (!strcmp(p->directory, r->mount[i].directory))
			return fail_conflict("--mount", r->mounts.item[i], service,
					     "mount point");
		if (is_path_prefix(p->directory, r->mount[i].directory) ||
		    is_path_prefix(r->mount[i].directory, p->directory))
			return fail(RF_EXIT_UNSAFE,
				    "--mount %s: Service %s mounts %s. Services start in any "
				    "order, so one mount could hide the other. Choose another "
				    "mount point, or put both mounts into one service.",
				    r->mounts.item[i], service, p->directory);
		/* /dev/GROUP selects the only logical volume of the group. */
		if (is_path_prefix(p->device, r->mount[i].device) ||
		    is_path_prefix(r->mount[i].device, p->device))
			return fail_conflict("--mount", r->mounts.item[i], service, "device");
	}
	for (unsigned i = 0; i < r->members; i++)
		if (!strcmp(p->unit, r->member[i]))
			note("Warning: %s also belongs to service %s. The unit runs only while "
			     "both services run on the same host.",
			     p->unit, service);
	return 0;
}

static void search_service_conflicts(const struct service *other, void *ctx)
{
	struct conflict_search *search = ctx;
	struct service_part part;

	if (!strcmp(other->name, search->spec->name))
		return;
	for (unsigned i = 0; !search->rc && i < other->files; i++) {
		service_part_load(&other->file[i], &part);
		search->rc = check_part_conflict(search->spec, &part, other->name);
	}
}

int spec_check_conflicts(const struct service_spec *r)
{
	struct conflict_search search = {r, 0};

	service_for_each(search_service_conflicts, &search);
	return search.rc;
}
