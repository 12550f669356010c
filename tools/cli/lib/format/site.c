/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Collects the facts from which the timings of a quorum area are derived. See site.h. */
#include <netdb.h>
#include <string.h>

#include "daemon/lib/area/multipath.h"
#include "site.h"
#include "tools/cli/lib/disk/default_disks.h"

#define NO_AREA UINT32_MAX
/* Without a configuration, heartbeats are assumed to take the route of site-local multicast. */
#define ASSUMED_GROUP "239.255.0.1"

/* Returns the index of the configured area that has this quorum disk, or NO_AREA. */
static uint32_t find_configured_area(const char *path)
{
	const struct rf_config *c = disk_config();
	dev_t device = rf_block_device_number(path);

	for (uint32_t a = 0; c && device && a < c->areas; a++)
		for (uint32_t i = 0; i < c->area[a].disks; i++)
			if (rf_block_device_number(c->area[a].disk[i]) == device)
				return a;
	return NO_AREA;
}

static void add_heartbeat_routes(struct timing_site *site, const union rf_net_addr *to,
				 uint32_t count)
{
	char text[NI_MAXHOST];

	for (uint32_t i = 0; i < count; i++)
		if (!getnameinfo((const struct sockaddr *)&to[i], sizeof(to[i]), text,
				 sizeof(text), NULL, 0, NI_NUMERICHOST))
			timing_site_add_heartbeat(site, text);
}

static void add_data_devices(struct timing_site *site, const struct rf_config *c, uint32_t area)
{
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		for (uint32_t i = 0; v->area == area && i < v->devices; i++)
			timing_site_add_device(site, rf_config_device(c, v, i));
}

static void add_quorum_disks(struct timing_site *site, const struct rf_config *c, uint32_t area)
{
	for (uint32_t i = 0; i < c->area[area].disks; i++)
		timing_site_add_device(site, c->area[area].disk[i]);
}

static void add_configured_site(struct timing_site *site, const struct rf_config *c,
				uint32_t area)
{
	add_data_devices(site, c, area);
	for (uint32_t i = 0; i < c->net.interfaces; i++)
		timing_site_add_heartbeat(site, c->net.interface[i]);
	if (!site->heartbeat_links)
		add_heartbeat_routes(site, c->net.peer, c->net.peers);
	if (!site->heartbeat_links)
		add_heartbeat_routes(site, c->net.group, c->net.groups);
}

bool site_inspect_disks(struct timing_site *site, const struct disk *disk, unsigned disks)
{
	uint32_t area = find_configured_area(disk[0].path);

	timing_site_init(site);
	for (unsigned i = 0; i < disks; i++)
		timing_site_add_device(site, disk[i].path);
	if (area != NO_AREA)
		add_configured_site(site, disk_config(), area);
	else
		timing_site_add_heartbeat(site, ASSUMED_GROUP);
	return rf_transport_is_san(&site->storage);
}

bool site_inspect_area(struct timing_site *site, const char *cluster, uint32_t area)
{
	const struct rf_config *c = disk_config();

	timing_site_init(site);
	if (!c || area >= c->areas || strcmp(c->cluster, cluster) != 0)
		return false;
	add_quorum_disks(site, c, area);
	add_configured_site(site, c, area);
	return rf_transport_is_san(&site->storage);
}

uint32_t site_derive_inflight_ms(const struct rf_config *config, uint32_t area)
{
	struct derived_timing derived;
	struct timing_site site;

	timing_site_init(&site);
	add_quorum_disks(&site, config, area);
	add_data_devices(&site, config, area);
	timing_derive(&site, &derived);
	return derived.timing.inflight_ms;
}

bool site_has_storage_fence(const char *quorum_disk)
{
	const struct rf_config *c = disk_config();
	uint32_t area = find_configured_area(quorum_disk);

	if (area == NO_AREA)
		return false;
	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		if (v->area == area && !rf_config_find_fence(v, RF_CAP_ABORTS))
			return false;
	return true;
}
