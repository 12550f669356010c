/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resolves the areas, fences and devices of each volume, and validates a parsed configuration
 * as a whole and against the superblock of an area.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "parse.h"
#include "daemon/lib/device_label.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/errmsg.h"

static const struct rf_config_location no_location;

static struct rf_config_location key_location(struct config_parser *p,
					      const struct rf_config_volume *v,
					      enum config_section s, const char *name)
{
	for (size_t i = 0; i < rf_config_keys_count; i++)
		if (rf_config_keys[i].section == s && !strcmp(rf_config_keys[i].name, name))
			return *rf_parse_key_location(p, v, i);
	return no_location;
}

/*
 * Returns the file and line that set a key of a volume. If the key is not set, returns the file
 * and line of the [volume] header. A drop-in file can set the key, so the two files may differ.
 */
static struct rf_config_location volume_key_location(struct config_parser *p,
						     const struct rf_config_volume *v,
						     const char *name)
{
	struct rf_config_location at = key_location(p, v, SECTION_VOLUME, name);

	return at.line ? at : v->location;
}

static void set_default_port(union rf_net_addr *a, uint16_t port)
{
	if (!a->in.sin_port)
		a->in.sin_port = htons(port);
}

static void finish_network(struct config_parser *p)
{
	struct rf_config *c = p->config;

	if (!c->net.groups && !c->net.peers) {
		c->net.group[0].in.sin_family = AF_INET;
		inet_pton(AF_INET, RF_WIRE_GROUP4_DEFAULT, &c->net.group[0].in.sin_addr);
		c->net.groups = 1;
	}
	for (uint32_t i = 0; i < c->net.groups; i++) {
		set_default_port(&c->net.group[i], c->net.port);
		if (ntohs(c->net.group[i].in.sin_port) != c->net.port)
			rf_parse_warn(
				p, key_location(p, NULL, SECTION_NETWORK, "multicast"),
				"multicast: Heartbeats are sent to port %u, but this host "
				"listens on port %u. Set the port with the key \"port\".",
				ntohs(c->net.group[i].in.sin_port), c->net.port);
	}
	for (uint32_t i = 0; i < c->net.peers; i++)
		set_default_port(&c->net.peer[i], c->net.port);
}

static bool has_same_disks(const struct rf_config_area *a, char (*disk)[RF_CONFIG_PATH_BYTES],
			   uint32_t disks)
{
	if (a->disks != disks)
		return false;
	for (uint32_t i = 0; i < disks; i++)
		if (strcmp(a->disk[i], disk[i]))
			return false;
	return true;
}

static int add_area(struct config_parser *p, struct rf_config_volume *v,
		    char (*disk)[RF_CONFIG_PATH_BYTES], uint32_t disks)
{
	struct rf_config *c = p->config;

	for (uint32_t a = 0; a < c->areas; a++) {
		if (has_same_disks(&c->area[a], disk, disks)) {
			v->area = a;
			return 0;
		}
		for (uint32_t i = 0; i < c->area[a].disks; i++)
			for (uint32_t j = 0; j < disks; j++)
				if (!strcmp(c->area[a].disk[i], disk[j]))
					return parse_error_at(
						p, volume_key_location(p, v, "area"),
						"%s %s: %s is also in another quorum area. "
						"Volumes that share a quorum disk must list "
						"the same disks in the key \"area\".",
						rf_config_section(v), v->name, disk[j]);
	}
	if (c->areas == RF_AREAS_MAX)
		return parse_error_at(p, v->location,
				      "%s %s: Too many quorum areas. The maximum is %u.",
				      rf_config_section(v), v->name, RF_AREAS_MAX);
	v->area = c->areas;
	c->area[c->areas].disks = disks;
	memcpy(c->area[c->areas++].disk, disk, disks * RF_CONFIG_PATH_BYTES);
	return 0;
}

