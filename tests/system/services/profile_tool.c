/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-profile ACTION KEY=VALUE...
 *
 * Applies one function of daemon/service/checks to a service with these keys, without a
 * cluster. The actions are `data`, `describe`, `check`, `rehearse`, `files`, `links` and
 * `probe`. LINKS in the environment holds the leader's result of `links`. The output begins
 * with the result.
 */
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "daemon/service/checks/probe.h"
#include "daemon/service/checks/rehearsal.h"

static struct rf_check check;
static char text[RF_SCRIPT_OUTPUT_BYTES];

static int print_data_directories(void)
{
	char error[RF_SERVICE_ERROR_BYTES];

	for (unsigned i = 0; i < check.profiles.count; i++) {
		const struct rf_server_profile *p = &check.profiles.profile[i];

		if (rf_profile_query(&check.service, p, p->data_directory, text, error))
			return puts(error), 1;
		fputs(text, stdout);
	}
	return 0;
}

static int print_rehearsal(bool lists_files)
{
	static const char *const names[RF_FINDINGS] = {
		[RF_FINDING_NONE] = "passed",
		[RF_FINDING_BAD_FILE] = "bad-file",
		[RF_FINDING_IDS] = "ids",
		[RF_FINDING_CANNOT_START] = "cannot-start",
		[RF_FINDING_CONFIG_TEST] = "config-test"};
	static struct rf_rehearsal r;

	if (!rf_rehearse_service(&r, &check.service, NULL))
		return puts("systemd has not replied"), 1;
	for (unsigned i = 0; lists_files && i < r.files; i++)
		printf("%08x %s\n", r.file[i].digest, r.file[i].path);
	if (!lists_files)
		printf("%s %s\n", names[r.finding], r.text);
	return 0;
}

static int run_action(const char *action)
{
	static const char *const results[] = {"passed", "failed", "busy", "unknown"};
	const char *result = "";

	if (!strcmp(action, "data"))
		return print_data_directories();
	if (!strcmp(action, "rehearse") || !strcmp(action, "files"))
		return print_rehearsal(*action == 'f');
	if (!strcmp(action, "links"))
		return printf("%" PRIu64 "\n", rf_probe_get_links()) < 0;
	if (!strcmp(action, "describe"))
		rf_check_describe(&check, text);
	else if (!strcmp(action, "check"))
		result = results[rf_check_run(&check, text)];
	else if (!strcmp(action, "probe"))
		result = results[!rf_probe_service(
			&check, "leader", strtoull(getenv("LINKS") ?: "0", NULL, 10), text)];
	else
		return 2;
	printf("%s %s\n", result, text);
	return 0;
}

int main(int argc, char **argv)
{
	static struct rf_service s;

	rf_service_init(&s, "test", text);
	strcpy(s.volume, "vol0");
	for (int i = 2; i < argc; i++) {
		const char *key = strsep(&argv[i], "=");

		if (rf_service_set(&s, key, argv[i] ?: "", text))
			return puts(text), 2;
	}
	rf_check_init(&check, &s);
	return argc > 1 ? run_action(argv[1]) : 2;
}
