/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Declares the parts of `ringfence setup service`. The command drafts the service file from its
 * options, the installed file and what it finds on this host. It then runs two steps on each
 * host: a check, and the change. A step is this command with --step, and receives its request
 * as JSON on standard input.
 *
 * Functions that return int print any error and return an exit code.
 */
#ifndef RF_TOOLS_CLI_COMMANDS_SERVICE_SETUP_H
#define RF_TOOLS_CLI_COMMANDS_SERVICE_SETUP_H

#include "daemon/service/attachments.h"
#include "tools/cli/lib/hosts/hosts.h"
#include "tools/cli/lib/service/systemctl.h"
#include "tools/cli/output.h"

#define SETUP_LEADER_TIMEOUT_MS 180000

struct setup {
	const char *name, *config_path;
	/* These options say how to reach the wanted state. Each step receives them. */
	const char *mkfs;
	bool copies, copies_links, replaces_local, may_restart, drops_mount, skips_start;
	bool is_forced, is_removal;
	bool is_local, is_check_only, is_step;
	/* If set, the step only deletes the record of the service's stop on this volume. */
	const char *former_volume;
	bool resets;      /* The keys that no option sets return to their defaults. */
	bool is_verbatim; /* The text is given, so the surveys add nothing to it. */
	/* If set, judges the version that is in force on each host. Returns an exit code. */
	int (*check_previous)(const struct setup *s, const struct host *host, const char *text);

	struct rf_config config;
	const struct rf_config_volume *volume;
	/* `installed` holds the service that is in force, and is zero unless `is_installed`. */
	struct rf_service installed, wanted;
	bool is_installed;
	char *installed_text, *text; /* The installed file or NULL, and the wanted file. */

	/* Lists the users of the units and the owners of the data, with their IDs on this host.
	 */
	struct rf_service local_ids;
	/* In a step, these flags describe the installed service on this host. */
	bool is_running, is_mounted;

	/* The surveys of all hosts provide these facts. */
	unsigned oldest_kernel;     /* See setup_get_kernel(). */
	struct json_object *owners; /* Maps a local directory to "UID:GID MODE". */
};

/* ---- draft.c ---- */

int setup_load_installed(struct setup *s);
/*
 * Begins s->wanted with the installed keys, and replaces those that `options` contains. That
 * object maps a key to a list of values, of which the empty ones are ignored.
 */
int setup_begin_draft(struct setup *s, struct json_object *options);
/*
 * Returns a key in which `other`, the version on another host, differs from both the installed
 * and the wanted service although no option sets it. Returns NULL if there is none.
 */
const char *setup_find_missed_change(const struct setup *s, struct json_object *options,
				     const struct rf_service *other);
/* Sets a key of s->wanted, or appends to a list. */
int setup_set_key(struct setup *s, const char *key, const char *value);
/* Adds a user or group with its ID on this host, unless it is root or unknown. */
void setup_add_id(struct rf_service *service, bool is_group, const char *name);
/* Validates s->wanted, and sets s->text. */
int setup_end_draft(struct setup *s);
/* Prints each key that differs between the installed and the wanted service. */
void setup_note_changes(const struct setup *s);
/* Return a key whose change needs a new mount, or interrupts a running service; or NULL. */
const char *setup_find_storage_change(const struct setup *s);
const char *setup_find_disruption(const struct setup *s);
bool setup_has_new_unit(const struct setup *s);
/* Returns true if data outside the volume is accepted, or is not a result of this change. */
bool setup_accepts_local_data(const struct setup *s);
/* Returns unit `i` of a service, or NULL at the end. The timers of the jobs come last. */
const char *setup_get_unit(const struct rf_service *service, unsigned i);
bool setup_has_unit(const struct rf_service *service, const char *unit);
/* Returns true if the installed service lists the unit, or runs it behind an umbrella unit. */
bool setup_controls_unit(const struct setup *s, const char *unit);
bool setup_has_directory(const struct rf_service *service, const char *path);

/* ---- volume.c ---- */

/* Finds the volume of s->wanted in s->config. Without one, selects the only volume. */
int setup_resolve_volume(struct setup *s);
/* Checks that this host can use the volume and the wanted parts of it. */
int setup_check_volume(const struct setup *s);
/* Stores the block device of mount `i`. The volume group must be active. */
void setup_find_device(const struct setup *s, unsigned i, char device[PATH_MAX]);