static int finish_area(struct config_parser *p, struct rf_config_volume *v)
{
	size_t i = (size_t)(v - p->config->volume);

	if (!p->area_disk_count[i] && !*v->device)
		return parse_error_at(p, v->location,
				      "%s %s: No quorum disk is configured. Set area, or "
				      "set device to a device that contains the quorum area.",
				      rf_config_section(v), v->name);
	if (!p->area_disk_count[i]) {
		snprintf(p->area_disk[i][0], RF_CONFIG_PATH_BYTES, "%s", v->device);
		p->area_disk_count[i] = 1;
	}
	if (p->area_disk_count[i] % 2 == 0)
		return parse_error_at(p, volume_key_location(p, v, "area"),
				      "%s %s: The key \"area\" lists %u quorum disks. List "
				      "1, 3 or 5 disks, because an even number can split into "
				      "halves that both lack a majority.",
				      rf_config_section(v), v->name, p->area_disk_count[i]);
	return add_area(p, v, p->area_disk[i], p->area_disk_count[i]);
}

static bool driver_has_setting(const struct rf_driver_facts *f, const char *setting)
{
	for (size_t i = 0; f->settings[i]; i++)
		if (!strcmp(f->settings[i], setting))
			return true;
	return false;
}

const struct rf_driver_facts *rf_config_find_fence(const struct rf_config_volume *v,
						   uint32_t caps)
{
	for (uint32_t i = 0; i < v->fences; i++)
		if (rf_fencer_has(rf_driver_facts(v->fence_name[i])->can, caps))
			return rf_driver_facts(v->fence_name[i]);
	return NULL;
}

bool rf_config_has_fence_setting(const struct rf_config_volume *v, const char *setting)
{
	for (uint32_t i = 0; i < v->fences; i++)
		if (driver_has_setting(rf_driver_facts(v->fence_name[i]), setting))
			return true;
	return false;
}

/* The valid values of the key `fence`. The section GUARANTEES of ringfence(7) compares them. */
static const char *const fence_lists[] = {"reservation, gate", "reservation", "target", "gate",
					  "expiry"};
#define FENCE_LIST_COUNT (sizeof(fence_lists) / sizeof(*fence_lists))
#define POOL_FENCE_ADVICE \
	"Set fence = reservation, or set fence = expiry if the locks protect no disk."

/* Returns true if both lists have the same words in the same order. Case is ignored. */
static bool has_same_words(const char *a, const char *b)
{
	for (;;) {
		size_t bytes;

		a += strspn(a, RF_LIST_SEPARATORS);
		b += strspn(b, RF_LIST_SEPARATORS);
		bytes = strcspn(a, RF_LIST_SEPARATORS);
		if (bytes != strcspn(b, RF_LIST_SEPARATORS) || strncasecmp(a, b, bytes) != 0)
			return false;
		if (!bytes)
			return true;
		a += bytes;
		b += bytes;
	}
}

/* Reports that the key `fence` is missing or invalid, and names the valid values. */
static int reject_fence(struct config_parser *p, const struct rf_config_volume *v)
{
	char cause[sizeof(v->fence) + 32] = "No fence is set", valid[128];
	size_t used = 0;

	if (*v->fence)
		snprintf(cause, sizeof(cause), "Invalid fence \"%s\"", v->fence);
	if (v->is_pool)
		return parse_error_at(p, volume_key_location(p, v, "fence"),
				      "pool %s: %s. " POOL_FENCE_ADVICE, v->name, cause);
	for (size_t i = 0; i < FENCE_LIST_COUNT && used < sizeof(valid); i++)
		used += (size_t)snprintf(valid + used, sizeof(valid) - used, "%s\"%s\"",
					 i == FENCE_LIST_COUNT - 1 ? " or "
					 : i                       ? ", "
								   : "",
					 fence_lists[i]);
	return parse_error_at(p, volume_key_location(p, v, "fence"),
			      "volume %s: %s. Set fence to %s. Only \"expiry\" rejects no "
			      "stale write. See ringfence(7).",
			      v->name, cause, valid);
}

/* Gives the key `fence` its standard spelling and splits it into names. Returns 0 or -EINVAL.
 */
