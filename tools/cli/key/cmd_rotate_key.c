/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * ringfence rotate-key: all hosts accept a new key, then all seal with it, then the old ones
 * go.
 *
 * Wherever that is interrupted, every host has every key that any host seals with. And this
 * host, the first to get a key and the last to lose one, has all that any host has: so it can
 * begin anew.
 */
#include <errno.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>

#include "daemon/lib/sys/helper.h"
#include "daemon/lib/config/fence_args.h"
#include "remote.h"
#include "tools/common/control_client.h"
#include "tools/common/tool.h"

static const char *config_path = RF_CONFIG_PATH, *ssh = "ssh";
static struct opt_list storage_hosts, skipped_nodes;
static uint32_t timeout_ms = 60000;
static bool dry_run;

static const struct opt opts[] = {
	{"storage", "HOST", "a storage host; may be repeated", OPT_LIST, &storage_hosts, NULL},
	{"without", "NODE", "this node does not get the new key; may be repeated", OPT_LIST,
	 &skipped_nodes, NULL},
	{"ssh", "COMMAND", "how to reach a host; default ssh", OPT_TEXT, &ssh, NULL},
	{"timeout", "TIME", "for each command on a host; default 60s", OPT_SEC, &timeout_ms,
	 NULL},
	{"dry-run", NULL, "ask all hosts, change nothing", OPT_FLAG, &dry_run, NULL},
	{"config", "FILE", "configuration of this node; default " RF_CONFIG_PATH, OPT_TEXT,
	 &config_path, NULL},
	{0},
};

static struct rf_config config;
static struct key_host *host; /* the first is this one */
static unsigned hosts;

/* ---- who gets it ---- */

/* given: HOST or HOST:FILE; NULL for this one. */
static int add_key_host(const char *given, bool node)
{
	const char *colon = given ? strstr(given, ":/") : NULL;
	struct key_host *h = &host[hosts++];

	*h = (struct key_host){.name = given ? given : "this host",
			       .file = colon ? colon + 1 : config.key_file,
			       .ssh = given ? ssh : NULL,
			       .timeout_ms = timeout_ms,
			       .is_node = node};
	if (colon)
		h->name = check_alloc(strndup(given, (size_t)(colon - given)));
	if (!*h->name || *h->name == '-')
		return fail(RF_EXIT_BAD_VALUE, "'%s' is no host", h->name);
	if (strchr(h->file, '\'') || strlen(h->file) >= RF_CONFIG_PATH_BYTES)
		return fail(RF_EXIT_BAD_VALUE, "%s: too long, or with a quote in it", h->file);
	return 0;
}

static bool host_has_node_id(const struct key_host *h, const char *area_uuid, const char *id)
{
	struct json_object *area;

	for (size_t i = 0; (area = remote_status_row(h, "areas", i)); i++)
		if (!strcmp(remote_row_text(area, "area_uuid"), area_uuid) &&
		    !strcmp(remote_row_text(area, "node"), id))
			return true;
	return false;
}

/* A node as `by` knows it. One that has left will come back with the key that it has. */
static bool is_node_unlisted(const struct key_host *by, struct json_object *node)
{
	struct json_object *area = remote_status_row(
		by, "areas", strtoul(remote_row_text(node, "area"), NULL, 10));
	const char *id = remote_row_text(node, "node"), *name = remote_row_text(node, "host");

	for (unsigned i = 0; i < hosts; i++)
		if (host_has_node_id(&host[i], remote_row_text(area, "area_uuid"), id))
			return false;
	for (unsigned i = 0; i < skipped_nodes.count; i++)
		if (!strcmp(skipped_nodes.item[i], id) || !strcmp(skipped_nodes.item[i], name))
			return false;
	return *name || strcmp(remote_row_text(node, "state"), "free");
}

/* Names in slots only tell who is missing: whoever can write the disk must not be sent the key.
 */
static int check_all_nodes_listed(void)
{
	struct json_object *node;
	int rc = 0;

	for (unsigned i = 0; i < hosts && !rc; i++)
		for (size_t n = 0; (node = remote_status_row(&host[i], "nodes", n)); n++)
			if (is_node_unlisted(&host[i], node))
				rc = fail(RF_EXIT_UNSAFE,
					  "node %s (%s) would be left with the old key: name "
					  "its host, or say --without %s",
					  remote_row_text(node, "node"),
					  remote_row_text(node, "host"),
					  remote_row_text(node, "node"));
	return rc;
}

