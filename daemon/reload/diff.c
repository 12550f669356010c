/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Compares two configurations key by key for a reload, and lists all keys of one configuration
 * for --check-config.
 */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/config/address.h"
#include "daemon/lib/config/parse.h"
#include "daemon/lib/log/log.h"

struct config_diff {
	const struct rf_config *old_config, *new_config;
	rf_config_change_fn report;
	void *arg;
	/* If true, every configuration key is reported, not only the changed ones. */
	bool include_unchanged;
};

/*
 * Returns true if a running daemon can apply a change of this configuration key. The other keys
 * determine resources that are set up at startup: sockets, buffers, fencer processes, the
 * watchdog and this node's slot on the quorum disk.
 */
static bool is_key_reloadable(const struct config_key *k)
{
	return k->section == SECTION_HOOKS || k->section == SECTION_HEALTH ||
	       k->section == SECTION_LOG || k->parse_item == rf_value_add_host ||
	       (k->section == SECTION_NETWORK && !strcmp(k->name, "peers")) ||
	       (k->section == SECTION_VOLUME &&
		(!strcmp(k->name, "priority") || !strcmp(k->name, "accept-untested-array") ||
		 !strcmp(k->name, "accept-key-loss")));
}

/*
 * Returns true if a volume can switch to its new device list while it has a leader. A leader
 * with the old list and a leader with the new list must fence at least one common device.
 */
static bool can_switch_devices(const struct config_diff *d, const char *volume)
{
	const struct rf_config *a = d->old_config, *b = d->new_config;
	const struct rf_config_volume *before = &a->volume[rf_config_find_volume(a, volume)];
	const struct rf_config_volume *after = &b->volume[rf_config_find_volume(b, volume)];
	uint32_t common = 0;

	for (uint32_t i = 0; i < after->devices; i++)
		common += rf_config_lists_device(a, before, rf_config_device(b, after, i));
	return rf_config_has_only_reservation(before) &&
	       common > before->missing_devices + after->missing_devices;
}

static const char *find_section_type(const struct config_diff *d, const char *name)
{
	const struct rf_config *c = d->new_config;

	if (rf_config_find_volume(c, name) == c->volumes)
		c = d->old_config;
	return rf_config_section(&c->volume[rf_config_find_volume(c, name)]);
}

static void report_key(const struct config_diff *d, const struct config_key *k,
		       const char *volume, const char *from, const char *to)
{
	struct rf_config_key_change c = {.is_reloadable = k && is_key_reloadable(k)};
	const char *name = k ? k->name : "volume";

	if (volume && (!strcmp(name, "device") || !strcmp(name, "missing-devices")))
		c.is_device_change = can_switch_devices(d, volume);
	if (volume)
		snprintf(c.key, sizeof(c.key), "[%s %s]%s%s", find_section_type(d, volume),
			 volume, k ? " " : "", k ? name : "");
	else
		snprintf(c.key, sizeof(c.key), "[%s] %s", rf_section_names[k->section], name);
	snprintf(c.from, sizeof(c.from), "%s", *from ? from : "none");
	snprintf(c.to, sizeof(c.to), "%s", *to ? to : "none");
	d->report(d->arg, &c);
}

struct list_buffer {
	char text[RF_CONFIG_VALUE_BYTES];
	size_t used;
	/*
	 * If `report_each` is set, each item of a list-valued configuration setting is reported
	 * separately through it. If it is NULL, the items are joined in `text`, which may
	 * truncate them.
	 */
	const struct config_diff *report_each;
	const struct config_key *key;
	const char *volume;
};

static void append_list_item(struct list_buffer *w, const char *item)
{
	size_t capacity = sizeof(w->text) - w->used;
	int n;

	if (w->report_each) {
		report_key(w->report_each, w->key, w->volume, item, item);
		w->used = 1;
		return;
	}
	n = snprintf(w->text + w->used, capacity, "%s%s", w->used ? ", " : "", item);

	if (n > 0)
		w->used += (size_t)n < capacity ? (size_t)n : capacity - 1;
}

/* Appends an address. `name` is its host name, its zone or "". */
static void append_address(struct list_buffer *w, const union rf_net_addr *a, const char *name)
{
	char host[INET6_ADDRSTRLEN], item[RF_CONFIG_PATH_BYTES];
	unsigned port = ntohs(a->in.sin_port);

	rf_address_format(a, host);
	if (a->sa.sa_family != AF_INET6)
		snprintf(item, sizeof(item), "%.199s:%u", *name ? name : host, port);
	else if (a->in6.sin6_scope_id)
		snprintf(item, sizeof(item), "[%s%%%u]:%u", host, a->in6.sin6_scope_id, port);
	else
		snprintf(item, sizeof(item), "[%s%s%.15s]:%u", host, *name ? "%" : "", name,
			 port);
	append_list_item(w, item);
}