static int parse_fence_list(struct config_parser *p, struct rf_config_volume *v)
{
	char text[sizeof(v->fence)], *save = NULL;
	size_t i = 0;

	while (i < FENCE_LIST_COUNT && !has_same_words(v->fence, fence_lists[i]))
		i++;
	if (i == FENCE_LIST_COUNT)
		return reject_fence(p, v);
	strncpy(v->fence, fence_lists[i], sizeof(v->fence) - 1);
	memcpy(text, v->fence, sizeof(text));
	for (char *name = strtok_r(text, RF_LIST_SEPARATORS, &save); name;
	     name = strtok_r(NULL, RF_LIST_SEPARATORS, &save))
		snprintf(v->fence_name[v->fences++], sizeof(v->fence_name[0]), "%s", name);
	return 0;
}

/* Returns the configuration key for a fence setting, for example "nbd-uri" for "uri". */
static const char *setting_key_name(const char *setting)
{
	for (size_t i = 0; i < rf_config_keys_count; i++)
		if (rf_config_keys[i].type == TYPE_FENCE_SETTING &&
		    !strcmp(strchr(rf_config_keys[i].name, '-') + 1, setting))
			return rf_config_keys[i].name;
	return setting;
}

static int assign_fence_settings(struct config_parser *p, struct rf_config_volume *v)
{
	for (uint32_t k = 0; k < v->settings; k++) {
		struct rf_config_setting *s = &v->setting[k];

		*s->fence = 0;
		for (uint32_t i = 0; i < v->fences; i++)
			if (driver_has_setting(rf_driver_facts(v->fence_name[i]), s->key))
				memcpy(s->fence, v->fence_name[i], sizeof(s->fence));
		if (!*s->fence)
			return parse_error_at(
				p, volume_key_location(p, v, setting_key_name(s->key)),
				"volume %s: %s is not used by fence = %s. Remove the line or "
				"change the fence.",
				v->name, setting_key_name(s->key), v->fence);
	}
	return 0;
}

/*
 * Rejects `gate-flight = refuse` if the volume has several fences. With that setting, the gate
 * device may reject all writes. Programs always write through the gate device, so the volume
 * would be unusable even if another fence protects it.
 */
static int check_gate_flight_setting(struct config_parser *p, const struct rf_config_volume *v)
{
	if (v->fences > 1 && !strcmp(rf_config_setting(v, "flight"), "refuse"))
		return parse_error_at(
			p, volume_key_location(p, v, "gate-flight"),
			"volume %s: gate-flight = refuse is valid only with fence = "
			"gate and no other fence. Remove the gate-flight line.",
			v->name);
	return 0;
}

static int finish_gate(struct config_parser *p, struct rf_config_volume *v)
{
	if (*v->gate && !rf_config_find_fence(v, RF_CAP_MAPS_DEVICE))
		return parse_error_at(p, volume_key_location(p, v, "gate"),
				      "volume %s: The key \"gate\" is not used by fence = %s. "
				      "Remove the line or change the fence.",
				      v->name, v->fence);
	if (!*v->gate && rf_config_find_fence(v, RF_CAP_MAPS_DEVICE))
		memcpy(v->gate, v->name, sizeof(v->gate));
	return 0;
}

/*
 * Rejects a SCSI or NVMe reservation fence on a device that is also a quorum disk. Only the
 * leader can write to a reserved device, but all nodes must write their heartbeats to a quorum
 * disk.
 */
static int check_reserved_device(struct config_parser *p, const struct rf_config_volume *v,
				 const struct rf_driver_facts *f)
{
	const struct rf_config_area *a = &p->config->area[v->area];

	for (uint32_t i = 0; i < a->disks; i++)
		if (!strcmp(a->disk[i], v->device))
			return parse_error_at(p, volume_key_location(p, v, "device"),
					      "%s %s: fence = %s cannot be used on quorum "
					      "disk %s. Give the area its own device, "
					      "formatted with --reserve whole.",
					      rf_config_section(v), v->name, f->word,
					      v->device);
	return 0;
}

