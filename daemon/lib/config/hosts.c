/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses `[cluster] hosts` and derives the node ID from the host name. */
#include <string.h>
#include <unistd.h>

#include "daemon/lib/format/utf8.h"
#include "host_match.h"
#include "parse.h"

uint32_t rf_config_find_host(const struct rf_config *c, const char *name)
{
	struct rf_host_match m = {.wanted = name};

	for (uint32_t i = 0; i < c->hosts; i++)
		if (*c->host[i])
			rf_host_match_add(&m, i + 1, c->host[i]);
	return m.is_ambiguous ? 0 : m.node;
}

int rf_value_add_host(struct config_parser *p, const char *key, const char *item)
{
	struct rf_config *c = p->config;

	if (c->hosts == RF_NODES_MAX)
		return parse_error(p, "%s has too many entries. The maximum is %u.", key,
				   RF_NODES_MAX);
	if (!strcmp(item, "-")) {
		c->hosts++;
		return 0;
	}
	for (uint32_t i = 0; i < c->hosts; i++)
		if (rf_host_similarity(c->host[i], item))
			return parse_error(
				p,
				"%s lists the same host twice, as \"%s\" and \"%s\". "
				"List each host once.",
				key, c->host[i], item);
	return rf_value_set_name(p, "host name", item, c->host[c->hosts++], RF_HOST_BYTES);
}

int rf_parse_derive_node_id(struct config_parser *p, struct rf_config_location hosts_at)
{
	struct rf_config *c = p->config;
	char name[RF_HOST_BYTES + 1] = "";
	uint32_t node;

	gethostname(name, sizeof(name) - 1);
	node = rf_config_find_host(c, rf_utf8_make_printable(name));
	if (!node && !c->node)
		return parse_error_at(
			p, hosts_at,
			"The name of this host, \"%s\", does not match exactly one "
			"entry of [cluster] hosts. Correct the list or the host "
			"name, or set [cluster] node-id on this host.",
			name);
	c->is_node_derived = !c->node;
	if (!c->node)
		c->node = node;
	if (node && node != c->node)
		rf_parse_warn(
			p, hosts_at,
			"This host is entry %u of [cluster] hosts, but node-id = %u takes "
			"precedence. Another host may use the same ID. Remove node-id or "
			"correct the list.",
			node, c->node);
	return 0;
}
