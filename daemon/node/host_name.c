/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Follows changes of the host name. See host_name.h. */
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "daemon/lib/area/migrate_read.h"
#include "daemon/lib/format/utf8.h"
#include "daemon/lib/log/log.h"
#include "host_name.h"

void rf_host_name_read(char name[RF_HOST_BYTES])
{
	memset(name, 0, RF_HOST_BYTES);
	gethostname(name, RF_HOST_BYTES - 1);
	rf_utf8_make_printable(name);
}

static void publish_host_name(struct area_state *p)
{
	const struct daemon *d = p->daemon;
	struct rf_event e = {.kind = RF_EV_RENAME, .rename = {d->config.node, d->host}};
	struct rf_core_peer self;

	rf_core_peer(rf_node_core(p->node), d->config.node, &self);
	if (strcmp(self.host, d->host) != 0)
		rf_area_dispatch(p, &e);
}

void rf_host_name_update(struct daemon *d)
{
	const struct rf_config *c = &d->config;
	char name[RF_HOST_BYTES];

	rf_host_name_read(name);
	if (strcmp(name, d->host) != 0)
		rf_log(RF_LOG_INFO, "The host name has changed from %s to %s.", d->host, name);
	memcpy(d->host, name, sizeof(name));
	for (uint32_t i = 0; i < d->areas; i++)
		publish_host_name(d->area_state[i]);
	d->name_fault[0] = 0;
	if (c->is_node_derived && c->hosts && rf_config_find_host(c, name) != c->node)
		snprintf(d->name_fault, sizeof(d->name_fault),
			 "The host name %s is not entry %u of [cluster] hosts, so ringfenced "
			 "would not start again. Restore the name, or correct the entry on all "
			 "hosts and run `ringfence reload`.",
			 name, c->node);
}

/*
 * `ringfence retire` empties the slot, and keeps the vote only for a host that takes over the
 * ID.
 */
static bool is_node_retired(struct rf_area *area, uint32_t node)
{
	union rf_decoded_record t;

	return !rf_super_is_pool(&area->super) && !rf_bit_get(area->super.voters, node - 1) &&
	       rf_store_is_majority(
		       &area->store,
		       rf_store_get(&area->store,
				    (struct rf_record_id){RF_KIND_SLOT, 0, node, 0}, &t)) &&
	       t.slot.generation && !t.slot.incarnation;
}

int rf_host_name_check_node_id(const struct daemon *d)
{
	const uint32_t node = d->config.node;

	for (uint32_t i = 0; i < d->areas && d->config.is_node_derived; i++) {
		uint32_t previous = rf_seen_epochs_find_other_node(
			d->socket, rf_super_origin(&d->area_state[i]->area.super), node);
		char text[512];

		if (d->config.is_node_derived &&
		    is_node_retired(&d->area_state[i]->area, node)) {
			rf_log(RF_LOG_ERR,
			       "Node %u was retired, so the daemon does not start. Run "
			       "`ringfence remove %s --local` on this host. `ringfence join` "
			       "can then add it again.",
			       node, d->config.cluster);
			return RF_EXIT_CONFIG;
		}
		if (!previous)
			continue;
		snprintf(text, sizeof(text),
			 "This host was node %u, but its name \"%s\" is entry %u of [cluster] "
			 "hosts. The daemon does not start, because another host may use that "
			 "node ID. Correct the host name or the list. If the new ID is "
			 "intended, set [cluster] node-id = %u on this host.",
			 previous, d->host, node, node);
		return rf_log_fatal(RF_EXIT_CONFIG, text);
	}
	return RF_EXIT_YES;
}
