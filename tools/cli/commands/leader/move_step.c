/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements move_step.h. */
#include <stdio.h>

#include "move_step.h"
#include "tools/cli/lib/hosts/hosts.h"

int move_step_run(const char *volume, uint32_t node, uint32_t timeout_ms, const char *reason)
{
	const char *argv[12] = {"ringfence", "--json", "--quiet", "move", "--reason", reason};
	char to[24], timeout[32];
	struct host_output output;
	unsigned argc = 6;
	int status;

	snprintf(to, sizeof(to), "--to=%u", node);
	snprintf(timeout, sizeof(timeout), "--timeout=%ums", timeout_ms);
	if (node)
		argv[argc++] = to;
	if (timeout_ms)
		argv[argc++] = timeout;
	argv[argc++] = "--";
	argv[argc] = volume;
	status = host_run(hosts_local(),
			  &(struct host_command){
				  .argv = argv, .timeout_ms = HOST_NO_TIMEOUT, .activity = ""},
			  &output);
	host_output_free(&output);
	return status < 0 || status > 127
		       ? host_report_failure(hosts_local(), status, "move a volume")
		       : status;
}
