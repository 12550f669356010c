/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds the signed export names (ringfence/key.h) for `nbd-name` and `nbd-proxy`. */
#ifndef RF_TOOLS_CLI_COMMANDS_NBD_EXPORT_NAME_H
#define RF_TOOLS_CLI_COMMANDS_NBD_EXPORT_NAME_H

#include "ringfence/key.h"
#include "tools/common/tool.h"

/* Holds the options that select the key, or replace the values of the local daemon. */
struct export_options {
	const char *key_file, *config_path;
	uint64_t epoch, incarnation;
	uint32_t node, device;
	bool epoch_given, incarnation_given, node_given, config_given;
};
extern struct export_options export_options;

/* clang-format off */
#define EXPORT_OPTS                                                                        \
	{"device", "N", "Select a device of the volume, counted from 1; default 1",        \
	 OPT_U32, &export_options.device, NULL},                                           \
	{"key-file", "FILE",                                                               \
	 "Sign with this key file instead of the configured [auth] key-file",              \
	 OPT_TEXT, &export_options.key_file, NULL},                                        \
	{"config", "FILE", "Read the key-file setting from this configuration file",       \
	 OPT_TEXT, &export_options.config_path, &export_options.config_given}
/* clang-format on */

/*
 * Completes `conn`, whose kind the caller has set, from the status of the daemon, and writes
 * its name. Returns an exit code.
 */
int export_find(const char *volume, struct rf_conn *conn, char name[RF_CONN_NAME_BYTES]);
/* Signs `conn` with the current key. Returns an exit code, and keeps `name` after a failure. */
int export_sign(const struct rf_conn *conn, char name[RF_CONN_NAME_BYTES]);

#endif