static void format_list(struct list_buffer *w, const struct rf_config *c,
			const struct config_key *k, const struct rf_config_volume *v)
{
	if (v && k->parse_item == rf_value_add_device)
		for (uint32_t i = 0; i < v->devices; i++)
			append_list_item(w, rf_config_device(c, v, i));
	else if (v)
		for (uint32_t i = 0; i < c->area[v->area].disks; i++)
			append_list_item(w, c->area[v->area].disk[i]);
	else if (k->parse_item == rf_value_add_host)
		for (uint32_t i = 0; i < c->hosts; i++)
			append_list_item(w, *c->host[i] ? c->host[i] : "-");
	else if (!strcmp(k->name, "peers"))
		for (uint32_t i = 0; i < c->net.peers; i++)
			append_address(w, &c->net.peer[i], c->net.peer_name[i]);
	else if (!strcmp(k->name, "multicast"))
		for (uint32_t i = 0; i < c->net.groups; i++)
			append_address(w, &c->net.group[i], "");
	else
		for (uint32_t i = 0; i < c->net.interfaces; i++)
			append_list_item(w, c->net.interface[i]);
}

static void show_list_key(const struct config_diff *d, const struct config_key *k,
			  const struct rf_config_volume *v)
{
	struct list_buffer w = {.report_each = d, .key = k, .volume = v ? v->name : NULL};

	format_list(&w, d->new_config, k, v);
	if (!w.used)
		report_key(d, k, w.volume, "", "");
}

/*
 * Compares a [network] list by its binary values, because the text of a long list is truncated.
 */
static bool is_same_net_list(const struct rf_net_config *a, const struct rf_net_config *b,
			     const struct config_key *k)
{
	if (!strcmp(k->name, "peers"))
		return a->peers == b->peers && !memcmp(a->peer, b->peer, sizeof(a->peer)) &&
		       !memcmp(a->peer_name, b->peer_name, sizeof(a->peer_name));
	if (!strcmp(k->name, "multicast"))
		return a->groups == b->groups && !memcmp(a->group, b->group, sizeof(a->group));
	return a->interfaces == b->interfaces &&
	       !memcmp(a->interface, b->interface, sizeof(a->interface));
}

static bool is_same_host_list(const struct rf_config *a, const struct rf_config *b)
{
	return a->hosts == b->hosts && !memcmp(a->host, b->host, sizeof(a->host));
}

static bool is_same_disk_list(const struct rf_config_area *a, const struct rf_config_area *b)
{
	return a->disks == b->disks && !memcmp(a->disk, b->disk, sizeof(a->disk));
}

static bool is_same_device_list(const struct config_diff *d,
				const struct rf_config_volume *before,
				const struct rf_config_volume *after)
{
	bool same = before->devices == after->devices;

	for (uint32_t i = 0; same && i < after->devices; i++)
		same = !strcmp(rf_config_device(d->old_config, before, i),
			       rf_config_device(d->new_config, after, i));
	return same;
}

static uint32_t load_integer(const char *at, size_t bytes)
{
	uint8_t b;
	uint16_t h;
	uint32_t w;

	memcpy(&b, at, 1);
	if (bytes == 1)
		return b;
	memcpy(&h, at, 2);
	if (bytes == 2)
		return h;
	memcpy(&w, at, 4);
	return w;
}

/*
 * Returns the value of a fence setting as text. If the setting is not configured, returns its
 * default, which is the first of its allowed values, or "" if it has none.
 */
static const char *fence_setting_value(const struct rf_config_volume *v,
				       const struct config_key *k)
{
	for (uint32_t i = 0; i < v->settings; i++)
		if (!strcmp(v->setting[i].key, strchr(k->name, '-') + 1))
			return v->setting[i].value;
	return k->choices && rf_config_has_fence_setting(v, strchr(k->name, '-') + 1)
		       ? k->choices[0]
		       : "";
}

/*
 * Formats the value of a key. `at` points to the rf_config, or to the rf_config_volume for a
 * volume key.
 */
static void format_key_value(char text[RF_CONFIG_PATH_BYTES], const struct config_key *k,
			     const void *at)
{
	const char *from = (const char *)at + k->offset;

	if (k->type == TYPE_NUMBER)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%u", load_integer(from, k->bytes));
	else if (k->type == TYPE_DURATION)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%u ms", load_integer(from, k->bytes));
	else if (k->type == TYPE_CHOICE && k->section == SECTION_LOG)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%s",
			 rf_log_level_name((enum rf_log_level)(uint8_t)*from));
	else if (k->type == TYPE_CHOICE)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%s", k->choices[(uint8_t)*from]);
	else if (k->type == TYPE_FENCE_SETTING)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%s", fence_setting_value(at, k));
	else
		snprintf(text, RF_CONFIG_PATH_BYTES, "%s", from);
}

