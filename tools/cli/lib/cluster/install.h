/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes this host for `ringfence init` and `ringfence join`, and records what has changed.
 * Functions that return int print any error and return an exit code.
 */
#ifndef RF_TOOLS_CLI_LIB_CLUSTER_INSTALL_H
#define RF_TOOLS_CLI_LIB_CLUSTER_INSTALL_H

#include "ringfence/key.h"
#include "tools/cli/lib/hosts/membership.h"

#define INSTALL_DIRECTORY "/etc/ringfence"

/* The options and the result that both commands share. */
struct install {
	bool dry_run, no_start;
	uint32_t timeout_ms; /* The value of --timeout, or 0 to derive it from the timings. */
	struct json_object *doc;
};
extern struct install install;

#define INSTALL_OPTIONS                                                                   \
	{"no-start",        NULL, "Do not enable or start ringfenced", OPT_FLAG,          \
	 &install.no_start, NULL},                                                        \
		{"timeout",                                                               \
		 "TIME",                                                                  \
		 "Wait at most this long for the daemon to become ready",                 \
		 OPT_SEC,                                                                 \
		 &install.timeout_ms,                                                     \
		 NULL},                                                                   \
	{                                                                                 \
		"dry-run", NULL, "Run the checks without changing anything", OPT_DRY_RUN, \
			&install.dry_run, NULL                                            \
	}

/* Checks the privileges, and takes the lock of operation_lock(). */
int install_begin(void);
/* Prints the result with --json, also after a failure. Returns `rc`. */
int install_end(int rc);
/* Prints a line of the result, unless --json or --quiet was given. */
__attribute__((format(printf, 1, 2))) void install_print(const char *format, ...);
/* Adds a change to the result. A dry run records the changes that it would make. */
void install_record_change(const char *change);
void install_record_identity(const struct rf_config *config);
/* Prints the next step, and adds its command to the result. */
void install_print_next_step(const char *instruction, const char *command);

/*
 * Replaces a file atomically and durably, unless it has this text already. `change` is the name
 * under which the result lists the file, or NULL.
 */
int install_file(const char *path, const char *text, mode_t mode, const char *change);
int install_key_file(const char *path, const struct rf_keys *keys);
/* Loads the configuration of this host. *exists is false if there is none. */
int install_load_config(struct rf_config *config, bool *exists);

bool install_is_daemon_running(void);
/*
 * Checks that the daemon can be started, so that the command fails before it writes anything.
 */
int install_check_startable(bool is_configured);
/* Enables and starts ringfenced.service, or restarts it if it lacks a section of `config`. */
int install_start_daemon(const struct rf_config *config);
/*
 * Restarts a running daemon, which keeps its leaderships and locks. Without systemd, prints a
 * note.
 */
int install_restart_daemon(void);
/* Waits until this host is the leader or a standby of each volume. */
int install_wait_until_ready(const struct rf_config *config, const struct rf_timing *timing);

#endif