static int check_required_setting(struct config_parser *p, const struct rf_config_volume *v,
				  const struct rf_driver_facts *f)
{
	for (uint32_t k = 0; k < v->settings; k++)
		if (!strcmp(v->setting[k].key, f->settings[0]))
			return 0;
	return parse_error_at(p, volume_key_location(p, v, "fence"),
			      "volume %s: fence = %s requires the key %s.", v->name, f->word,
			      setting_key_name(f->settings[0]));
}

/*
 * Checks that a volume's configuration contains everything that the fence `f` needs, such as
 * the `device` setting. Returns 0 or -EINVAL.
 */
static int check_fence_requirements(struct config_parser *p, const struct rf_config_volume *v,
				    const struct rf_driver_facts *f)
{
	if (f->takes & RF_TAKES_DEVICE && !*v->device)
		return parse_error_at(p, volume_key_location(p, v, "fence"),
				      "%s %s: fence = %s requires the key device.",
				      rf_config_section(v), v->name, f->word);
	if (f->takes & RF_RESERVES_DEVICE && check_reserved_device(p, v, f) < 0)
		return -EINVAL;
	return f->takes & RF_NEEDS_SETTING ? check_required_setting(p, v, f) : 0;
}

bool rf_config_has_only_reservation(const struct rf_config_volume *v)
{
	return v->fences == 1 && rf_config_find_fence(v, RF_CAP_RESERVES_DEVICE);
}

/* Any two leaders must have a device in common, so that one of them fences the other. */
static int check_missing_devices(struct config_parser *p, const struct rf_config_volume *v)
{
	if (!v->missing_devices)
		return 0;
	if (!rf_config_has_only_reservation(v))
		return parse_error_at(
			p, volume_key_location(p, v, "missing-devices"),
			"volume %s: missing-devices does not work with fence = %s. "
			"Set fence = reservation, or remove this line.",
			v->name, v->fence);
	if (2 * v->missing_devices >= v->devices)
		return parse_error_at(
			p, volume_key_location(p, v, "missing-devices"),
			"volume %s: missing-devices is too large, because a leader "
			"must fence more than half of the %u devices. Set it to %u or less.",
			v->name, v->devices, (v->devices - 1) / 2);
	return 0;
}

/* The other fences admit the writes of only one host at a time. */
static int check_pool_fence(struct config_parser *p, const struct rf_config_volume *v)
{
	if (!v->is_pool || rf_config_has_only_reservation(v) ||
	    rf_config_find_fence(v, RF_CAP_ADVISORY))
		return 0;
	return parse_error_at(
		p, volume_key_location(p, v, "fence"),
		"pool %s: fence = %s does not work with a pool. " POOL_FENCE_ADVICE, v->name,
		v->fence);
}

static int finish_fence(struct config_parser *p, struct rf_config_volume *v)
{
	int r = parse_fence_list(p, v);

	r = r ? r : check_pool_fence(p, v);
	r = r ? r : assign_fence_settings(p, v);
	r = r ? r : finish_gate(p, v);
	r = r ? r : check_gate_flight_setting(p, v);
	for (uint32_t i = 0; i < v->fences && !r; i++)
		r = check_fence_requirements(p, v, rf_driver_facts(v->fence_name[i]));
	return r ? r : check_missing_devices(p, v);
}

const char *rf_config_device(const struct rf_config *c, const struct rf_config_volume *v,
			     uint32_t i)
{
	return i ? c->extra_device[v->first_extra_device + i - 1] : v->device;
}

bool rf_config_lists_device(const struct rf_config *c, const struct rf_config_volume *v,
			    const char *path)
{
	for (uint32_t i = 0; i < v->devices; i++)
		if (!strcmp(rf_config_device(c, v, i), path))
			return true;
	return false;
}

const char *rf_config_gate(const struct rf_config_volume *v, uint32_t i, char *name,
			   size_t bytes)
{
	return rf_numbered_device_name(name, bytes, v->gate, i + 1);
}

const char *rf_config_setting(const struct rf_config_volume *v, const char *setting)
{
	for (uint32_t i = 0; i < v->settings; i++)
		if (!strcmp(v->setting[i].key, setting))
			return v->setting[i].value;
	return "";
}

