/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the `ringfence doctor` check of an NBD server that this host runs. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "doctor.h"
#include "tools/cli/lib/hosts/hosts.h"

#define TARGET_SETTINGS "/etc/default/ringfence-target"
#define COMMAND_MS 5000u

/* Returns true if the settings override the single thread that the unit selects. */
static bool has_more_threads(void)
{
	const struct host_command search = {
		.argv = HOST_ARGV("grep", "-Eq", "^[^#]*(--threads[= ]|-t *)([02-9]|1[0-9])",
				  TARGET_SETTINGS),
		.timeout_ms = COMMAND_MS};

	return !host_run(hosts_local(), &search, NULL);
}

/*
 * These releases abort if two threads reply to a client that has disconnected. nbdkit's commit
 * bf8653b3 added the assertion in raw_send_socket(), and commit 9d82aa4f removed it.
 */
static bool aborts_on_disconnect(const char *version)
{
	return !strcmp(version, "1.32.4") || !strcmp(version, "1.32.5");
}

void doctor_check_nbd_server(void)
{
	const struct host_command query = {.argv = HOST_ARGV("nbdkit", "--version"),
					   .timeout_ms = COMMAND_MS,
					   .captures_errors = true};
	struct host_output output;
	char version[16];

	if (access(TARGET_SETTINGS, R_OK))
		return;
	if (!host_run(hosts_local(), &query, &output) &&
	    sscanf(output.text, "nbdkit %15s", version) == 1 && aborts_on_disconnect(version) &&
	    has_more_threads())
		doctor_report(DOCTOR_WARN, "nbd-server", NULL,
			      "Upgrade to nbdkit 1.34 or later, or remove --threads from "
			      "LISTEN in " TARGET_SETTINGS ".",
			      "nbdkit %s can abort when a client disconnects with requests in "
			      "flight. That ends the epochs of all its volumes.",
			      version);
	host_output_free(&output);
}
