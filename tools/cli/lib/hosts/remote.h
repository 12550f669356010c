/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Accesses the key file and the daemon of a host, locally or through ssh. Keys are passed on
 * standard input and output, never on a command line. Functions that return an exit code print
 * their own errors.
 */
#ifndef RF_TOOLS_CLI_LIB_HOSTS_REMOTE_H
#define RF_TOOLS_CLI_LIB_HOSTS_REMOTE_H

#include <json-c/json.h>
#include <stdint.h>

#include "ringfence/key.h"
#include "hosts.h"

#define KEYS_TEXT_BYTES (RF_KEYS_MAX * (2 * RF_KEY_BYTES + 5) + 1)

/* Formats keys as the contents of a key file. Returns the length of the text. */
size_t keys_to_text(const struct rf_keys *keys, char text[KEYS_TEXT_BYTES]);
/* Parses the contents of a key file. Returns false if they are invalid. */
bool keys_from_text(struct rf_keys *keys, const char *text);

struct key_host {
	const char *name, *file;
	bool is_local;
	uint32_t timeout_ms;
	/*
	 * True for a cluster node. False for a storage host, which needs neither ringfenced nor
	 * the ringfence command.
	 */
	bool is_node;
	/* The latest output of `ringfence --json status` on the host. */
	struct json_object *status;
};

int remote_read_keys(const struct key_host *h, struct rf_keys *keys);
/*
 * Writes the cluster keys in `keys` to the host's key file, atomically and durably. On a
 * cluster node, the function also reloads the daemon and verifies that it uses the new keys.
 * Returns an exit code.
 */
int remote_install_keys(struct key_host *h, const struct rf_keys *keys);
int remote_query_status(struct key_host *h);

/*
 * Runs a local program and passes the cluster keys on its standard input. Returns false if the
 * program failed or timed out.
 */
bool run_with_keys(char *const *argv, const struct rf_keys *keys, uint32_t timeout_ms);

#endif
