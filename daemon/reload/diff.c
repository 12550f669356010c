/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What differs between two configurations, key by key, and what of it can be taken over
 * while the daemon runs; and one of them as it was understood. */
#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/config/parse.h"
#include "daemon/lib/log/log.h"

struct diff {
	const struct rf_config *was, *is;
	rf_config_change tell;
	void *arg;
	bool all; /* also what does not differ */
};

/* Everything else is built into what was made at the start: sockets, buffers, fencers,
 * the watchdog, and this node's place on the disk. */
static bool lives(const struct key *k)
{
	return k->section == IN_HOOKS || k->section == IN_HEALTH || k->section == IN_LOG ||
	       (k->section == IN_NETWORK && !strcmp(k->name, "peers")) ||
	       (k->section == IN_VOLUME && !strcmp(k->name, "priority"));
}

static void tell(const struct diff *d, const struct key *k, const char *volume,
		 const char *from, const char *to)
{
	struct rf_config_changed c = {.live = k && lives(k)};
	const char *name = k ? k->name : "volume";

	if (volume)
		snprintf(c.key, sizeof(c.key), "[volume %s]%s%s", volume, k ? " " : "",
			 k ? name : "");
	else
		snprintf(c.key, sizeof(c.key), "[%s] %s", rf_section_names[k->section], name);
	snprintf(c.from, sizeof(c.from), "%s", *from ? from : "none");
	snprintf(c.to, sizeof(c.to), "%s", *to ? to : "none");
	d->tell(d->arg, &c);
}

/* ---- lists ---- */

struct words {
	char text[RF_CONFIG_VALUE_BYTES];
	size_t used;
	/* or each by itself, told to this one: then none is cut off */
	const struct diff *each;
	const struct key *key;
	const char *volume;
};

static void add(struct words *w, const char *word)
{
	size_t room = sizeof(w->text) - w->used;
	int n;

	if (w->each) {
		tell(w->each, w->key, w->volume, word, word);
		w->used = 1;
		return;
	}
	n = snprintf(w->text + w->used, room, "%s%s", w->used ? ", " : "", word);

	if (n > 0)
		w->used += (size_t)n < room ? (size_t)n : room - 1;
}

static void add_addresses(struct words *w, const union rf_net_addr *a, uint32_t count)
{
	for (uint32_t i = 0; i < count; i++) {
		bool six = a[i].sa.sa_family == AF_INET6;
		char host[INET6_ADDRSTRLEN] = "?", word[INET6_ADDRSTRLEN + 8];

		inet_ntop(a[i].sa.sa_family,
			  six ? (const void *)&a[i].in6.sin6_addr
			      : (const void *)&a[i].in.sin_addr,
			  host, sizeof(host));
		snprintf(word, sizeof(word), six ? "[%s]:%u" : "%s:%u", host,
			 ntohs(six ? a[i].in6.sin6_port : a[i].in.sin_port));
		add(w, word);
	}
}

static void list_text(struct words *w, const struct rf_config *c, const struct key *k,
		      const struct rf_config_volume *v)
{
	if (v && k->take == rf_value_device)
		for (uint32_t i = 0; i < v->devices; i++)
			add(w, rf_config_device(c, v, i));
	else if (v)
		for (uint32_t i = 0; i < c->area[v->area].disks; i++)
			add(w, c->area[v->area].disk[i]);
	else if (!strcmp(k->name, "peers"))
		add_addresses(w, c->net.peer, c->net.peers);
	else if (!strcmp(k->name, "multicast"))
		add_addresses(w, c->net.group, c->net.groups);
	else
		for (uint32_t i = 0; i < c->net.interfaces; i++)
			add(w, c->net.interface[i]);
}

static void show_list(const struct diff *d, const struct key *k,
		      const struct rf_config_volume *v)
{
	struct words w = {.each = d, .key = k, .volume = v ? v->name : NULL};

	list_text(&w, d->is, k, v);
	if (!w.used)
		tell(d, k, w.volume, "", "");
}

/* Longer than what can be shown of them, lists may differ all the same. */
static bool same_list(const struct rf_net_config *a, const struct rf_net_config *b,
		      const struct key *k)
{
	if (!strcmp(k->name, "peers"))
		return a->peers == b->peers && !memcmp(a->peer, b->peer, sizeof(a->peer));
	if (!strcmp(k->name, "multicast"))
		return a->groups == b->groups && !memcmp(a->group, b->group, sizeof(a->group));
	return a->interfaces == b->interfaces &&
	       !memcmp(a->interface, b->interface, sizeof(a->interface));
}

static bool same_area(const struct rf_config_area *a, const struct rf_config_area *b)
{
	return a->disks == b->disks && !memcmp(a->disk, b->disk, sizeof(a->disk));
}

static bool same_devices(const struct diff *d, const struct rf_config_volume *was,
			 const struct rf_config_volume *is)
{
	bool same = was->devices == is->devices;

	for (uint32_t i = 0; same && i < is->devices; i++)
		same = !strcmp(rf_config_device(d->was, was, i),
			       rf_config_device(d->is, is, i));
	return same;
}

/* ---- values ---- */

static uint32_t number(const char *at, size_t bytes)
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

