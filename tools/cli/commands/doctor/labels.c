/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the `ringfence doctor` check of the SELinux labels of the mount points. */
#include <string.h>
#include <unistd.h>

#include "daemon/service/service_definition.h"
#include "doctor.h"
#include "tools/cli/lib/hosts/hosts.h"

#define QUERY_MS 10000u

/* With these options, restorecon(8) only prints a label that differs from the policy. */
static void check_mount_label(void *ctx, const char *option, const char *value,
			      bool is_essential)
{
	const char *path = strchr(value, '/');
	const struct host_command query = {.argv = HOST_ARGV("restorecon", "-inv", path),
					   .timeout_ms = QUERY_MS};
	struct host_output output;

	(void)ctx;
	(void)is_essential;
	if (strcmp(option, "mount") || !path)
		return;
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

static void check_service_labels(const struct service *s, void *ctx)
{
	service_for_each_option(s, check_mount_label, ctx);
}

void doctor_check_labels(void)
{
	if (!access("/sys/fs/selinux/enforce", F_OK))
		service_for_each(check_service_labels, NULL);
}
