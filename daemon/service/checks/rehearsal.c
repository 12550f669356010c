/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Rehearses the start of a service, and tests its configuration. See rehearsal.h. */
#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "daemon/lib/format/utf8.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/errmsg.h"
#include "rehearsal.h"
#include "ringfence/claim.h"
#include "same_files.h"
#include "unit_rehearsal.h"

#define REHEARSAL_BUS_TIMEOUT_MS 10000
#define CONFIG_TEST_TIMEOUT_MS 25000u
/*
 * A test also depends on files that no digest covers, so it is repeated after this multiple of
 * its duration. A cheap test therefore runs in each round.
 */
#define PASSED_IDLE_FACTOR 200
#define FAILED_IDLE_FACTOR 10
#define RETEST_MAX_MS 600000
#define set_finding(r, kind, ...) \
	((r)->finding = rf_errmsg((r)->text, sizeof((r)->text), kind, __VA_ARGS__))

static void list_late_paths(struct late_paths *late, const struct rf_service *s)
{
	for (unsigned i = 0; i < s->mounts; i++)
		late_paths_add(late, s->mount[i].path);
	for (unsigned i = 0; i < s->binds; i++)
		late_paths_add(late, s->bind[i].path);
}

static bool run_config_test(struct rf_rehearsal *r, const struct rf_service *s,
			    const struct rf_server_profile *p)
{
	struct rf_script run = {.service = s,
				.profile = p,
				.timeout_ms = CONFIG_TEST_TIMEOUT_MS,
				.hides_volume = true};
	struct rf_profile_facts facts;

	if ((!p || rf_script_get_instance(&run, &facts)) &&
	    !rf_script_run(&run, p ? p->config_test : s->config_test))
		return true;
	return rf_errmsg(r->test_failure, sizeof(r->test_failure), false,
			 "The configuration test%s%.40s fails. %s", p ? " of " : "",
			 p ? p->name : "", run.message);
}

static uint64_t digest_test_inputs(const struct rf_rehearsal *r, const struct rf_service *s,
				   const struct rf_profiles *profiles)
{
	uint64_t digest = rf_service_digest(s);
	struct stat generated;

	/* A package that is installed or removed reloads systemd, which renews this directory.
	 */
	if (!stat("/run/systemd/generator", &generated))
		digest += (uint64_t)generated.st_ctim.tv_sec * 1000000000 +
			  (uint64_t)generated.st_ctim.tv_nsec;
	for (unsigned i = 0; i < r->files; i++)
		digest = 31 * digest + r->file[i].digest;
	for (const struct rf_server_profile *p = profiles->profile;
	     p < profiles->profile + profiles->count; p++)
		digest = 31 * digest + rf_crc32c(p->config_test, strlen(p->config_test));
	return digest;
}

static void test_configuration(struct rf_rehearsal *r, const struct rf_service *s,
			       const struct rf_profiles *profiles)
{
	const uint64_t inputs = digest_test_inputs(r, s, profiles);
	const long long start_ms = rf_boot_ms();
	bool has_passed = true;

	if (inputs == r->tested_inputs && start_ms < r->tested_until_ms)
		return;
	*r->test_failure = 0;
	if (*s->config_test && strcmp(s->config_test, RF_SERVICE_NONE))
		has_passed = run_config_test(r, s, NULL);
	for (unsigned i = 0; has_passed && !*s->config_test && i < profiles->count; i++)
		if (*profiles->profile[i].config_test)
			has_passed = run_config_test(r, s, &profiles->profile[i]);
	r->tested_inputs = inputs;
	r->tested_until_ms = rf_boot_ms() +
			     MIN(RETEST_MAX_MS,
				 (rf_boot_ms() - start_ms) * (has_passed ? PASSED_IDLE_FACTOR
									 : FAILED_IDLE_FACTOR));
}

/* Returns false if the check of the service begins with the path of a program that cannot run.
 */
static bool can_run_check(struct unit_rehearsal *u, const struct rf_service *s)
{
	char program[RF_SERVICE_COMMAND_BYTES];

	snprintf(program, sizeof(program), "%.*s", (int)strcspn(s->check, " \t;|&<>"),
		 s->check);
	return *program != '/' || strpbrk(program, "$*?[\\'\"`") || !s->mounts ||
	       late_paths_contain(&u->late, program) || !access(program, X_OK) ||
	       rf_program_examine(&(struct rf_program){0}, program, u->why);
}

static void rehearse_with_systemd(struct rf_rehearsal *r, struct unit_rehearsal *u,
				  const struct rf_service *s)
{
	char error[RF_SERVICE_ERROR_BYTES];
	struct rf_profiles profiles;
	const bool has_profiles = !rf_profiles_load(&profiles, s, error);

	r->files = rf_same_files_digest(s, &profiles, &u->late, r->file);
	if (!rf_rehearse_ids(u, s)) {
		set_finding(r, RF_FINDING_IDS, "%s", u->why);
		return;
	}
	if (!rf_rehearse_units(u, s)) {
		set_finding(r, RF_FINDING_CANNOT_START, "%.76s: %s", u->unit, u->why);
		return;
	}
	/* systemd queues its signals for this connection, and a test can take seconds. */
	rf_bus_close(&u->bus);
	test_configuration(r, s, &profiles);
	if (*r->test_failure)
		set_finding(r, RF_FINDING_CONFIG_TEST, "%s", r->test_failure);
	else if (!has_profiles)
		set_finding(r, RF_FINDING_BAD_FILE, "%.319s", error);
	else if (!can_run_check(u, s))
		set_finding(r, RF_FINDING_BAD_FILE, "The check cannot run. %s", u->why);
	else
		set_finding(r, RF_FINDING_NONE, "%s", "");
}

bool rf_rehearse_service(struct rf_rehearsal *r, const struct rf_service *s,
			 const struct rf_service_list *all)
{
	static const char *const volatile_directories[] = {"/dev", "/proc", "/run", "/sys",
							   "/tmp"};
	struct rf_rehearsal next = *r;
	struct unit_rehearsal u = {0};

	gethostname(u.host, HOST_NAME_MAX);
	for (size_t i = 0; i < sizeof(volatile_directories) / sizeof(*volatile_directories);
	     i++)
		late_paths_add(&u.late, volatile_directories[i]);
	list_late_paths(&u.late, s);
	for (unsigned i = 0; all && i < all->count; i++)
		list_late_paths(&u.late, &all->entry[i].service);
	u.has_timed_out = !rf_bus_connect(&u.bus, RF_BUS_DIRECT, REHEARSAL_BUS_TIMEOUT_MS);
	if (!u.has_timed_out)
		rehearse_with_systemd(&next, &u, s);
	rf_bus_close(&u.bus);
	free(u.late.directories);
	rf_utf8_make_printable(next.text);
	if (!u.has_timed_out)
		*r = next;
	return !u.has_timed_out;
}