/* ---- who has it ---- */

static bool contains_key(const struct rf_keys *keys, const struct rf_key *key)
{
	const struct rf_key *found = rf_keys_find(keys, key->id);

	return found && !sodium_memcmp(found->bytes, key->bytes, RF_KEY_BYTES);
}

/* Its file has the key that will seal there, and none that would be lost: it is of this
 * cluster, and nobody else is changing keys. */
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
		    "%s: %s has other keys than this host: is it of this cluster? A change "
		    "that another host has begun is finished from there",
		    h->name, h->file);
}

static int check_server_accepts_key(const struct control_status *s,
				    const struct rf_ctl_volume *row, const struct rf_keys *keys)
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
		    "%s: its NBD server does not take key %u: it has to run, and to be named "
		    "with its key file, as --storage HOST[:FILE]",
		    row->name, keys->key[0].id);
}

/* Only a connection shows that a server reads the file that was written. */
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
			    "%s: has %u keys, and no room for another: remove an unused one on "
			    "all hosts",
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

/* ---- the change ---- */

static bool is_local_host(const struct key_host *h)
{
	struct json_object *area = remote_status_row(host, "areas", 0);

	return host_has_node_id(h, remote_row_text(area, "area_uuid"),
				remote_row_text(area, "node"));
}

/* known: every key that a host may have by now. */
static int distribute_keys(const struct rf_keys *keys, const struct rf_keys *known)
{
	bool local_last = keys->count < known->count;
	int rc = 0;

	for (unsigned i = 0; i < hosts && !rc; i++) {
		struct key_host *h = &host[(i + local_last) % hosts];

		if (h != host && is_local_host(h)) /* named among the others */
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
		key.id++; /* 0 follows 255 */
	randombytes_buf(key.bytes, sizeof(key.bytes));
	return key;
}

static int fail_rotation_incomplete(int rc)
{
	return fail(rc, "not finished: the hosts go on working together, and the old key may "
			"still be accepted. Mend that, and run this again on this host");
}

static int rotate_cluster_key(const struct rf_keys *old)
{
	struct rf_keys only = {1, {generate_new_key(old)}}, both = *old;
	char fingerprint[RF_KEY_PRINT_BYTES];
	int rc;

	rf_key_print(fingerprint, &only.key[0]);
	both.key[both.count++] = only.key[0];
	rc = distribute_keys(&both, &both);
	if (!rc)
		rc = check_servers_accept_key(&only);
	if (rc)
		return distribute_keys(old, &both)
			       ? fail_rotation_incomplete(rc)
			       : fail(rc, "taken back: the key is as it was");
	note("all accept key %u (%s)", only.key[0].id, fingerprint);

	both.key[0] = only.key[0];
	both.key[both.count - 1] = old->key[0];
	rc = distribute_keys(&both, &both);
	if (rc)
		return fail_rotation_incomplete(rc);
	note("all seal with it");

	rc = distribute_keys(&only, &both);
	if (rc)
		return fail_rotation_incomplete(rc);
	note("the old key is gone");
	return 0;
}

static int run_rotate_key(int argc, char **argv)
{
	struct rf_keys old;
	char err[512];
	int rc = rf_config_load(&config, config_path, NULL, NULL, err, sizeof(err));

	prctl(PR_SET_DUMPABLE, 0); /* no key in a core dump */
	if (!rc)
		rc = rf_keys_load(&old, config.key_file, err, sizeof(err));
	if (rc)
		return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG, "%s", err);
	host = check_alloc(calloc(1 + (size_t)argc + storage_hosts.count, sizeof(*host)));
	rc = add_key_host(NULL, true);
	for (int i = 0; i < argc && !rc; i++)
		rc = add_key_host(argv[i], true);
	for (unsigned i = 0; i < storage_hosts.count && !rc; i++)
		rc = add_key_host(storage_hosts.item[i], false);
	if (!rc)
		rc = check_rotation_possible(&old);
	if (!rc && dry_run)
		note("all answer, and no node is forgotten");
	return rc || dry_run ? rc : rotate_cluster_key(&old);
}

const struct command_handler cmd_rotate_key = {.opts = opts, .run = run_rotate_key};
