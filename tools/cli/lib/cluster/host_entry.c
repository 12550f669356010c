/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Edits the keys `hosts` and `peers` for `ringfence retire` and `ringfence join`. See
 * host_entry.h.
 */
#include <stdio.h>
#include <stdlib.h>

#include "config_edit.h"
#include "daemon/lib/config/host_match.h"
#include "host_entry.h"
#include "install.h"
#include "tools/cli/lib/fence/node_alive.h"

static void edit_hosts_line(struct host_edit *e, FILE *out, const char *line, const char *at)
{
	for (int length; (length = config_find_entry(&at)); at += length)
		if (++e->entries_seen == e->node) {
			fprintf(out, "%.*s%s", (int)(at - line), line,
				*e->replacement.name ? e->replacement.name : "-");
			line = at + length;
		}
	fprintf(out, "%s\n", line);
	while (e->entries && e->entries_seen >= e->entries && e->entries_seen < e->node)
		fprintf(out, "hosts = %s\n",
			++e->entries_seen == e->node ? e->replacement.name : "-");
}

static bool names_old_host(const struct host_edit *e, const char *text)
{
	char name[RF_CONFIG_PATH_BYTES];

	snprintf(name, sizeof(name), "%.*s", (int)strcspn(text, CONFIG_SEPARATORS ":"), text);
	return rf_host_similarity(name, e->old_name);
}

/*
 * Drops the peers that name the old host, and a line `peers = ADDRESS  # HOST` as `ringfence
 * init` writes it. Any other address stays, because its host is unknown.
 */
static void edit_peers_line(struct host_edit *e, FILE *out, const char *line, const char *value)
{
	unsigned kept = 0, dropped = 0;
	const char *at = value, *comment;
	int length;

	if (*e->replacement.address && !e->has_added_peer)
		fprintf(out, "peers = %s  # %s\n", e->replacement.address, e->replacement.name);
	e->has_added_peer = true;
	for (; (length = config_find_entry(&at)); at += length)
		if (names_old_host(e, at))
			dropped++;
		else
			kept++;
	comment = at + strspn(at, "# \t");
	if (!kept ||
	    (kept + dropped == 1 && !strchr(comment, ' ') && names_old_host(e, comment)))
		return;
	if (!dropped) {
		fprintf(out, "%s\n", line);
		return;
	}
	fprintf(out, "%.*s", (int)(value - line), line);
	for (at = value; (length = config_find_entry(&at)); at += length)
		if (!names_old_host(e, at))
			fprintf(out, " %.*s%s", length, at, --kept ? "," : "");
	fprintf(out, "%s%s\n", *at ? "  " : "", at);
}

char *host_entry_edit_text(struct host_edit *e, const char *text)
{
	char *copy = check_alloc(strdup(text)), *rest = copy, *result;
	size_t bytes;
	FILE *out = check_alloc(open_memstream(&result, &bytes));

	while (rest && *rest) {
		const char *line = strsep(&rest, "\n"), *value;

		if ((value = config_find_value(line, "hosts")))
			edit_hosts_line(e, out, line, value);
		else if ((value = config_find_value(line, "peers")))
			edit_peers_line(e, out, line, value);
		else
			fprintf(out, "%s%s", line, rest ? "\n" : "");
	}
	free(copy);
	return check_alloc(fclose(out) ? NULL : result);
}

static char *edit_host_file(void *edit, const char *text)
{
	return host_entry_edit_text(edit, text);
}

static int verify_host_entry(void *edit, const struct rf_config *old,
			     const struct rf_config *edited)
{
	const struct host_edit *e = edit;

	if (edited->node != old->node ||
	    edited->hosts != (e->node > old->hosts ? e->node : old->hosts) ||
	    strcmp(edited->host[e->node - 1], e->replacement.name))
		return fail(RF_EXIT_CONFIG,
			    "%s: Failed to replace entry %u of [cluster] hosts. Edit the list, "
			    "and run `ringfence reload`.",
			    old->file[0], e->node);
	return 0;
}

/* Edits the files of `config`, or none if the result is invalid. Returns an exit code. */
static int host_entry_replace(const struct rf_config *config, uint32_t node,
			      const struct member *replacement)
{
	struct host_edit e = {.node = node,
			      .entries = config->hosts,
			      .old_name = node <= config->hosts ? config->host[node - 1] : "",
			      .replacement = *replacement};

	return config_edit_files(config, edit_host_file, verify_host_entry, &e);
}

static int update_local_hosts_key(const struct rf_config *config, uint32_t node,
				  const struct member *replacement)
{
	int rc = host_entry_replace(config, node, replacement);

	if (rc || !install_is_daemon_running())
		return rc;
	return host_run_step(hosts_local(), "reload the configuration",
			     HOST_ARGV("ringfence", "reload"));
}

static bool is_node_running(const struct rf_config *config, uint32_t node)
{
	static struct liveness_report report;
	struct disk_set area;

	if (disk_set_open_configured(&area, config->area))
		return true;
	node_alive_watch_all(&area, &report);
	disk_set_close(&area);
	return report.liveness[node] == LIVENESS_ALIVE;
}

int host_entry_check_hosts(const struct rf_config *config, uint32_t node)
{
	struct host_list hosts;

	hosts_list(config, &hosts);
	for (const struct host *h = hosts.host; h < hosts.host + hosts.count; h++)
		if (!h->is_local && h->node != node && !context_get(CONTEXT_COVERED) &&
		    host_run_step(h, "check the host", HOST_ARGV("true")) &&
		    is_node_running(config, h->node))
			return fail(RF_EXIT_UNREACHABLE,
				    "%s could not receive the new list of hosts. Nothing was "
				    "changed.",
				    h->name);
	return 0;
}

int host_entry_update_hosts(const struct rf_config *config, uint32_t node,
			    const struct member *replacement, bool is_local)
{
	char option[sizeof(*replacement) + 32] = "", id[12];
	struct host_list hosts;
	int worst = 0;

	snprintf(id, sizeof(id), "%u", node);
	if (*replacement->name)
		snprintf(option, sizeof(option), "--replace-with=%s%s%s", replacement->name,
			 *replacement->address ? "=" : "", replacement->address);
	hosts_list(config, &hosts);
	for (const struct host *h = hosts.host; h < hosts.host + hosts.count; h++) {
		int rc = 0;

		if (h->node == node && h->is_local && !is_local)
			continue; /* A joining host already has the new list. */
		if (h->is_local)
			rc = update_local_hosts_key(config, node, replacement);
		else if (h->node != node && !is_local)
			rc = host_run_step(h, "update the configuration",
					   HOST_ARGV("ringfence", "retire", "--json", id,
						     "--local", "--yes", "--config",
						     config->file[0], *option ? option : NULL));
		if (rc && !is_local)
			fail(rc,
			     "The entry of node %s has changed, but %s still uses the old list "
			     "of hosts. Run this command again, or run `ringfence retire %s "
			     "--local%s%s` on that host.",
			     id, h->name, id, *option ? " " : "", option);
		worst = worst ?: rc;
	}
	return worst;
}
