/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs one function of daemon/service/steps/steps.h, so that a test needs no supervisor.
 *
 *   rf-step PART-ACTION SERVICE [KEY=VALUE...]
 *
 * The keys are those of a service's file. The exit status is the result or the state, and any
 * message is printed. RINGFENCE_SOCKET, RF_STEP_CONFIG and RF_STEP_TAKEOVER_MS are read from
 * the environment.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/service/steps/steps.h"

#define EXIT_USAGE 64

static int run_start_or_stop(const char *action, const struct rf_service *s, char *text)
{
	if (!strcmp(action, "devices-start"))
		return rf_devices_start(s->volume, text);
	if (!strcmp(action, "devices-cut"))
		return rf_devices_cut(s->volume, text);
	if (!strcmp(action, "devices-stop"))
		return rf_devices_stop(s->volume, text);
	if (!strcmp(action, "filesystems-start"))
		return rf_filesystems_start(s, text);
	if (!strcmp(action, "filesystems-stop"))
		return rf_filesystems_stop(s->volume, s->name, text);
	if (!strcmp(action, "addresses-start"))
		return rf_addresses_start(
			s, (uint32_t)atoi(getenv("RF_STEP_TAKEOVER_MS") ?: "0"), text);
	if (!strcmp(action, "addresses-stop"))
		return rf_addresses_stop(s->volume, s->name, text);
	strcpy(text, "Unknown action.");
	return EXIT_USAGE;
}

static int run_action(const char *action, const struct rf_service *s, char *text)
{
	if (!strcmp(action, "devices-observe"))
		return rf_devices_observe(s->volume, text);
	if (!strcmp(action, "filesystems-observe"))
		return rf_filesystems_observe(s, text);
	if (!strcmp(action, "filesystems-full"))
		return rf_filesystems_are_full(s, text);
	if (!strcmp(action, "addresses-observe"))
		return rf_addresses_observe(s, text);
	if (!strcmp(action, "all-rehearse"))
		return rf_steps_rehearse(s, text);
	if (!strcmp(action, "all-adopt"))
		rf_steps_adopt(s);
	else if (!strcmp(action, "all-prepare"))
		rf_steps_prepare(s);
	else
		return run_start_or_stop(action, s, text);
	return 0;
}

int main(int argc, char **argv)
{
	char text[RF_SERVICE_ERROR_BYTES] = "Usage: rf-step PART-ACTION SERVICE [KEY=VALUE...]";
	static struct rf_service s;
	int rc = argc < 3 || rf_service_init(&s, argv[2], text);

	for (int i = 3; !rc && i < argc; i++) {
		const char *key = strsep(&argv[i], "=");

		rc = !argv[i] || rf_service_set(&s, key, argv[i], text);
	}
	if (rc || rf_service_validate(&s, text)) {
		puts(text);
		return EXIT_USAGE;
	}
	rf_step_socket = getenv("RINGFENCE_SOCKET") ?: rf_step_socket;
	rf_step_config = getenv("RF_STEP_CONFIG") ?: rf_step_config;
	*text = 0;
	rc = run_action(argv[1], &s, text);
	if (rc && *text)
		puts(text);
	return rc;
}
