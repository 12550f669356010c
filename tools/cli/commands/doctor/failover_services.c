/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks the data and the addresses of the services for the failover test. See failover.h. */
#include <string.h>

#include "daemon/service/checks/probe.h"
#include "failover.h"
#include "tools/cli/lib/service/data_use.h"

static struct rf_check check;

static int load_service(const char *name)
{
	static struct rf_service service;
	char error[RF_SERVICE_ERROR_BYTES];

	if (rf_service_load(&service, name, error))
		return fail(RF_EXIT_CONFIG, "%s", error);
	rf_check_init(&check, &service);
	return 0;
}

int failover_plan_services(struct json_object *services, const struct rf_config *config,
			   const struct control_status *status, const struct status_volume *v)
{
	int rc = 0;

	for (const struct status_service *s = status->service;
	     !rc && s < status->service + status->services; s++) {
		struct json_object *row;
		bool is_known;

		if (strcmp(s->volume, v->name))
			continue;
		rc = load_service(s->name) ?: service_check_attachments(&check.service, &check.service, config) ?: service_check_data_directories(&check.service, &is_known);
		/* The new leader reports such a directory again. */
		rc = rc == RF_EXIT_CANNOT_TELL ? 0 : rc;
		if (rc || v->role != RF_ROLE_ACTIVE)
			continue;
		if (s->state == RF_RUN_STOPPED) {
			note("Service %s is stopped, so it is not tested.", s->name);
			continue;
		}
		row = service_survey_data_use(&check.service);
		json_object_object_add(services, s->name, row);
		/* A profile knows the ports. For another server, only its first port is tested.
		 */
		if (check.profiles.count || check.service.check_port)
			json_object_object_del(row, "port");
	}
	return rc;
}

int failover_verify_services(struct json_object *services)
{
	int rc = 0;

	json_object_object_foreach (services, name, before)
		rc = failover_get_worse(
			rc,
			load_service(name) ?: service_check_data_use(&check.service, before));
	return rc;
}

static int probe_service(const char *name, struct json_object *row, struct json_object *request)
{
	const uint64_t links = json_object_get_uint64(json_object_object_get(request, "links"));
	const uint32_t port = (uint32_t)json_row_number(row, "port");
	const char *leader = json_row_text(request, "leader");
	char text[RF_CHECK_TEXT_BYTES];
	const int rc = load_service(name);

	if (rc || !check.service.addresses)
		return rc;
	check.service.check_port = port ?: check.service.check_port;
	for (unsigned attempt = 0; attempt < 2; attempt++)
		if (rf_probe_service(&check, leader, links, text)) {
			if (!json_row_flag(request, "is_first"))
				note("Service %s on %s replies at %s.", name, leader,
				     check.service.address->text);
			return 0;
		}
	if (!port || !json_row_flag(request, "is_first"))
		return fail(RF_EXIT_NO, "Service %s: %s", name, text);
	note("Service %s listens on port %u, but this host cannot reach that port, so the test "
	     "checks only the address.",
	     name, port);
	json_object_object_del(row, "port");
	return probe_service(name, row, request);
}

int failover_probe_services(struct json_object *reply, struct json_object *request)
{
	struct json_object *services = json_object_object_get(request, "services");
	int rc = 0;

	json_object_object_foreach (services, name, row)
		rc = failover_get_worse(rc, probe_service(name, row, request));
	json_object_object_add(reply, "services", json_object_get(services));
	return rc;
}
