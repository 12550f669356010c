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
#define UNUSED_ENTRY "%s: \"%s\" after the semicolon is a comment and is not used. " LIST_ADVICE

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

/* Adds the addresses after a semicolon to `peers`, because a surplus peer does no harm. */
static int continue_peer_list(struct config_parser *p, const struct config_key *k)
{
	const struct rf_net_config *net = &p->config->net;
	const char *rest = p->semicolon_comment;
	char entries[RF_CONFIG_VALUE_BYTES];

	while (begins_with_entries(rest, is_numeric_address)) {
		size_t length = strcspn(rest, ";#");
		int rc;

		snprintf(entries, sizeof(entries), "%.*s", (int)length, rest);
		rf_parse_warn(
			p, p->location,
			"peers: \"%s\" after the semicolon is used as a peer. " LIST_ADVICE,
			entries);
		rc = rf_value_set(p, k, entries);
		if (rc)
			return rc;
		rest += length + strspn(rest + length, "; \t");
	}
	if (net->peer[net->peers - 1].sa.sa_family == AF_UNSPEC)
		return reject_possible_host(p, k->name, rest);
	/* A name after a numeric address is usually the label of that address. */
	if (begins_with_single_word(rest))
		rf_parse_warn(p, p->location,
			      "peers: \"%s\" after the semicolon is a comment, not a "
			      "peer. " LIST_ADVICE,
			      rest);
	return 0;
}

int rf_parse_semicolon_comment(struct config_parser *p, const struct config_key *k)
{
	static const struct {
		const char *key;
		bool (*is_entry)(const char *word);
		bool protects_data; /* A lost entry would leave data without its fence or
				       quorum. */
	} lists[] = {
		{"multicast", is_numeric_address, false},
		{"interface", resembles_interface, false},
		{"area", is_absolute_path, true},
		{"device", is_absolute_path, true},
		{"fence", is_fence_name, true},
	};
	const char *comment = p->semicolon_comment;

	if (k->parse_item == rf_value_add_peer)
		return continue_peer_list(p, k);
	if (k->parse_item == rf_value_add_host)
		return reject_possible_host(p, k->name, comment);
	for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++) {
		if (strcmp(k->name, lists[i].key) ||
		    !begins_with_entries(comment, lists[i].is_entry))
			continue;
		if (lists[i].protects_data)
			return parse_error(p, UNUSED_ENTRY, k->name, comment);
		parse_ambiguous(p, UNUSED_ENTRY, k->name, comment);
	}
	return 0;
}
