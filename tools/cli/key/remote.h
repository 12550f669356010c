/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Key file and daemon of a host: of this one, or of another by ssh. Keys travel on standard
 * input and output, never on a command line. Functions return an exit code, and have said why.
 */
#ifndef RF_TOOLS_CLI_KEY_REMOTE_H
#define RF_TOOLS_CLI_KEY_REMOTE_H

#include <json-c/json.h>
#include <stdbool.h>
#include <stdint.h>

#include "ringfence/key.h"

struct key_host {
	const char *name, *file;
	const char *ssh; /* a command for the shell; NULL: this host */
	uint32_t timeout_ms;
	bool is_node;               /* else a storage host, which has neither daemon nor tool */
	struct json_object *status; /* what its daemon said last */
};

int remote_read_keys(const struct key_host *h, struct rf_keys *keys);
/* Replaces the file at once and durably. Of a node: 0 only if its daemon has these keys then.
 */
int remote_install_keys(struct key_host *h, const struct rf_keys *keys);
int remote_query_status(struct key_host *h);
/* Row i of a list in that status, NULL behind the last; and a value of a row, "" for null. */
struct json_object *remote_status_row(const struct key_host *h, const char *list, size_t i);
const char *remote_row_text(struct json_object *row, const char *key);

/* Runs a program of this host with a key file as its standard input. False: it failed. */
bool run_with_keys(char *const *argv, const struct rf_keys *keys, uint32_t timeout_ms);

#endif
