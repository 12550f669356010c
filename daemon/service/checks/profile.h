/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loads profiles, which are data files that describe a packaged server. PROFILES in
 * ringfence-services(7) documents their keys. Loading reads files only, and asks no daemon.
 */
#ifndef RF_DAEMON_SERVICE_CHECKS_PROFILE_H
#define RF_DAEMON_SERVICE_CHECKS_PROFILE_H

#include "daemon/service/definition.h"

/* A file in this directory replaces the installed file of the same name. */
#define RF_PROFILES_DIR "/etc/ringfence/profiles"
#define RF_PROFILE_TEXT_BYTES 2048u
#define RF_PROFILES_MAX 8u /* Limits the profiles of one service. */

/* This value disables the keys `profile`, `check` and `config-test` of a service. */
#define RF_SERVICE_NONE "none"

/* Each field holds the lines of its key, separated by newlines, or "" if the key is not set. */
struct rf_server_profile {
	char name[RF_NAME_BYTES];
	char unit[RF_SERVICE_UNIT_BYTES]; /* The unit of the service that it describes, or "".
					   */

	/* These patterns of fnmatch(3) select the profile. */
	char match_unit[RF_PROFILE_TEXT_BYTES], match_command[RF_PROFILE_TEXT_BYTES];
	char match_file[RF_PROFILE_TEXT_BYTES]; /* They apply only if this path exists. */

	/* `ringfence setup` uses these keys. */
	char data_directory[RF_PROFILE_TEXT_BYTES]; /* Is a script for rf_profile_query(). */
	/* Is the default mount point if it contains all data directories. */
	char mount[RF_PROFILE_TEXT_BYTES];
	/* Lists entries for the keys `bind` and `unit` of the service, one on each line. */
	char add_bind[RF_PROFILE_TEXT_BYTES], add_unit[RF_PROFILE_TEXT_BYTES];
	char note[RF_PROFILE_TEXT_BYTES]; /* Holds sentences for the plan. */

	/* The generator adds these lines to the section [Service] of `unit`. */
	char unit_setting[RF_PROFILE_TEXT_BYTES];

	/* check.h, rehearsal.h and probe.h use these keys. */
	char instance[RF_PROFILE_TEXT_BYTES], ports[RF_PROFILE_TEXT_BYTES];
	char check[RF_PROFILE_TEXT_BYTES], check_description[RF_PROFILE_TEXT_BYTES];
	char check_connection[RF_PROFILE_TEXT_BYTES];
	bool checks_connections; /* The previous key is "yes". */
	char config_test[RF_PROFILE_TEXT_BYTES], same_files[RF_PROFILE_TEXT_BYTES];
};

struct rf_profiles {
	unsigned count;
	struct rf_server_profile profile[RF_PROFILES_MAX];
};

/*
 * Loads the profiles of a service: the one that its key `profile` names, and those that match
 * the names of its units. With `profile = none`, there are none. "@SERVICE@" in a profile
 * becomes the name of the service. Returns 0, or -errno and a message. The profiles that could
 * be loaded are valid even then.
 */
int rf_profiles_load(struct rf_profiles *set, const struct rf_service *s,
		     char error[RF_SERVICE_ERROR_BYTES]);
/*
 * Finds the profile for a unit whose name selects none, such as a unit that runs a container.
 * `command` holds the words of its ExecStart=, separated by spaces. The caller stores the
 * result in the key `profile`. Returns false if no profile matches.
 */
bool rf_profile_match_command(const char *command, char name[RF_NAME_BYTES]);
/* Parses the text of a profile. Messages begin with "ORIGIN:LINE: ". */
int rf_profile_parse(struct rf_server_profile *p, const char *text, size_t bytes,
		     const char *origin, char error[RF_SERVICE_ERROR_BYTES]);

#endif
