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
static struct opt_list storage, without;
static uint32_t timeout_ms = 60000;
static bool dry_run;

static const struct opt opts[] = {
	{"storage", "HOST", "a storage host; may be repeated", OPT_LIST, &storage, NULL},
	{"without", "NODE", "this node does not get the new key; may be repeated", OPT_LIST,
	 &without, NULL},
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
static int add_host(const char *given, bool node)
{
	const char *colon = given ? strstr(given, ":/") : NULL;
	struct key_host *h = &host[hosts++];

	*h = (struct key_host){.name = given ? given : "this host",
			       .file = colon ? colon + 1 : config.key_file,
			       .ssh = given ? ssh : NULL,
			       .timeout_ms = timeout_ms,
			       .node = node};
	if (colon)
		h->name = need(strndup(given, (size_t)(colon - given)));
	if (!*h->name || *h->name == '-')
		return fail(RF_EXIT_BAD_VALUE, "'%s' is no host", h->name);
	if (strchr(h->file, '\'') || strlen(h->file) >= RF_CONFIG_PATH_BYTES)
		return fail(RF_EXIT_BAD_VALUE, "%s: too long, or with a quote in it", h->file);
	return 0;
}

static bool is_node(const struct key_host *h, const char *area_uuid, const char *id)
{
	struct json_object *area;

	for (size_t i = 0; (area = host_row(h, "areas", i)); i++)
		if (!strcmp(row_text(area, "area_uuid"), area_uuid) &&
		    !strcmp(row_text(area, "node"), id))
			return true;
	return false;
}

/* A node as `by` knows it. One that has left will come back with the key that it has. */
static bool is_forgotten(const struct key_host *by, struct json_object *node)
{
	struct json_object *area =
		host_row(by, "areas", strtoul(row_text(node, "area"), NULL, 10));
	const char *id = row_text(node, "node"), *name = row_text(node, "host");

	for (unsigned i = 0; i < hosts; i++)
		if (is_node(&host[i], row_text(area, "area_uuid"), id))
			return false;
	for (unsigned i = 0; i < without.count; i++)
		if (!strcmp(without.item[i], id) || !strcmp(without.item[i], name))
			return false;
	return *name || strcmp(row_text(node, "state"), "free");
}

/* Names in slots only tell who is missing: whoever can write the disk must not be sent the key.
 */
static int check_nobody_is_forgotten(void)
{
	struct json_object *node;
	int rc = 0;

	for (unsigned i = 0; i < hosts && !rc; i++)
		for (size_t n = 0; (node = host_row(&host[i], "nodes", n)); n++)
			if (is_forgotten(&host[i], node))
				rc = fail(RF_EXIT_UNSAFE,
					  "node %s (%s) would be left with the old key: name "
					  "its host, or say --without %s",
					  row_text(node, "node"), row_text(node, "host"),
					  row_text(node, "node"));
	return rc;
}

/* ---- who has it ---- */

static bool contains(const struct rf_keys *keys, const struct rf_key *key)
{
	const struct rf_key *found = rf_keys_find(keys, key->id);

	return found && !sodium_memcmp(found->bytes, key->bytes, RF_KEY_BYTES);
}

/* Its file has the key that will seal there, and none that would be lost: it is of this
 * cluster, and nobody else is changing keys. */
static int check_file(const struct key_host *h, const struct rf_key *sealing,
		      const struct rf_keys *known)
{
	struct rf_keys has;
	int rc = host_read_keys(h, &has);
	bool fits = !rc && contains(&has, sealing);

	for (unsigned i = 0; fits && i < has.count; i++)
		fits = contains(known, &has.key[i]);
	if (rc || fits)
		return rc;
	return fail(RF_EXIT_UNSAFE,
		    "%s: %s has other keys than this host: is it of this cluster? A change "
		    "that another host has begun is finished from there",
		    h->name, h->file);
}

static int ask_server(const struct control_status *s, const struct rf_ctl_volume *row,
		      const struct rf_keys *keys)
{
	static struct rf_fence_args a;
	static struct rf_config on_stdin;
	uint32_t i = rf_config_volume(&config, row->name);
	const struct rf_driver_facts *f =
		i < config.volumes ? rf_config_find_fence(&config.volume[i], RF_CAP_USES_SERVER)
				   : NULL;
	struct rf_super area = {0};

	if (!f || row->area >= s->areas)
		return 0;
	on_stdin = config;
	snprintf(on_stdin.key_file, sizeof(on_stdin.key_file), "/proc/self/fd/0");
	memcpy(area.id.area, s->area[row->area].area_uuid, RF_UUID_BYTES);
	a.n = 0;
	rf_fence_arg(&a, "%s", rf_helper_path("ringfence-fencer"));
	rf_fence_arg(&a, "--examine");
	rf_fence_arg(&a, "%s", f->name);
	rf_fence_args_driver(&a, &on_stdin, &config.volume[i], f, &area, row->volume);
	if (run_with_keys(a.argv, keys, timeout_ms))
		return 0;
	return fail(RF_EXIT_UNSAFE,
		    "%s: its NBD server does not take key %u: it has to run, and to be named "
		    "with its key file, as --storage HOST[:FILE]",
		    row->name, keys->key[0].id);
}

/* Only a connection shows that a server reads the file that was written. */
static int check_servers_take(const struct rf_keys *keys)
{
	struct control_status s;
	int rc = control_status(&s);

	for (unsigned i = 0; !rc && i < s.volumes; i++)
		rc = ask_server(&s, &s.volume[i], keys);
	control_status_free(&s);
	return rc;
}

static int check_before(const struct rf_keys *old)
{
	int rc = 0;

	if (old->count == RF_KEYS_MAX)
		return fail(RF_EXIT_CONFIG,
			    "%s: has %u keys, and no room for another: remove an unused one on "
			    "all hosts",
			    config.key_file, RF_KEYS_MAX);
	for (unsigned i = 0; i < hosts && !rc; i++) {
		rc = check_file(&host[i], &old->key[0], old);
		if (!rc && host[i].node)
			rc = host_ask_status(&host[i]);
	}
	if (!rc)
		rc = check_nobody_is_forgotten();
	return rc ? rc : check_servers_take(old);
}

/* ---- the change ---- */

static bool is_this_node(const struct key_host *h)
{
	struct json_object *area = host_row(host, "areas", 0);

	return is_node(h, row_text(area, "area_uuid"), row_text(area, "node"));
}

/* known: every key that a host may have by now. */
static int put_everywhere(const struct rf_keys *keys, const struct rf_keys *known)
{
	bool here_last = keys->count < known->count;
	int rc = 0;

	for (unsigned i = 0; i < hosts && !rc; i++) {
		struct key_host *h = &host[(i + here_last) % hosts];

		if (h != host && is_this_node(h)) /* named among the others */
			continue;
		rc = check_file(h, &keys->key[0], known);
		if (!rc)
			rc = host_put_keys(h, keys);
	}
	return rc;
}

static struct rf_key fresh_key(const struct rf_keys *old)
{
	struct rf_key key = {.id = old->key[0].id};

	while (rf_keys_find(old, key.id))
		key.id++; /* 0 follows 255 */
	randombytes_buf(key.bytes, sizeof(key.bytes));
	return key;
}

static int unfinished(int rc)
{
	return fail(rc, "not finished: the hosts go on working together, and the old key may "
			"still be accepted. Mend that, and run this again on this host");
}

static int rotate(const struct rf_keys *old)
{
	struct rf_keys only = {1, {fresh_key(old)}}, both = *old;
	char print[RF_KEY_PRINT_BYTES];
	int rc;

	rf_key_print(print, &only.key[0]);
	both.key[both.count++] = only.key[0];
	rc = put_everywhere(&both, &both);
	if (!rc)
		rc = check_servers_take(&only);
	if (rc)
		return put_everywhere(old, &both)
			       ? unfinished(rc)
			       : fail(rc, "taken back: the key is as it was");
	note("all accept key %u (%s)", only.key[0].id, print);

	both.key[0] = only.key[0];
	both.key[both.count - 1] = old->key[0];
	rc = put_everywhere(&both, &both);
	if (rc)
		return unfinished(rc);
	note("all seal with it");

	rc = put_everywhere(&only, &both);
	if (rc)
		return unfinished(rc);
	note("the old key is gone");
	return 0;
}

static int run(int argc, char **argv)
{
	struct rf_keys old;
	char err[512];
	int rc = rf_config_load(&config, config_path, NULL, NULL, err, sizeof(err));

	prctl(PR_SET_DUMPABLE, 0); /* no key in a core dump */
	if (!rc)
		rc = rf_keys_load(&old, config.key_file, err, sizeof(err));
	if (rc)
		return fail(rc == -EACCES ? RF_EXIT_PERMISSION : RF_EXIT_CONFIG, "%s", err);
	host = need(calloc(1 + (size_t)argc + storage.count, sizeof(*host)));
	rc = add_host(NULL, true);
	for (int i = 0; i < argc && !rc; i++)
		rc = add_host(argv[i], true);
	for (unsigned i = 0; i < storage.count && !rc; i++)
		rc = add_host(storage.item[i], false);
	if (!rc)
		rc = check_before(&old);
	if (!rc && dry_run)
		note("all answer, and no node is forgotten");
	return rc || dry_run ? rc : rotate(&old);
}

const struct handler cmd_rotate_key = {.opts = opts, .run = run};
