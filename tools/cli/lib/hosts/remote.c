/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Accesses the key file and the daemon of the local host or of a remote host for `ringfence
 * rotate-key`.
 */
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "remote.h"
#include "tools/cli/output.h"

size_t keys_to_text(const struct rf_keys *keys, char text[KEYS_TEXT_BYTES])
{
	char hex[2 * RF_KEY_BYTES + 1];
	size_t used = 0;

	for (unsigned i = 0; i < keys->count; i++) {
		sodium_bin2hex(hex, sizeof(hex), keys->key[i].bytes, RF_KEY_BYTES);
		used += (size_t)snprintf(text + used, KEYS_TEXT_BYTES - used, "%u %s\n",
					 keys->key[i].id, hex);
	}
	explicit_bzero(hex, sizeof(hex));
	return used;
}

bool keys_from_text(struct rf_keys *keys, const char *text)
{
	int rc, fd = hosts_create_memory_file(text, strlen(text));
	char path[32], err[256];

	snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	rc = rf_keys_load(keys, path, err, sizeof(err));
	close(fd);
	return !rc;
}

/* Explains a result of host_run() that the command itself has not, and returns that result. */
static int report_lost_host(const struct key_host *h, int status)
{
	if (status == HOST_TIMED_OUT)
		fail(RF_EXIT_TIMED_OUT,
		     "%s: The command timed out after %u ms. Check the connection, or increase "
		     "--timeout.",
		     h->name, h->timeout_ms);
	else if (status < 0 || status == HOST_UNREACHABLE)
		host_report_failure(&(struct host){.name = h->name}, status, "run a command");
	return status;
}

/*
 * Runs a program on a host with the cluster keys, if any, on its standard input. Returns the
 * result of host_run().
 */
static int run_on_key_host(const struct key_host *h, const char *const *argv,
			   const struct rf_keys *keys, struct host_output *output)
{
	char text[KEYS_TEXT_BYTES] = "";
	const struct host host = {.name = h->name, .is_local = h->is_local};
	const struct host_command command = {.argv = argv,
					     .input = text,
					     .input_bytes = keys ? keys_to_text(keys, text) : 0,
					     .timeout_ms = h->timeout_ms,
					     .may_lack_root = true};
	int status = host_run(&host, &command, output);

	explicit_bzero(text, sizeof(text));
	return report_lost_host(h, status);
}

bool run_with_keys(char *const *argv, const struct rf_keys *keys, uint32_t timeout_ms)
{
	const struct key_host local = {
		.name = argv[0], .is_local = true, .timeout_ms = timeout_ms};

	return !run_on_key_host(&local, (const char *const *)argv, keys, NULL);
}

int remote_query_status(struct key_host *h)
{
	struct host_output output;
	int status =
		run_on_key_host(h, HOST_ARGV("ringfence", "--json", "status"), NULL, &output);

	json_object_put(h->status);
	h->status = json_object_get(output.json);
	host_output_free(&output);
	if (status && status != RF_EXIT_NOBODY_LEADS)
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to query ringfenced. Start the daemon on that host. If "
			    "the host is a storage host, specify it with --storage.",
			    h->name);
	if (json_row_item(h->status, "keys", 0))
		return 0;
	return fail(RF_EXIT_CANNOT_TELL,
		    "%s: The daemon does not report its keys for cluster authentication. It is "
		    "still waiting for its quorum disks. Try again when it has joined.",
		    h->name);
}

static bool daemon_has_keys(const struct key_host *h, const struct rf_keys *keys)
{
	char fingerprint[RF_KEY_PRINT_BYTES];

	for (unsigned i = 0; i < keys->count; i++) {
		rf_key_print(fingerprint, &keys->key[i]);
		if (strcmp(json_row_text(json_row_item(h->status, "keys", i), "fingerprint"),
			   fingerprint))
			return false;
	}
	return !json_row_item(h->status, "keys", keys->count);
}

int remote_read_keys(const struct key_host *h, struct rf_keys *keys)
{
	struct host_output output;
	int status = run_on_key_host(h, HOST_ARGV("cat", h->file), NULL, &output);
	bool is_valid = !status && keys_from_text(keys, output.text);

	host_output_free(&output);
	if (status)
		return fail(RF_EXIT_UNREACHABLE,
			    "%s: Failed to read the key file %s. Correct the error above.",
			    h->name, h->file);
	if (is_valid)
		return 0;
	return fail(RF_EXIT_CONFIG,
		    "%s: The contents of %s are not a valid key file. Check the file.", h->name,
		    h->file);
}

int remote_install_keys(struct key_host *h, const struct rf_keys *keys)
{
	const struct host host = {.name = h->name, .is_local = h->is_local};
	char text[KEYS_TEXT_BYTES];
	int rc;

	keys_to_text(keys, text);
	rc = host_replace_file(&host, &(struct host_file){h->file, text, "600"}, h->timeout_ms);
	explicit_bzero(text, sizeof(text));
	if (report_lost_host(h, rc))
		return fail(RF_EXIT_IO,
			    "%s: Failed to replace the key file %s. Check the permissions and "
			    "free space of its directory.",
			    h->name, h->file);
	if (!h->is_node)
		return 0;
	if (run_on_key_host(h, HOST_ARGV("ringfence", "-q", "reload"), NULL, NULL))
		return fail(RF_EXIT_CONFIG,
			    "%s: `ringfence reload` failed. Run `ringfenced --check-config` on "
			    "that host.",
			    h->name);
	rc = remote_query_status(h);
	if (rc || daemon_has_keys(h, keys))
		return rc;
	return fail(RF_EXIT_CONFIG,
		    "%s: The daemon did not load the keys from %s. It is probably configured "
		    "with another key file. Specify that file as HOST:FILE.",
		    h->name, h->file);
}
