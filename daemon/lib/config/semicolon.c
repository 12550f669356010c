/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Examines a comment that begins with a semicolon. In `KEY = A ; B`, the author may have meant
 * B as another entry of a list.
 */
#include <ctype.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "address.h"
#include "parse.h"

#define LIST_ADVICE "Separate entries with commas, or begin the comment with #."

/* Returns true for a numeric address, even if it is a mistyped IPv4 address. */
static bool is_numeric_address(const char *word)
{
	char name[RF_NET_NAME_BYTES];
	union rf_net_addr a;

	if (sscanf(word, "%*[0-9].%*[0-9].%*[0-9].%1[0-9]", name) == 1)
		return true;
	return !rf_address_parse(word, &a, name) && a.sa.sa_family != AF_UNSPEC;
}

static bool is_absolute_path(const char *word)
{
	return *word == '/';
}

/* Returns true for an existing interface, and for a name such as eth1 or enp3s0. */
static bool resembles_interface(const char *word)
{
	return (islower((unsigned char)*word) && word[strcspn(word, "0123456789")]) ||
	       if_nametoindex(word);
}

static bool is_fence_name(const char *word)
{
	for (size_t i = 0; rf_driver_at(i); i++)
		if (!strcasecmp(rf_driver_at(i)->word, word))
			return true;
	return false;
}

/* Returns true if the text before the next semicolon consists only of entries. */
static bool begins_with_entries(const char *comment, bool (*is_entry)(const char *word))
{
	char text[RF_CONFIG_VALUE_BYTES], *save = NULL;
	unsigned count = 0;

	snprintf(text, sizeof(text), "%.*s", (int)strcspn(comment, ";#"), comment);
	for (const char *word = strtok_r(text, " \t,\"'", &save); word;
	     word = strtok_r(NULL, " \t,\"'", &save), count++)
		if (!is_entry(word))
			return false;
	return count;
}

/* Returns true if the first word of a comment is not followed by a second word of prose. */
static bool begins_with_single_word(const char *comment)
{
	const char *end = comment + strcspn(comment, RF_LIST_SEPARATORS "#");

	return end > comment && strchr(",;#", end[strspn(end, " \t")]);
}

static int reject_possible_host(struct config_parser *p, const char *key, const char *comment)
{
	if (!begins_with_single_word(comment))
		return 0;
	return parse_error(
		p, "%s: \"%s\" after the semicolon can be a host or a comment. " LIST_ADVICE,
		key, comment);
}

static int check_peer_comment(struct config_parser *p, const char *comment)
{
	const struct rf_net_config *net = &p->config->net;

	if (net->peer[net->peers - 1].sa.sa_family == AF_UNSPEC)
		return reject_possible_host(p, "peers", comment);
	/* A name after a numeric address is usually the label of that address. */
	if (begins_with_single_word(comment))
		rf_parse_warn(p, p->location,
			      "peers: \"%s\" after the semicolon is a comment, not a "
			      "peer. " LIST_ADVICE,
			      comment);
	return 0;
}

int rf_parse_semicolon_comment(struct config_parser *p, const struct config_key *k)
{
	static const struct {
		const char *key;
		bool (*is_entry)(const char *word);
	} lists[] = {
		{"peers", is_numeric_address},      {"multicast", is_numeric_address},
		{"interface", resembles_interface}, {"area", is_absolute_path},
		{"device", is_absolute_path},       {"fence", is_fence_name},
	};
	const char *comment = p->semicolon_comment;

	for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++)
		if (!strcmp(k->name, lists[i].key) &&
		    begins_with_entries(comment, lists[i].is_entry))
			return parse_error(p,
					   "%s: \"%s\" after the semicolon is a comment and is "
					   "not used. " LIST_ADVICE,
					   k->name, comment);
	if (k->parse_item == rf_value_add_peer)
		return check_peer_comment(p, comment);
	if (k->parse_item == rf_value_add_host)
		return reject_possible_host(p, k->name, comment);
	return 0;
}
