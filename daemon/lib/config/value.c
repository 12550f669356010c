/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Parses and validates the value of one configuration key, and stores it in its field. */
#include <errno.h>
#include <net/if.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "address.h"
#include "parse.h"

/* `ringfenced --check-config` prints this word for a key that is not set. */
#define UNSET_VALUE "none"

static int set_text(struct config_parser *p, const char *key, const char *value, char *to,
		    size_t bytes)
{
	if (!*value)
		return parse_error(p, "The value of %s is empty.", key);
	if (strlen(value) >= bytes)
		return parse_error(p, "The value of %s is longer than %zu bytes.", key,
				   bytes - 1);
	snprintf(to, bytes, "%s", value);
	return 0;
}

int rf_value_set_name(struct config_parser *p, const char *key, const char *value, char *to,
		      size_t bytes)
{
	char error[RF_SYNTAX_ERROR_BYTES];

	if (rf_syntax_name(key, value, error))
		return parse_error(p, "%s", error);
	return set_text(p, key, value, to, bytes);
}

static int set_path(struct config_parser *p, const char *key, const char *value, char *to)
{
	const char *second = *value ? strstr(value + 1, "/dev/") : NULL;

	if (second && strchr(RF_LIST_SEPARATORS ":|+", second[-1]))
		return parse_error(p,
				   "Invalid %s \"%s\". The value contains several paths. If "
				   "the key takes a list, separate them with commas.",
				   key, value);
	if (*value && *value != '/')
		return parse_error(p, "Invalid %s \"%s\". The value must be an absolute path.",
				   key, value);
	return set_text(p, key, value, to, RF_CONFIG_PATH_BYTES);
}

static int set_number(struct config_parser *p, const char *key, const char *value, uint32_t min,
		      uint32_t max, uint32_t *to)
{
	char error[RF_SYNTAX_ERROR_BYTES];

	return rf_syntax_number(key, value, min, max, to, error) ? parse_error(p, "%s", error)
								 : 0;
}

static int set_duration(struct config_parser *p, const char *key, const char *value,
			uint32_t min_ms, uint32_t max_ms, uint32_t *to_ms)
{
	char error[RF_SYNTAX_ERROR_BYTES];

	return rf_syntax_duration(key, value, min_ms, max_ms, to_ms, error)
		       ? parse_error(p, "%s", error)
		       : 0;
}

static int set_choice(struct config_parser *p, const char *key, const char *value,
		      const char *const *choices, uint32_t *to)
{
	char all[128] = "";

	for (uint32_t i = 0; choices[i]; i++) {
		if (!strcasecmp(value, choices[i])) {
			*to = i;
			return 0;
		}
		snprintf(all + strlen(all), sizeof(all) - strlen(all), "%s%s", i ? ", " : "",
			 choices[i]);
	}
	return parse_error(p, "Invalid %s \"%s\". The value must be one of %s.", key, value,
			   all);
}

static int set_addr(struct config_parser *p, const char *key, const char *value,
		    union rf_net_addr *to, char name[RF_NET_NAME_BYTES])
{
	const char *why = rf_address_parse(value, to, name);

	return why ? parse_error(p, "Invalid %s \"%s\". %s", key, value, why) : 0;
}

/*
 * Returns the length of the first device path in a list. Separators can also occur within
 * paths in /dev/disk/by-label and by-path, so they end a path only in these cases:
 * - A slash or a quote follows, which starts the next path.
 * - Nothing follows.
 * - A comma or semicolon is followed by another separator.
 */
static size_t path_length(const char *value)
{
	size_t n = 0;

	for (;;) {
		size_t gap;

		n += strcspn(value + n, RF_LIST_SEPARATORS);
		gap = strspn(value + n, RF_LIST_SEPARATORS);
		/* strchr() also matches the terminating NUL, so the loop stops at the end. */
		if (strchr("/\"'", value[n + gap]) || (gap > 1 && strchr(",;", value[n])))
			return n;
		n += gap;
	}
}

/* Returns true if a list begins with a comma or semicolon, or has two of them in a row. */
static bool has_empty_entry(const char *list)
{
	for (;; list++) {
		list += strspn(list, " \t");
		if (*list == ',' || *list == ';')
			return true;
		list += strcspn(list, ",;");
		if (!*list)
			return false;
	}
}

static int parse_list(struct config_parser *p, const char *key, const char *value,
		      list_item_parser parse_item)
{
	char item[RF_CONFIG_VALUE_BYTES];
	bool any = false;

	if (!strcmp(key, "hosts") && has_empty_entry(value))
		return parse_error(p, "%s has an empty entry. Write - for an unused node ID.",
				   key);
	while (*(value += strspn(value, RF_LIST_SEPARATORS))) {
		size_t n = parse_item == rf_value_add_device
				   ? path_length(value)
				   : strcspn(value, RF_LIST_SEPARATORS);
		int r;

		if (n >= sizeof(item))
			return parse_error(p, "An entry of %s is longer than %zu bytes.", key,
					   sizeof(item) - 1);
		memcpy(item, value, n);
		item[n] = 0;
		rf_normalize_unquote(item);
		r = parse_item(p, key, item);
		if (r < 0)
			return r;
		value += n;
		any = true;
	}
	return any ? 0 : parse_error(p, "The value of %s is empty.", key);
}

