/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements `ringfence rotate-key`, which replaces the cluster key in three steps:
 * 1. All hosts accept the new key.
 * 2. All hosts use the new key.
 * 3. All hosts remove the old keys.
 *
 * The hosts can still communicate if the command is interrupted at any point. The local host
 * receives a new key first and removes an old key last, so it always has every key that is in
 * use. An interrupted rotation can therefore be repeated from the local host.
 */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "daemon/lib/sys/helper.h"
#include "daemon/lib/config/fence_args.h"
#include "tools/cli/lib/hosts/remote.h"
#include "tools/cli/output.h"
#include "tools/cli/lib/hosts/membership.h"
#include "tools/cli/node_arg.h"
#include "tools/common/control_client.h"
#include "tools/common/tool.h"

static const char *config_path = RF_CONFIG_PATH;
static struct opt_list storage_hosts, skipped_nodes;
static uint32_t timeout_ms = 60000;
static bool dry_run;

static const struct opt opts[] = {
	{"storage", "HOST",
	 "Also replace the cluster key on this NBD server host; may be repeated", OPT_LIST,
	 &storage_hosts, NULL},
	{"without", "NODE", "Skip this node, which does not get the new key; may be repeated",
	 OPT_LIST, &skipped_nodes, NULL},
	{HOSTS_OPT_SSH},
	{"timeout", "TIME", "Limit the run time of each command on a host; default 60s",
	 OPT_SEC, &timeout_ms, NULL},
	{"dry-run", NULL, "Check all hosts without changing any key", OPT_DRY_RUN, &dry_run,
	 NULL},
	{"config", "FILE", "Read this node's configuration from FILE; default " RF_CONFIG_PATH,
	 OPT_CONFIG, &config_path, NULL},
	{0},
};

static struct rf_config config;
/* The hosts on which the cluster key is replaced. The first entry is the local host. */
static struct key_host *host;
static unsigned hosts;
static bool is_skipped[RF_NODES_MAX + 1];

/*
 * Adds a host to the list of hosts on which the cluster key is replaced. `given` is HOST or
 * HOST:FILE, or NULL for the local host. Returns an exit code.
 */
static int add_key_host(const char *given, bool node)
{
	/* ssh(1) also accepts a destination of the form ssh://[USER@]HOST[:PORT]. */
	size_t scheme = given && !strncmp(given, "ssh://", 6) ? 6 : 0;
	const char *colon = given ? strstr(given + scheme, ":/") : NULL;
	struct key_host *h = &host[hosts++];

	*h = (struct key_host){.name = given ? given : "this host",
			       .file = colon ? colon + 1 : config.key_file,
			       .is_local = !given,
			       .timeout_ms = timeout_ms,
			       .is_node = node};
	if (colon)
		h->name = check_alloc(strndup(given, (size_t)(colon - given)));
	if (!*h->name || *h->name == '-')
		return fail(RF_EXIT_BAD_VALUE, "'%s' is not a valid host name.", h->name);
	if (strchr(h->file, '\'') || strlen(h->file) >= RF_CONFIG_PATH_BYTES)
		return fail(RF_EXIT_BAD_VALUE,
			    "%s: Invalid key file path. The path is too long or contains a "
			    "single quote.",
			    h->file);
	return 0;
}

/* Returns the node ID in a row of a status, or 0 if it is invalid. */
static uint32_t get_row_node_id(struct json_object *node)
{
	uint64_t id;

	return parse_u64(json_row_text(node, "node"), 10, &id) && id <= RF_NODES_MAX
		       ? (uint32_t)id
		       : 0;
}

/* Resolves one value of --without. An unknown name skips no node, so it is not an error. */
static int mark_skipped_node(const char *name)
{
	struct rf_host_match match = {.wanted = name};
	struct json_object *row;
	uint32_t node;
	uint64_t id;
	int rc;

	for (unsigned i = 0; i < hosts; i++)
		for (size_t n = 0; (row = json_row_item(host[i].status, "nodes", n)); n++)
			rf_host_match_add(&match, get_row_node_id(row),
					  json_row_text(row, "host"));
	if (!match.node && !parse_u64(name, 10, &id)) {
		note("--without %s has no effect, because no node has this host name.", name);
		return 0;
	}
	rc = node_arg_resolve(&match, RF_NODES_MAX, &node);
	if (!rc)
		is_skipped[node] = true;
	return rc;
}

static bool host_has_node_id(const struct key_host *h, const char *area_uuid, const char *id)
{
	struct json_object *area;

	for (size_t i = 0; (area = json_row_item(h->status, "areas", i)); i++)
		if (!strcmp(json_row_text(area, "area_uuid"), area_uuid) &&
		    !strcmp(json_row_text(area, "node"), id))
			return true;
	return false;
}

static bool is_retired_node(uint32_t node)
{
	return node && node <= config.hosts && !*config.host[node - 1];
}

/*
 * Returns true if the user forgot a cluster node in the arguments of `ringfence rotate-key`.
 * Each node must be listed as a host or excluded with --without. This also applies to stopped
 * nodes, which would later start with the old cluster key. `node` is a row of the status that
 * host `by` reported.
 */