static void compare_list(const struct config_diff *d, const struct config_key *k)
{
	struct list_buffer a = {.used = 0}, b = {.used = 0};

	if (k->parse_item == rf_value_add_host
		    ? is_same_host_list(d->old_config, d->new_config)
		    : is_same_net_list(&d->old_config->net, &d->new_config->net, k))
		return;
	format_list(&a, d->old_config, k, NULL);
	format_list(&b, d->new_config, k, NULL);
	report_key(d, k, NULL, a.text, b.text);
}

static void compare_key(const struct config_diff *d, const struct config_key *k)
{
	char a[RF_CONFIG_PATH_BYTES], b[RF_CONFIG_PATH_BYTES];

	if (k->type == TYPE_LIST) {
		d->include_unchanged ? show_list_key(d, k, NULL) : compare_list(d, k);
		return;
	}
	format_key_value(a, k, d->old_config);
	format_key_value(b, k, d->new_config);
	if (d->include_unchanged || strcmp(a, b))
		report_key(d, k, NULL, a, b);
}

/* Replaces a truncated device list with the entries that the volume `other` does not have. */
static void shorten_device_list(struct list_buffer *w, const struct rf_config *c,
				const struct rf_config_volume *v,
				const struct rf_config *other_config,
				const struct rf_config_volume *other)
{
	if (w->used < sizeof(w->text) - 1)
		return;
	w->used = 0;
	append_list_item(w, "...");
	for (uint32_t i = 0; i < v->devices; i++)
		if (!rf_config_lists_device(other_config, other, rf_config_device(c, v, i)))
			append_list_item(w, rf_config_device(c, v, i));
}

static void compare_volume_key(const struct config_diff *d, const struct config_key *k,
			       const struct rf_config_volume *before,
			       const struct rf_config_volume *after)
{
	char a[RF_CONFIG_PATH_BYTES], b[RF_CONFIG_PATH_BYTES];
	struct list_buffer wa = {.used = 0}, wb = {.used = 0};

	if (k->type == TYPE_LIST && d->include_unchanged) {
		show_list_key(d, k, after);
		return;
	}
	if (k->type == TYPE_LIST) {
		if (k->parse_item == rf_value_add_device
			    ? is_same_device_list(d, before, after)
			    : is_same_disk_list(&d->old_config->area[before->area],
						&d->new_config->area[after->area]))
			return;
		format_list(&wa, d->old_config, k, before);
		format_list(&wb, d->new_config, k, after);
		if (k->parse_item == rf_value_add_device) {
			shorten_device_list(&wa, d->old_config, before, d->new_config, after);
			shorten_device_list(&wb, d->new_config, after, d->old_config, before);
		}
		report_key(d, k, after->name, wa.text, wb.text);
		return;
	}
	format_key_value(a, k, before);
	format_key_value(b, k, after);
	if (d->include_unchanged ? k->type != TYPE_FENCE_SETTING || *b : strcmp(a, b))
		report_key(d, k, after->name, a, b);
}

static void compare_volume(const struct config_diff *d, const struct rf_config_volume *after)
{
	uint32_t old_index = rf_config_find_volume(d->old_config, after->name);

	if (old_index == d->old_config->volumes) {
		report_key(d, NULL, after->name, "", "added");
		return;
	}
	for (size_t i = 0; i < rf_config_keys_count; i++)
		if (after->is_pool ? rf_is_pool_key(&rf_config_keys[i])
				   : rf_config_keys[i].section == SECTION_VOLUME)
			compare_volume_key(d, &rf_config_keys[i],
					   &d->old_config->volume[old_index], after);
}

static void compare_configs(const struct config_diff *d)
{
	for (size_t i = 0; i < rf_config_keys_count; i++)
		if (rf_config_keys[i].section != SECTION_VOLUME)
			compare_key(d, &rf_config_keys[i]);
	for (uint32_t i = 0; i < d->new_config->volumes; i++)
		compare_volume(d, &d->new_config->volume[i]);
}

void rf_config_show(const struct rf_config *c, rf_config_change_fn report, void *arg)
{
	struct config_diff d = {c, c, report, arg, true};

	compare_configs(&d);
}

void rf_config_diff(const struct rf_config *before, const struct rf_config *after,
		    rf_config_change_fn change, void *arg)
{
	struct config_diff d = {before, after, change, arg, false};

	compare_configs(&d);
	for (uint32_t i = 0; i < before->volumes; i++)
		if (rf_config_find_volume(after, before->volume[i].name) == after->volumes)
			report_key(&d, NULL, before->volume[i].name, "there", "removed");
}