int rf_value_add_group(struct config_parser *p, const char *key, const char *item)
{
	struct rf_config *c = p->config;
	char name[RF_NET_NAME_BYTES];
	union rf_net_addr a;
	int r = set_addr(p, key, item, &a, name);

	if (r < 0)
		return r;
	if (!rf_address_is_multicast(&a))
		return parse_error(p,
				   "Invalid %s \"%s\". The value must be a multicast address, "
				   "such as 239.255.74.11.",
				   key, item);
	if (*name && !(a.in6.sin6_scope_id = if_nametoindex(name)))
		return parse_error(p,
				   "Invalid %s \"%s\". The interface does not exist. Remove "
				   "the zone and set the key \"interface\".",
				   key, item);
	for (uint32_t i = 0; i < c->net.groups; i++)
		if (c->net.group[i].sa.sa_family == a.sa.sa_family)
			return parse_error(p,
					   "Invalid %s \"%s\". Only one IPv4 group and one "
					   "IPv6 group are allowed.",
					   key, item);
	/*
	 * The array of multicast groups cannot overflow, because each of the two address
	 * families has at most one group.
	 */
	c->net.group[c->net.groups++] = a;
	return 0;
}

static bool is_placeholder_peer(const union rf_net_addr *a, const char *name)
{
	if (a->sa.sa_family == AF_INET)
		return a->in.sin_addr.s_addr == INADDR_ANY ||
		       a->in.sin_addr.s_addr == INADDR_BROADCAST;
	if (a->sa.sa_family == AF_INET6)
		return IN6_IS_ADDR_UNSPECIFIED(&a->in6.sin6_addr);
	return !strcasecmp(name, UNSET_VALUE);
}

static void check_ipv6_peer(struct config_parser *p, const char *item, const struct in6_addr *a)
{
	if (IN6_IS_ADDR_LINKLOCAL(a) && !strchr(item, '%'))
		rf_parse_warn(p, p->location,
			      "peers: The link-local address %s has no zone, so the kernel can "
			      "choose the wrong interface. Add one, as in fe80::7%%eth0.",
			      item);
	/* This is no error, because `ringfence init` writes addresses without brackets. */
	if (*item != '[' && strtoul(strrchr(item, ':') + 1, NULL, 10) == p->config->net.port)
		rf_parse_warn(p, p->location,
			      "peers: The last number of %s is part of the address, not a "
			      "port. Write [ADDRESS]:PORT or [ADDRESS].",
			      item);
}

int rf_value_add_peer(struct config_parser *p, const char *key, const char *item)
{
	struct rf_config *c = p->config;
	char name[RF_NET_NAME_BYTES];
	union rf_net_addr a;
	int r = set_addr(p, key, item, &a, name);

	if (r < 0)
		return r;
	if (rf_address_is_multicast(&a))
		return parse_error(p,
				   "Invalid %s \"%s\". Peers must have unicast addresses. For "
				   "a multicast group, set multicast = %s.",
				   key, item, item);
	if (c->net.peers == RF_NET_PEERS_MAX)
		return parse_error(p, "%s has too many entries. The maximum is %u.", key,
				   RF_NET_PEERS_MAX);
	if (is_placeholder_peer(&a, name))
		return parse_error(p, "Invalid %s \"%s\". Each entry must identify one host.",
				   key, item);
	if (a.sa.sa_family == AF_INET6)
		check_ipv6_peer(p, item, &a.in6.sin6_addr);
	memcpy(c->net.peer_name[c->net.peers], name, sizeof(name));
	c->net.peer[c->net.peers++] = a;
	return 0;
}

int rf_value_add_interface(struct config_parser *p, const char *key, const char *item)
{
	struct rf_config *c = p->config;
	char name[RF_NET_NAME_BYTES];
	union rf_net_addr a;

	if (!rf_address_parse(item, &a, name) && a.sa.sa_family != AF_UNSPEC)
		return parse_error(
			p,
			"%s: %s is an address. Write the name of the interface, such as eth0.",
			key, item);
	if (strchr(item, '/'))
		return parse_error(
			p,
			"Invalid %s \"%s\". The value must be the name of a network interface.",
			key, item);
	if (c->net.interfaces == RF_NET_INTERFACES_MAX)
		return parse_error(p, "%s has too many entries. The maximum is %u.", key,
				   RF_NET_INTERFACES_MAX);
	return set_text(p, key, item, c->net.interface[c->net.interfaces++],
			sizeof(c->net.interface[0]));
}