static bool is_quorum_disk(const struct rf_config *c, const char *path)
{
	for (uint32_t a = 0; a < c->areas; a++)
		for (uint32_t i = 0; i < c->area[a].disks; i++)
			if (!strcmp(c->area[a].disk[i], path))
				return true;
	return false;
}

/*
 * Validates a device of a pool, or any device of a volume but the first.
 * - The device must not be a quorum disk or belong to another volume, because this volume uses
 *   all of it.
 * - The name of the device-mapper gate on top of it must be unique.
 */
static int check_extra_device(struct config_parser *p, const struct rf_config_volume *v,
			      uint32_t i)
{
	const struct rf_config *c = p->config;
	const char *path = rf_config_device(c, v, i);
	char gate[RF_CONFIG_GATE_BYTES];

	rf_config_gate(v, i, gate, sizeof(gate));
	for (const struct rf_config_volume *w = c->volume; w < c->volume + c->volumes; w++) {
		for (uint32_t k = 0; k < (w == v ? i : w->devices); k++)
			if (!strcmp(rf_config_device(c, w, k), path))
				return parse_error_at(
					p, v->location,
					"%s %s: %s is already listed as device %u of "
					"%s %s. List each device only once.",
					rf_config_section(v), v->name, path, k + 1,
					rf_config_section(w), w->name);
		if (*v->gate && !strcmp(w->gate, gate))
			return parse_error_at(
				p, v->location,
				"%s %s: %s and volume %s both use the gate name %s for "
				"their device-mapper devices. Set gate = NAME for one volume.",
				rf_config_section(v), v->name, path, w->name, gate);
	}
	if (is_quorum_disk(c, path))
		return parse_error_at(
			p, v->location,
			"%s %s: %s is a quorum disk. Remove it from the key \"device\", "
			"because only the first device of a volume may contain a quorum area.",
			rf_config_section(v), v->name, path);
	return 0;
}

/*
 * Checks that all volumes of a group, which share a leader, are in one quorum area. This
 * ensures that they have the same voting nodes and timeouts, and that all hosts process them in
 * the same order.
 */
static int check_volume_group(struct config_parser *p, const struct rf_config_volume *v)
{
	const struct rf_config *c = p->config;
	bool alone = true;

	for (const struct rf_config_volume *w = c->volume; w < c->volume + c->volumes; w++) {
		if (w == v || strcmp(w->group, v->group))
			continue;
		if (w->area != v->area)
			return parse_error_at(
				p, w->location,
				"group %s: Volumes %s and %s are in different quorum areas. "
				"Add all volumes of a group to one area with `ringfence change "
				"--volume-add`.",
				v->group, v->name, w->name);
		alone = false;
	}
	if (alone)
		rf_parse_warn(p, v->location,
			      "volume %s: No other volume has group = %s, so the setting has "
			      "no effect.",
			      v->name, v->group);
	return 0;
}

static int check_volumes(struct config_parser *p)
{
	const struct rf_config *c = p->config;
	int r = 0;

	for (const struct rf_config_volume *v = c->volume; v < c->volume + c->volumes && !r;
	     v++) {
		if (v->is_pool)
			r = rf_parse_check_pool_area(p, v);
		else if (*v->group)
			r = check_volume_group(p, v);
		for (uint32_t i = v->is_pool ? 0 : 1; i < v->devices && !r; i++)
			r = check_extra_device(p, v, i);
	}
	return r;
}

static const enum rf_log_level level_values[] = {RF_LOG_ERR, RF_LOG_WARNING, RF_LOG_INFO,
						 RF_LOG_DEBUG};