/* One that was not given is the first of its words. */
static const char *setting(const struct rf_config_volume *v, const struct key *k)
{
	for (uint32_t i = 0; i < v->settings; i++)
		if (!strcmp(v->setting[i].key, strchr(k->name, '-') + 1))
			return v->setting[i].value;
	return k->words && rf_config_uses(v, strchr(k->name, '-') + 1) ? k->words[0] : "";
}

static void fact_text(char text[RF_CONFIG_PATH_BYTES], const struct key *k,
		      const struct rf_config *c)
{
	uint32_t value = c->fact[k->offset].value;

	if (!c->fact[k->offset].where.line)
		snprintf(text, RF_CONFIG_PATH_BYTES, "as on the disk");
	else if (k->kind == FACT_WORD)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%s", k->words[value - 1]);
	else
		snprintf(text, RF_CONFIG_PATH_BYTES, "%u%s", value,
			 k->kind == FACT_MS ? " ms" : "");
}

/* at: the configuration, or the volume whose key it is. */
static void value_text(char text[RF_CONFIG_PATH_BYTES], const struct key *k, const void *at)
{
	const char *from = (const char *)at + k->offset;

	if (k->kind == NUMBER)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%u", number(from, k->bytes));
	else if (k->kind == DURATION)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%u ms", number(from, k->bytes));
	else if (k->kind == WORD8 && k->section == IN_LOG)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%s",
			 rf_log_level_word((enum rf_log_level)(uint8_t)*from));
	else if (k->kind == WORD8)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%s", k->words[(uint8_t)*from]);
	else if (k->kind == SETTING)
		snprintf(text, RF_CONFIG_PATH_BYTES, "%s", setting(at, k));
	else
		snprintf(text, RF_CONFIG_PATH_BYTES, "%s", from);
}

static void compare_list(const struct diff *d, const struct key *k)
{
	struct words a = {.used = 0}, b = {.used = 0};

	if (same_list(&d->was->net, &d->is->net, k))
		return;
	list_text(&a, d->was, k, NULL);
	list_text(&b, d->is, k, NULL);
	tell(d, k, NULL, a.text, b.text);
}

static void compare_key(const struct diff *d, const struct key *k)
{
	char a[RF_CONFIG_PATH_BYTES], b[RF_CONFIG_PATH_BYTES];

	if (k->kind == FACT_MS || k->kind == FACT_NUMBER || k->kind == FACT_WORD) {
		fact_text(b, k, d->is);
		if (d->all) /* the disk counts: rf_config_compare() */
			tell(d, k, NULL, b, b);
		return;
	}
	if (k->kind == LIST) {
		d->all ? show_list(d, k, NULL) : compare_list(d, k);
		return;
	}
	value_text(a, k, d->was);
	value_text(b, k, d->is);
	if (d->all || strcmp(a, b))
		tell(d, k, NULL, a, b);
}

static void compare_volume_key(const struct diff *d, const struct key *k,
			       const struct rf_config_volume *was,
			       const struct rf_config_volume *is)
{
	char a[RF_CONFIG_PATH_BYTES], b[RF_CONFIG_PATH_BYTES];
	struct words wa = {.used = 0}, wb = {.used = 0};

	if (k->kind == LIST && d->all) {
		show_list(d, k, is);
		return;
	}
	if (k->kind == LIST) {
		if (k->take == rf_value_device
			    ? same_devices(d, was, is)
			    : same_area(&d->was->area[was->area], &d->is->area[is->area]))
			return;
		list_text(&wa, d->was, k, was);
		list_text(&wb, d->is, k, is);
		tell(d, k, is->name, wa.text, wb.text);
		return;
	}
	value_text(a, k, was);
	value_text(b, k, is);
	if (d->all ? k->kind != SETTING || *b : strcmp(a, b))
		tell(d, k, is->name, a, b);
}

static void compare_volume(const struct diff *d, const struct rf_config_volume *is)
{
	uint32_t before = rf_config_volume(d->was, is->name);

	if (before == d->was->volumes) {
		tell(d, NULL, is->name, "", "added");
		return;
	}
	for (size_t i = 0; i < rf_parse_keys_count; i++)
		if (rf_parse_keys[i].section == IN_VOLUME)
			compare_volume_key(d, &rf_parse_keys[i], &d->was->volume[before], is);
}

static void compare(const struct diff *d)
{
	for (size_t i = 0; i < rf_parse_keys_count; i++)
		if (rf_parse_keys[i].section != IN_VOLUME)
			compare_key(d, &rf_parse_keys[i]);
	for (uint32_t i = 0; i < d->is->volumes; i++)
		compare_volume(d, &d->is->volume[i]);
}

void rf_config_show(const struct rf_config *c, rf_config_change tell_key, void *arg)
{
	struct diff d = {c, c, tell_key, arg, true};

	compare(&d);
}

void rf_config_diff(const struct rf_config *was, const struct rf_config *is,
		    rf_config_change change, void *arg)
{
	struct diff d = {was, is, change, arg, false};

	compare(&d);
	for (uint32_t i = 0; i < was->volumes; i++)
		if (rf_config_volume(is, was->volume[i].name) == is->volumes)
			tell(&d, NULL, was->volume[i].name, "there", "removed");
}
