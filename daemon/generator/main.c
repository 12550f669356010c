/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements ringfence-generator, which systemd runs at boot and at each reload. See
 * systemd.generator(7). A link in systemd's directory leads to this program, which is installed
 * beside the supervisor.
 */
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>

#include "daemon/service/systemd/generate.h"
#include "ringfence/error.h"

int main(int argc, char **argv)
{
	char self[PATH_MAX], supervisor[PATH_MAX], error[RF_SERVICE_ERROR_BYTES];
	struct rf_service_list list;
	int rc;

	if ((argc != 2 && argc != 4) || *argv[1] == '-') {
		fputs("Usage: ringfence-generator DIRECTORY\nWrite the systemd units of the "
		      "services.\n",
		      stderr);
		return EX_USAGE;
	}
	if (!realpath("/proc/self/exe", self)) {
		fprintf(stderr, "ringfence-generator: /proc/self/exe: %s\n",
			rf_error_text(errno));
		return EX_OSERR;
	}
	snprintf(supervisor, sizeof(supervisor), "%s/ringfence-supervisor", dirname(self));
	rc = rf_service_load_all(&list, 0, error)
		     ?: rf_generate_units(&list, argv[1], supervisor, error);
	if (rc)
		fprintf(stderr, "ringfence-generator: %s\n", error);
	rf_service_list_free(&list);
	return rc ? EX_IOERR : 0;
}