static int finish_health(struct config_parser *p, struct rf_hooks_config *h)
{
	uint32_t min_window_ms =
		(h->health_failures ? h->health_failures : 1) * h->health_interval_ms;

	if (h->health_timeout_ms > h->health_interval_ms &&
	    !key_location(p, NULL, SECTION_HEALTH, "timeout").line)
		h->health_timeout_ms = h->health_interval_ms;
	if (h->health_timeout_ms > h->health_interval_ms)
		return parse_error_at(p, key_location(p, NULL, SECTION_HEALTH, "timeout"),
				      "[health] timeout (%u ms) is longer than interval (%u "
				      "ms). Reduce timeout or increase interval.",
				      h->health_timeout_ms, h->health_interval_ms);
	if (h->health_failures && !h->health_command[0] && !h->leader_command[0])
		return parse_error_at(p, key_location(p, NULL, SECTION_HEALTH, "failures"),
				      "[health] failures is set, but no health check is "
				      "configured. Set command or leader-command.");
	if (!h->health_window_ms)
		h->health_window_ms = 2 * min_window_ms;
	if (h->health_window_ms < min_window_ms)
		return parse_error_at(p, key_location(p, NULL, SECTION_HEALTH, "window"),
				      "[health] window (%u ms) is shorter than failures x "
				      "interval (%u ms). Increase window.",
				      h->health_window_ms, min_window_ms);
	return 0;
}

int rf_parse_finish(struct config_parser *p)
{
	struct rf_config *c = p->config;

	if (!*c->cluster)
		return parse_error_at(p, no_location,
				      "[cluster] name is missing. Set it to the cluster name "
				      "that was given to `ringfence format`.");
	if (c->hosts &&
	    rf_parse_derive_node_id(p, key_location(p, NULL, SECTION_CLUSTER, "hosts")) < 0)
		return -EINVAL;
	if (!c->node)
		return parse_error_at(
			p, no_location,
			"[cluster] node-id is missing. Give each host a unique "
			"ID, starting at 1, or list all host names in [cluster] hosts.");
	if (!c->volumes)
		return parse_error_at(p, no_location,
				      "No volume is configured. Add a [volume NAME] section or "
				      "a [pool NAME] section.");
	if (c->watchdog == RF_WATCHDOG_OFF && *c->watchdog_device)
		return parse_error_at(p, key_location(p, NULL, SECTION_WATCHDOG, "device"),
				      "[watchdog] device = %s is not used by mode = off. Set "
				      "mode to automatic or required, or remove the line.",
				      c->watchdog_device);
	if (c->watchdog != RF_WATCHDOG_OFF && !*c->watchdog_device)
		snprintf(c->watchdog_device, sizeof(c->watchdog_device), "/dev/watchdog0");
	if (finish_health(p, &c->hooks) < 0)
		return -EINVAL;
	finish_network(p);
	c->log_level = (uint8_t)level_values[c->log_level];
	for (struct rf_config_volume *v = c->volume; v < c->volume + c->volumes; v++)
		if ((v->is_pool && rf_parse_check_pool_keys(p, v) < 0) ||
		    finish_area(p, v) < 0 || finish_fence(p, v) < 0)
			return -EINVAL;
	return check_volumes(p);
}

int rf_config_check_superblock(const struct rf_config *c, uint32_t area,
			       const struct rf_super *s, char *err, size_t err_bytes)
{
	const char *disk = c->area[area].disk[0];

	if (strcmp(c->cluster, s->cluster_name))
		return rf_errmsg(
			err, err_bytes, -EINVAL,
			"%s: The cluster name is \"%s\", but %s belongs to cluster \"%s\". "
			"Check the device path and [cluster] name.",
			c->file[0], c->cluster, disk, s->cluster_name);
	if (rf_config_check_area_type(c, area, s, err, err_bytes))
		return -EINVAL;
	if (c->node > s->id.nodes)
		return rf_errmsg(
			err, err_bytes, -EINVAL,
			"%s: node-id is %u, but %s was formatted for nodes 1 to %u. Give this "
			"host an unused ID in that range.",
			c->file[0], c->node, disk, s->id.nodes);
	if (c->area[area].disks != s->disk_count && !(s->incompat & ~RF_INCOMPAT_POOL))
		return rf_errmsg(
			err, err_bytes, -EINVAL,
			"%s: %s: The configuration lists %u quorum disks, but the area has "
			"%u. Correct the key \"area\".",
			c->file[0], disk, c->area[area].disks, s->disk_count);
	return 0;
}