static bool is_node_unlisted(const struct key_host *by, struct json_object *node)
{
	struct json_object *area = json_row_item(
		by->status, "areas", strtoul(json_row_text(node, "area"), NULL, 10));
	const char *id = json_row_text(node, "node"), *name = json_row_text(node, "host");

	for (unsigned i = 0; i < hosts; i++)
		if (host_has_node_id(&host[i], json_row_text(area, "area_uuid"), id))
			return false;
	if (is_skipped[get_row_node_id(node)] || is_retired_node(get_row_node_id(node)))
		return false;
	return *name || strcmp(json_row_text(node, "state"), "free");
}

/*
 * Fails if a node of the cluster is missing from the command line. Returns an exit code.
 *
 * The command never connects to the host names that are stored on the quorum disks. Otherwise
 * an attacker who can write to those disks could store a host name there and receive the new
 * key.
 */
static int check_all_nodes_listed(void)
{
	struct json_object *node;
	int rc = 0;

	for (unsigned i = 0; i < skipped_nodes.count && !rc; i++)
		rc = mark_skipped_node(skipped_nodes.item[i]);
	for (unsigned i = 0; i < hosts && !rc; i++)
		for (size_t n = 0; (node = json_row_item(host[i].status, "nodes", n)); n++)
			if (is_node_unlisted(&host[i], node))
				rc = fail(RF_EXIT_UNSAFE,
					  "Node %s (%s) would be left with the old key. Add "
					  "its host to the command line, or skip it with "
					  "--without %s.",
					  json_row_text(node, "node"),
					  json_row_text(node, "host"),
					  json_row_text(node, "node"));
	return rc;
}

static bool contains_key(const struct rf_keys *keys, const struct rf_key *key)
{
	const struct rf_key *found = rf_keys_find(keys, key->id);

	return found && !sodium_memcmp(found->bytes, key->bytes, RF_KEY_BYTES);
}

/*
 * Checks that a host's key file contains `active_key`, and that all its keys are among the
 * expected keys in `known`. An unexpected key means that the host belongs to another cluster or
 * that another key rotation is running. Returns an exit code.
 */
static int check_host_key_file(const struct key_host *h, const struct rf_key *active_key,
			       const struct rf_keys *known)
{
	struct rf_keys has;
	int rc = remote_read_keys(h, &has);
	bool fits = !rc && contains_key(&has, active_key);

	for (unsigned i = 0; fits && i < has.count; i++)
		fits = contains_key(known, &has.key[i]);
	if (rc || fits)
		return rc;
	return fail(RF_EXIT_UNSAFE,
		    "%s: The keys in %s differ from the keys on this host. Check that the host "
		    "belongs to this cluster. If a key rotation was started on another host, "
		    "finish it on that host.",
		    h->name, h->file);
}

static int check_server_accepts_key(const struct control_status *s,
				    const struct status_volume *row, const struct rf_keys *keys)
{
	static struct rf_fence_args a;
	static struct rf_config on_stdin;
	uint32_t i = rf_config_find_volume(&config, row->name);
	const struct rf_driver_facts *f =
		i < config.volumes ? rf_config_find_fence(&config.volume[i], RF_CAP_USES_SERVER)
				   : NULL;
	struct rf_super area = {0};

	if (!f || row->area >= s->areas)
		return 0;
	on_stdin = config;
	snprintf(on_stdin.key_file, sizeof(on_stdin.key_file), "/proc/self/fd/0");
	memcpy(area.id.area, s->area[row->area].area_uuid, RF_UUID_BYTES);
	a.count = 0;
	rf_fence_args_add(&a, "%s", rf_helper_path("ringfence-fencer"));
	rf_fence_args_add(&a, "--examine");
	rf_fence_args_add(&a, "%s", f->name);
	rf_fence_args_add_driver(&a, &on_stdin, &config.volume[i], f, &area, row->volume);
	if (run_with_keys(a.argv, keys, timeout_ms))
		return 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s: The NBD server did not accept a connection with key %u. Check that "
		    "the server is running, and specify its host and key file with --storage "
		    "HOST[:FILE].",
		    row->name, keys->key[0].id);
}

/*
 * Connects to the NBD server of each volume with the given key, because only a connection
 * proves that the server uses the updated key file. Returns an exit code.
 */
static int check_servers_accept_key(const struct rf_keys *keys)
{
	struct control_status s;
	int rc = control_get_status(&s);

	for (unsigned i = 0; !rc && i < s.volumes; i++)
		rc = check_server_accepts_key(&s, &s.volume[i], keys);
	control_status_free(&s);
	return rc;
}

static int check_rotation_possible(const struct rf_keys *old)
{
	int rc = 0;

	if (old->count == RF_KEYS_MAX)
		return fail(RF_EXIT_CONFIG,
			    "%s: The key file already has the maximum of %u keys. Remove an "
			    "unused key on all hosts, and run the command again.",
			    config.key_file, RF_KEYS_MAX);
	for (unsigned i = 0; i < hosts && !rc; i++) {
		rc = check_host_key_file(&host[i], &old->key[0], old);
		if (!rc && host[i].is_node)
			rc = remote_query_status(&host[i]);
	}
	if (!rc)
		rc = check_all_nodes_listed();
	return rc ? rc : check_servers_accept_key(old);
}

