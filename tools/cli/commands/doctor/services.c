/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the `ringfence doctor` checks of the services' files and mount points. */
#include <string.h>
#include <unistd.h>

#include "daemon/service/attachments.h"
#include "doctor.h"
#include "tools/cli/lib/hosts/hosts.h"
#include "tools/cli/lib/service/data_use.h"

#define QUERY_MS 10000u

/* With these options, restorecon(8) only prints a label that differs from the policy. */
static void check_mount_label(const char *path)
{
	const struct host_command query = {.argv = HOST_ARGV("restorecon", "-inv", path),
					   .timeout_ms = QUERY_MS};
	struct host_output output;

	if (host_run(hosts_local(), &query, &output))
		doctor_report(DOCTOR_SKIP, "selinux", path, NULL, "restorecon has failed.");
	else if (*output.text)
		doctor_report(DOCTOR_WARN, "selinux", path,
			      "Run `restorecon -R` on it, or keep the label with `semanage "
			      "fcontext`.",
			      "The label differs from the policy, so a confined service may "
			      "fail. %.*s",
			      (int)strcspn(output.text, "\n"), output.text);
	else
		doctor_report(DOCTOR_PASS, "selinux", path, NULL,
			      "The label matches the policy.");
	host_output_free(&output);
}

static void check_service(const struct doctor *d, const struct rf_service_entry *e)
{
	const struct rf_service *s = &e->service;
	char error[RF_SERVICE_ERROR_BYTES];

	if (*e->problem)
		doctor_report(DOCTOR_WARN, "services", s->name, NULL, "%s", e->problem);
	if (!e->is_usable)
		return;
	if (service_find_attachment(s, s, &d->config, error))
		doctor_report(DOCTOR_WARN, "services", s->name, NULL, "%s", error);
	for (unsigned i = 0; !access("/sys/fs/selinux/enforce", F_OK) && i < s->mounts; i++)
		check_mount_label(s->mount[i].path);
}

void doctor_check_services(const struct doctor *d)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list all;

	if (rf_service_load_all(&all, 0, error))
		doctor_report(DOCTOR_SKIP, "services", RF_SERVICES_DIR, NULL, "%s", error);
	for (unsigned i = 0; i < all.count; i++)
		check_service(d, &all.entry[i]);
	rf_service_list_free(&all);
}