/* ---- members.c ---- */

/* Adds a unit to s->wanted, or a job if it is a timer, unless it is a member already. */
int setup_add_unit(struct setup *s, const char *unit);
/* Gives the units of s->wanted their primary names, and turns its timers into jobs. */
int setup_resolve_units(struct setup *s);
/* Adds the units that must move with those of s->wanted, and finds their users.
 * With `warns`, also names the units that use the service's data without moving. */
int setup_add_members(struct setup *s, bool warns);

/* ---- profile.c ---- */

/* Adds the profile, the units and the directories that the profiles of the units provide. */
int setup_apply_profiles(struct setup *s, bool may_add_mount);
/* Returns true if a profile has added the bind mount on `path`. */
bool setup_is_profile_bind(const struct setup *s, const char *path);
/* Prints what will be watched, and fails if that is nothing. */
int setup_plan_watch(const struct setup *s);

/* ---- network.c ---- */

/* Adds the default gateway of each address, if it replies. */
int setup_add_gateways(struct setup *s);
/* Checks the new addresses and gateways from this host. */
int setup_check_network(const struct setup *s);
/* Checks that no other machine replies for a new address. */
int setup_probe_addresses(const struct setup *s);

/* ---- local_data.c ---- */

/* Adds the size and the owners of the files in the mount points to a survey. */
int setup_survey_data(struct setup *s, struct json_object *survey);
/* Checks the mount points and the files in them. */
int setup_check_local_data(const struct setup *s, struct json_object *survey);
/* Checks that this host has the users and groups of s->wanted. */
int setup_check_ids(const struct setup *s);
/* Runs the action prepare, check, mark, unmark or copy of the script local-data for each mount.
 */
int setup_run_data_action(const struct setup *s, const char *action);

/* ---- mkfs.c, features.c ---- */

/* Examines the open devices, and creates the filesystems of --mkfs. */
int setup_create_filesystems(const struct setup *s);
/* Returns the release of the running kernel as 1000 * MAJOR + MINOR, or 0 if it is unknown. */
unsigned setup_get_kernel(void);

struct setup_features {
	/* Describes a feature that the oldest kernel lacks, or is "" if there is none. */
	char text[128];
	const char *mkfs_option[16]; /* These arguments of mkfs disable all such features. */
	unsigned mkfs_options;
};
/* Compares the filesystem on a device with the oldest kernel. */
int setup_find_new_features(const char *device, const char *type, unsigned oldest_kernel,
			    struct setup_features *found);

/* ---- survey.c ---- */

/* Completes s->wanted from the surveys, which are in the order of the hosts. */
int setup_merge_surveys(struct setup *s, const struct host_list *hosts,
			struct json_object *const *survey, bool keeps_ids);
/* Checks that --copy would take the data from the right host. */
int setup_check_copy_source(const struct setup *s, const struct host_list *hosts,
			    struct json_object *const *survey);

/* ---- coordinate.c ---- */

/* Loads the installed service from another host, if this host has missed its setup. */
int setup_fetch_installed(struct setup *s);
/* Reports that a host has another version of the service. `key` names the difference, or is
 * NULL. */
int setup_fail_other_version(const struct setup *s, const struct host *host, const char *key);
/* Checks all hosts, then changes them, and prints the result. --id sets `keeps_ids`. */
int setup_all_hosts(struct setup *s, bool keeps_ids);
/*
 * Installs the valid file `text` on all hosts as it is. The caller has set the name, the path
 * of the configuration and the options.
 */
int setup_apply_text(struct setup *s, const char *text);
/* Begins the JSON result, which lists the service file. */
struct json_object *setup_begin_result(const struct setup *s);

/* ---- step.c, apply.c ---- */

/* Returns the request for a step. `previous` is the version that the check has found there. */
struct json_object *setup_write_request(const struct setup *s, const char *previous);
/* Reads a request from standard input, and checks or changes this host. */
int setup_run_step(struct setup *s);

/* Describes the role of this host, and what a step has done. */
struct setup_outcome {
	bool is_leader, is_installed, is_running;
	bool is_stopped; /* The service or one of its units was stopped on purpose. */
};
/* Returns true if the file `name` exists in the service's directory in /run. */
bool setup_has_run_file(const struct setup *s, const char *name);
int setup_install_service(struct setup *s, struct setup_outcome *outcome);
int setup_remove_service(struct setup *s);

#endif