static bool is_local_host(const struct key_host *h)
{
	struct json_object *area = json_row_item(host->status, "areas", 0);

	return host_has_node_id(h, json_row_text(area, "area_uuid"),
				json_row_text(area, "node"));
}

/*
 * Replaces the contents of the key file on every host with `keys`, and returns an exit code.
 * Fails if a host's file contains a key that is not among the expected keys in `known`.
 */
static int distribute_keys(const struct rf_keys *keys, const struct rf_keys *known)
{
	bool local_last = keys->count < known->count;
	int rc = 0;

	for (unsigned i = 0; i < hosts && !rc; i++) {
		struct key_host *h = &host[(i + local_last) % hosts];

		/*
		 * The local host is always the first entry of the host list. If the command
		 * line names it again, skip the duplicate.
		 */
		if (h != host && is_local_host(h))
			continue;
		rc = check_host_key_file(h, &keys->key[0], known);
		if (!rc)
			rc = remote_install_keys(h, keys);
	}
	return rc;
}

static struct rf_key generate_new_key(const struct rf_keys *old)
{
	struct rf_key key = {.id = old->key[0].id};

	while (rf_keys_find(old, key.id))
		key.id++; /* The 8-bit key ID wraps from 255 to 0. */
	randombytes_buf(key.bytes, sizeof(key.bytes));
	return key;
}

static int fail_rotation_incomplete(int rc)
{
	return fail(rc, "The key rotation is incomplete. The hosts can still communicate, but "
			"they may still accept the old key. Fix the error above, and run the "
			"command again on this host.");
}

static int rotate_cluster_key(const struct rf_keys *old)
{
	struct rf_keys only = {1, {generate_new_key(old)}}, both = *old;
	char fingerprint[RF_KEY_PRINT_BYTES];
	int rc;

	operation_detach();
	rf_key_print(fingerprint, &only.key[0]);
	both.key[both.count++] = only.key[0];
	rc = distribute_keys(&both, &both);
	if (!rc)
		rc = check_servers_accept_key(&only);
	if (rc && distribute_keys(old, &both))
		return fail_rotation_incomplete(rc);
	out_set_changed(!rc);
	if (rc)
		return fail(rc, "The key rotation was rolled back. All hosts still use the "
				"previous key.");
	note("Step 1 of 3: All hosts accept the new key %u (%s).", only.key[0].id, fingerprint);

	both.key[0] = only.key[0];
	both.key[both.count - 1] = old->key[0];
	rc = distribute_keys(&both, &both);
	if (rc)
		return fail_rotation_incomplete(rc);
	note("Step 2 of 3: All hosts encrypt and sign with the new key.");

	rc = distribute_keys(&only, &both);
	if (rc)
		return fail_rotation_incomplete(rc);
	note("Step 3 of 3: The old keys were removed from all hosts.");
	return 0;
}

static bool is_listed_host_skipped(uint32_t node)
{
	uint64_t id;

	for (unsigned i = 0; i < skipped_nodes.count; i++)
		if (parse_u64(skipped_nodes.item[i], 10, &id)
			    ? id == node
			    : rf_config_find_host(&config, skipped_nodes.item[i]) == node)
			return true;
	return false;
}

static int run_rotate_key(int argc, char **argv)
{
	struct rf_keys old;
	char err[512];
	int rc = hosts_load_config(&config, config_path);

	/* Disable core dumps, because they would contain the keys. */
	prctl(PR_SET_DUMPABLE, 0);
	/* An interrupted rotation may still change the key file, so the lock comes first. */
	if (rc || (rc = membership_begin_operation(&config)))
		return rc;
	rc = rf_keys_load(&old, config.key_file, err, sizeof(err));
	if (rc)
		return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG, "%s", err);
	host = check_alloc(
		calloc(1 + (size_t)argc + config.hosts + storage_hosts.count, sizeof(*host)));
	rc = add_key_host(NULL, true);
	for (uint32_t node = 1; !argc && node <= config.hosts && !rc; node++)
		if (node != config.node && *config.host[node - 1] &&
		    !is_listed_host_skipped(node))
			rc = add_key_host(config.host[node - 1], true);
	for (int i = 0; i < argc && !rc; i++)
		rc = add_key_host(argv[i], true);
	for (unsigned i = 0; i < storage_hosts.count && !rc; i++)
		rc = add_key_host(storage_hosts.item[i], false);
	if (!rc)
		rc = check_rotation_possible(&old);
	out_note_change(!rc && dry_run);
	if (!rc && dry_run)
		note("Dry run: All hosts responded, and every node is accounted for (listed on "
		     "the command line or skipped). No key was changed.");
	return rc || dry_run ? rc : rotate_cluster_key(&old);
}

const struct command_handler cmd_rotate_key = {
	.opts = opts, .run = run_rotate_key, .is_operation = true};
