/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the `ringfence doctor` check of the generated services. An upgrade does not
 * rewrite their files, so they lack the corrections of the new release until the setup is
 * repeated.
 */
#include <stdlib.h>

#include "doctor.h"
#include "tools/cli/lib/service/files.h"
#include "tools/common/tool.h"

/* Every service uses this script, which tools/cli/lib/service/units.c embeds. */
extern const char step_device[];

void doctor_check_services(void)
{
	struct service *current = check_alloc(calloc(1, sizeof(*current)));
	FILE *text = service_file_begin(current, STEPS_DIR "/device");

	fputs(step_device, text);
	service_file_end(current, text);
	if (service_file_state(current->file) == FILE_DIFFERS)
		doctor_report(
			DOCTOR_WARN, "services", STEPS_DIR,
			"Repeat `ringfence setup service` for each service, and move it once. "
			"See ringfence-upgrade(7).",
			"Another release has generated the services, so they lack the "
			"corrections of this release.");
	service_free(current);
	free(current);
}