static void warn_unstable_device_name(struct config_parser *p, const char *key,
				      const char *path)
{
	static const char *const kernel_names[] = {"/dev/sd", "/dev/vd", "/dev/xvd",
						   "/dev/nvme", "/dev/dm-"};

	for (size_t i = 0; i < sizeof(kernel_names) / sizeof(*kernel_names); i++)
		if (!strncmp(path, kernel_names[i], strlen(kernel_names[i])))
			rf_parse_warn(p, p->location,
				      "%s %s: This device name can change at the next boot. "
				      "Use a path in /dev/disk/by-id or /dev/mapper.",
				      key, path);
}

int rf_value_add_area_disk(struct config_parser *p, const char *key, const char *item)
{
	size_t v = (size_t)(p->volume - p->config->volume);
	int r;

	if (p->area_disk_count[v] == RF_DISKS_MAX)
		return parse_error(p, "%s lists too many quorum disks. The maximum is %u.", key,
				   RF_DISKS_MAX);
	r = set_path(p, key, item, p->area_disk[v][p->area_disk_count[v]++]);
	if (!r)
		warn_unstable_device_name(p, key, item);
	return r;
}

/* Returns the space for one more path, directly after the volume's other additional devices. */
static char *insert_extra_device(struct rf_config *c, struct rf_config_volume *v)
{
	uint32_t at;

	if (v->devices == 1)
		v->first_extra_device = c->extra_devices;
	at = v->first_extra_device + v->devices - 1;
	memmove(c->extra_device + at + 1, c->extra_device + at,
		(c->extra_devices++ - at) * sizeof(*c->extra_device));
	for (struct rf_config_volume *w = c->volume; w < c->volume + c->volumes; w++)
		w->first_extra_device += w->devices > 1 && w->first_extra_device >= at;
	return c->extra_device[at];
}

int rf_value_add_device(struct config_parser *p, const char *key, const char *item)
{
	struct rf_config_volume *v = p->volume;
	struct rf_config *c = p->config;
	char *to = v->device;

	if (v->devices == RF_DEVICES_MAX)
		return parse_error(
			p, "%s has too many entries. A volume can have at most %u devices.",
			key, RF_DEVICES_MAX);
	if (v->devices && c->extra_devices == RF_CONFIG_EXTRA_DEVICES_MAX)
		return parse_error(p,
				   "%s has too many entries. A host can have at most %u "
				   "devices in addition to the first device of each volume.",
				   key, RF_CONFIG_EXTRA_DEVICES_MAX);
	if (v->devices)
		to = insert_extra_device(c, v);
	v->devices++;
	warn_unstable_device_name(p, key, item);
	return set_path(p, key, item, to);
}

static int set_fence_setting(struct config_parser *p, const struct config_key *k,
			     const char *value)
{
	struct rf_config_volume *v = p->volume;
	struct rf_config_setting *s = &v->setting[v->settings];
	uint32_t item = 0;

	if (v->settings == RF_CONFIG_SETTINGS_MAX)
		return parse_error(p, "%s: Too many fence settings. The maximum is %u.",
				   k->name, RF_CONFIG_SETTINGS_MAX);
	if (k->choices && set_choice(p, k->name, value, k->choices, &item) < 0)
		return -EINVAL;
	v->settings++;
	/* The driver receives the key without its prefix, for example "uri" for nbd-uri. */
	snprintf(s->key, sizeof(s->key), "%s", strchr(k->name, '-') + 1);
	return set_text(p, k->name, k->choices ? k->choices[item] : value, s->value,
			sizeof(s->value));
}

static void store_integer(void *to, size_t bytes, uint32_t value)
{
	uint8_t b = (uint8_t)value;
	uint16_t h = (uint16_t)value;

	memcpy(to, bytes == 1 ? (void *)&b : bytes == 2 ? (void *)&h : (void *)&value, bytes);
}

int rf_value_set(struct config_parser *p, const struct config_key *k, const char *value)
{
	char *to = (k->section == SECTION_VOLUME ? (char *)p->volume : (char *)p->config) +
		   k->offset;
	uint32_t n = 0;
	int r = -EINVAL;

	switch (k->type) {
	case TYPE_TEXT:
		return set_text(p, k->name, value, to, k->bytes);
	case TYPE_NAME:
		return rf_value_set_name(p, k->name, value, to, k->bytes);
	case TYPE_PATH:
		return set_path(p, k->name, value, to);
	case TYPE_LIST:
		return parse_list(p, k->name, value, k->parse_item);
	case TYPE_FENCE_SETTING:
		return set_fence_setting(p, k, value);
	case TYPE_NUMBER:
		r = set_number(p, k->name, value, k->min, k->max, &n);
		break;
	case TYPE_DURATION:
		r = set_duration(p, k->name, value, k->min, k->max, &n);
		break;
	case TYPE_CHOICE:
		r = set_choice(p, k->name, value, k->choices, &n);
		break;
	}
	if (!r)
		store_integer(to, k->bytes, n);
	return r;
}
