/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "nft_eval.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

/*
 * Limits the nesting of jumps between nftables chains, like NFT_JUMP_STACK_SIZE in the kernel.
 */
#define DEPTH_MAX 16u

enum match_result { MATCH_NO, MATCH_MAYBE, MATCH_YES };

/*
 * These flags are the possible results of a firewall rule for a packet. VERDICT_CONTINUE
 * proceeds to the next rule, and VERDICT_RETURN returns to the calling nftables chain.
 */
enum { VERDICT_ACCEPT = 1, VERDICT_DROP = 2, VERDICT_CONTINUE = 4, VERDICT_RETURN = 8 };

struct nft_context {
	struct json_object *all;
	const struct nft_packet *packet;
	const char *family, *table;
};

static struct json_object *get_json_member(struct json_object *o, const char *key)
{
	struct json_object *value = NULL;

	if (json_object_is_type(o, json_type_object))
		json_object_object_get_ex(o, key, &value);
	return value;
}

static const char *get_json_string(struct json_object *o, const char *key)
{
	const char *s = json_object_get_string(get_json_member(o, key));

	return s ? s : "";
}

/*
 * Holds the value that the simulated packet has in a field that a firewall rule tests, such as
 * the destination port. `known` is false if the value cannot be determined. `text` is NULL if
 * the packet has no such field, in which case the rule does not match.
 */
struct packet_field {
	bool known;
	const char *text;
	int number;
};

#define FIELD_UNKNOWN ((struct packet_field){.known = false})
#define FIELD_ABSENT ((struct packet_field){.known = true})
#define FIELD_STRING(string) ((struct packet_field){.known = true, .text = (string)})

static struct packet_field get_protocol_field(const struct nft_packet *p)
{
	return p->port ? (struct packet_field){true, "udp", IPPROTO_UDP}
		       : (struct packet_field){true, "igmp", IPPROTO_IGMP};
}

static struct packet_field get_meta_field(const struct nft_packet *p, const char *key)
{
	if (!strcmp(key, "iifname") || !strcmp(key, "iif"))
		return p->interface ? FIELD_STRING(p->interface) : FIELD_UNKNOWN;
	if (!strcmp(key, "l4proto"))
		return get_protocol_field(p);
	if (!strcmp(key, "nfproto"))
		return FIELD_STRING(p->ip6 ? "ipv6" : "ipv4");
	if (!strcmp(key, "protocol"))
		return FIELD_STRING(p->ip6 ? "ip6" : "ip");
	return strcmp(key, "pkttype") ? FIELD_UNKNOWN : FIELD_STRING("multicast");
}

static struct packet_field get_payload_field(const struct nft_packet *p, const char *header,
					     const char *field)
{
	if (p->port && (!strcmp(header, "udp") || !strcmp(header, "th")))
		return strcmp(field, "dport") ? FIELD_UNKNOWN
					      : (struct packet_field){true, "", p->port};
	if (strcmp(header, "ip") && strcmp(header, "ip6"))
		return *header ? FIELD_ABSENT : FIELD_UNKNOWN;
	if (p->ip6 != !strcmp(header, "ip6"))
		return FIELD_ABSENT;
	if (!strcmp(field, "protocol") || !strcmp(field, "nexthdr"))
		return get_protocol_field(p);
	return strcmp(field, "daddr") ? FIELD_UNKNOWN : FIELD_STRING(p->to);
}

static struct packet_field get_packet_field(const struct nft_packet *p,
					    struct json_object *left)
{
	struct json_object *o = get_json_member(left, "meta");

	if (o)
		return get_meta_field(p, get_json_string(o, "key"));
	o = get_json_member(left, "payload");
	if (o)
		return get_payload_field(p, get_json_string(o, "protocol"),
					 get_json_string(o, "field"));
	/*
	 * Evaluate conntrack conditions as the kernel would for a multicast packet, which never
	 * counts as a reply and is not subject to NAT.
	 */
	o = get_json_member(left, "ct");
	if (o && !strcmp(get_json_string(o, "key"), "state"))
		return FIELD_STRING("new");
	if (o && !strcmp(get_json_string(o, "key"), "status"))
		return FIELD_ABSENT;
	o = get_json_member(left, "fib");
	if (o && !strcmp(get_json_string(o, "result"), "type") &&
	    strstr(get_json_string(o, "flags"), "daddr"))
		return FIELD_STRING("multicast");
	return FIELD_UNKNOWN;
}

static enum match_result match_prefix(const char *address, struct json_object *prefix)
{
	int family = strchr(address, ':') ? AF_INET6 : AF_INET;
	int bits = json_object_get_int(get_json_member(prefix, "len"));
	unsigned char a[16], b[16];

	if (inet_pton(family, address, a) != 1 ||
	    inet_pton(family, get_json_string(prefix, "addr"), b) != 1 || bits < 0 ||
	    bits > (family == AF_INET ? 32 : 128))
		return MATCH_MAYBE;
	if (memcmp(a, b, (size_t)bits / 8))
		return MATCH_NO;
	return bits % 8 && (a[bits / 8] ^ b[bits / 8]) >> (8 - bits % 8) ? MATCH_NO : MATCH_YES;
}

static enum match_result match_string(const char *have, const char *want)
{
	size_t len = strlen(want);

	/*
	 * A value that starts with "@" refers to a named nftables set. This code does not read
	 * the contents of sets, so it cannot determine whether the packet matches.
	 */
	if (*want == '@')
		return MATCH_MAYBE;
	if (len && want[len - 1] == '*')
		return strncmp(have, want, len - 1) ? MATCH_NO : MATCH_YES;
	return strcmp(have, want) ? MATCH_NO : MATCH_YES;
}

static enum match_result match_value(const struct packet_field *v, struct json_object *right);

static enum match_result match_any(const struct packet_field *v, struct json_object *list)
{
	enum match_result best = MATCH_NO;

	for (size_t i = 0; i < json_object_array_length(list); i++) {
		enum match_result one = match_value(v, json_object_array_get_idx(list, i));

		best = one > best ? one : best;
	}
	return best;
}

static enum match_result match_range(const struct packet_field *v, struct json_object *range)
{
	struct json_object *low = json_object_array_get_idx(range, 0);
	struct json_object *high = json_object_array_get_idx(range, 1);

	if (!json_object_is_type(low, json_type_int) ||
	    !json_object_is_type(high, json_type_int))
		return MATCH_MAYBE;
	return v->number >= json_object_get_int(low) && v->number <= json_object_get_int(high)
		       ? MATCH_YES
		       : MATCH_NO;
}

static enum match_result match_value(const struct packet_field *v, struct json_object *right)
{
	if (json_object_is_type(right, json_type_string))
		return match_string(v->text, json_object_get_string(right));
	if (json_object_is_type(right, json_type_int) && v->number)
		return v->number == json_object_get_int(right) ? MATCH_YES : MATCH_NO;
	if (json_object_is_type(right, json_type_array))
		return match_any(v, right);
	if (json_object_is_type(get_json_member(right, "set"), json_type_array))
		return match_any(v, get_json_member(right, "set"));
	if (json_object_is_type(get_json_member(right, "range"), json_type_array))
		return match_range(v, get_json_member(right, "range"));
	if (get_json_member(right, "prefix"))
		return match_prefix(v->text, get_json_member(right, "prefix"));
	return get_json_member(right, "elem")
		       ? match_value(v, get_json_member(get_json_member(right, "elem"), "val"))
		       : MATCH_MAYBE;
}

/*
 * Returns true if a firewall condition tests whether the input interface is "lo". Heartbeats
 * from other hosts never arrive on the loopback interface, so this test can be evaluated even
 * if the real input interface is unknown.
 */
static bool is_loopback_match(struct json_object *left, struct json_object *right)
{
	return !strncmp(get_json_string(get_json_member(left, "meta"), "key"), "iif", 3) &&
	       json_object_is_type(right, json_type_string) &&
	       !strcmp(json_object_get_string(right), "lo");
}

static enum match_result eval_comparison(const struct nft_packet *p, struct json_object *left,
					 const char *op, struct json_object *right)
{
	struct packet_field v = get_packet_field(p, left);
	enum match_result same;

	if (!v.known)
		return is_loopback_match(left, right) ? MATCH_NO : MATCH_MAYBE;
	if (!v.text)
		return MATCH_NO;
	same = match_value(&v, right);
	if (!strcmp(op, "!="))
		return MATCH_YES - same;
	return strcmp(op, "==") && strcmp(op, "in") ? MATCH_MAYBE : same;
}

static unsigned eval_chain(const struct nft_context *r, const char *chain, unsigned depth);

static unsigned eval_verdict(const struct nft_context *r, const char *keyword,
			     struct json_object *detail, unsigned depth)
{
	unsigned outcome;

	if (!strcmp(keyword, "accept") || !strcmp(keyword, "queue"))
		return VERDICT_ACCEPT;
	if (!strcmp(keyword, "drop") || !strcmp(keyword, "reject"))
		return VERDICT_DROP;
	if (!strcmp(keyword, "return"))
		return VERDICT_RETURN;
	if (strcmp(keyword, "jump") && strcmp(keyword, "goto"))
		return VERDICT_CONTINUE;
	outcome = eval_chain(r, get_json_string(detail, "target"), depth + 1);
	if (outcome & VERDICT_CONTINUE && !strcmp(keyword, "goto"))
		return (outcome & ~(unsigned)VERDICT_CONTINUE) | VERDICT_RETURN;
	return outcome;
}

static unsigned eval_first_verdict(const struct nft_context *r, struct json_object *o,
				   unsigned depth)
{
	if (json_object_is_type(o, json_type_object)) {
		json_object_object_foreach (o, keyword, detail) {
			return eval_verdict(r, keyword, detail, depth);
		}
	}
	return VERDICT_CONTINUE;
}

/*
 * Evaluates a statement of the form `KEY vmap { VALUE : VERDICT, ... }`. Returns the VERDICT_*
 * flags of all possible outcomes.
 */
static unsigned eval_verdict_map(const struct nft_context *r, struct json_object *map,
				 unsigned depth)
{
	struct json_object *list = get_json_member(get_json_member(map, "data"), "set");
	unsigned possible = VERDICT_CONTINUE;

	if (!json_object_is_type(list, json_type_array))
		return VERDICT_ACCEPT | VERDICT_DROP | VERDICT_CONTINUE;
	for (size_t i = 0; i < json_object_array_length(list); i++) {
		struct json_object *pair = json_object_array_get_idx(list, i);
		enum match_result match;
		unsigned now;

		if (!json_object_is_type(pair, json_type_array))
			return VERDICT_ACCEPT | VERDICT_DROP | VERDICT_CONTINUE;
		match = eval_comparison(r->packet, get_json_member(map, "key"),
					"==", json_object_array_get_idx(pair, 0));
		if (match == MATCH_NO)
			continue;
		now = eval_first_verdict(r, json_object_array_get_idx(pair, 1), depth);
		if (match == MATCH_YES)
			return (possible & ~(unsigned)VERDICT_CONTINUE) | now;
		possible |= now;
	}
	return possible;
}

/*
 * Evaluates an iptables extension in a firewall rule. nft lists only the name of the extension,
 * without its arguments. For the extensions "conntrack" and "state", this function sets
 * `*state`, and the caller has to guess which connection states the rule matches:
 * - If the rule has no other condition, it is assumed to match only replies or invalid packets.
 * - If the rule has other conditions, it may also match new packets.
 */
static enum match_result eval_xtables_match(struct json_object *xt, bool *state)
{
	if (strcmp(get_json_string(xt, "type"), "match"))
		return MATCH_YES;
	if (strcmp(get_json_string(xt, "name"), "conntrack") &&
	    strcmp(get_json_string(xt, "name"), "state"))
		return MATCH_MAYBE;
	*state = true;
	return MATCH_YES;
}

static enum match_result eval_condition(const struct nft_context *r, const char *keyword,
					struct json_object *detail)
{
	if (!strcmp(keyword, "match"))
		return eval_comparison(r->packet, get_json_member(detail, "left"),
				       get_json_string(detail, "op"),
				       get_json_member(detail, "right"));
	return strcmp(keyword, "limit") && strcmp(keyword, "quota") &&
			       strcmp(keyword, "ct count")
		       ? MATCH_YES
		       : MATCH_MAYBE;
}

static unsigned eval_rule(const struct nft_context *r, struct json_object *statements,
			  unsigned depth)
{
	bool state = false, others = false;
	enum match_result all = MATCH_YES;
	unsigned result = VERDICT_CONTINUE;

	for (size_t i = 0; i < json_object_array_length(statements) && all != MATCH_NO; i++) {
		struct json_object *s = json_object_array_get_idx(statements, i);

		if (!json_object_is_type(s, json_type_object))
			continue;
		json_object_object_foreach (s, keyword, detail) {
			enum match_result one = strcmp(keyword, "xt")
							? eval_condition(r, keyword, detail)
							: eval_xtables_match(detail, &state);

			others |= !strcmp(keyword, "match") || one == MATCH_MAYBE;
			all = one < all ? one : all;
			if (all != MATCH_NO && result == VERDICT_CONTINUE)
				result = strcmp(keyword, "vmap")
						 ? eval_verdict(r, keyword, detail, depth)
						 : eval_verdict_map(r, detail, depth);
			if (!strcmp(keyword, "xt") &&
			    !strcmp(get_json_string(detail, "name"), "REJECT"))
				result = VERDICT_DROP;
		}
	}
	if (all == MATCH_NO || (state && !others))
		return VERDICT_CONTINUE;
	return all == MATCH_MAYBE || state ? result | VERDICT_CONTINUE : result;
}

static bool is_in_table(const struct nft_context *r, struct json_object *o)
{
	return o && !strcmp(get_json_string(o, "family"), r->family) &&
	       !strcmp(get_json_string(o, "table"), r->table);
}

static unsigned eval_chain(const struct nft_context *r, const char *chain, unsigned depth)
{
	unsigned possible = 0;

	if (depth > DEPTH_MAX)
		return VERDICT_ACCEPT | VERDICT_DROP | VERDICT_CONTINUE;
	for (size_t i = 0; i < json_object_array_length(r->all); i++) {
		struct json_object *rule =
			get_json_member(json_object_array_get_idx(r->all, i), "rule");
		unsigned now;

		if (!is_in_table(r, rule) || strcmp(get_json_string(rule, "chain"), chain) ||
		    !json_object_is_type(get_json_member(rule, "expr"), json_type_array))
			continue;
		now = eval_rule(r, get_json_member(rule, "expr"), depth);
		possible |= now & (VERDICT_ACCEPT | VERDICT_DROP);
		if (now & VERDICT_RETURN)
			possible |= VERDICT_CONTINUE;
		if (!(now & VERDICT_CONTINUE))
			return possible;
	}
	return possible | VERDICT_CONTINUE;
}

static bool chain_sees_packet(struct json_object *chain, const struct nft_packet *p)
{
	const char *family = get_json_string(chain, "family"),
		   *hook = get_json_string(chain, "hook");

	return !strcmp(get_json_string(chain, "type"), "filter") &&
	       (!strcmp(hook, "input") || !strcmp(hook, "prerouting")) &&
	       (!strcmp(family, "inet") || !strcmp(family, p->ip6 ? "ip6" : "ip"));
}

bool nft_is_packet_dropped(struct json_object *ruleset, const struct nft_packet *p, char *name,
			   size_t name_bytes)
{
	struct json_object *all = get_json_member(ruleset, "nftables");

	for (size_t i = 0; all && i < json_object_array_length(all); i++) {
		struct json_object *chain =
			get_json_member(json_object_array_get_idx(all, i), "chain");
		struct nft_context r = {all, p, get_json_string(chain, "family"),
					get_json_string(chain, "table")};
		unsigned possible;

		if (!chain || !chain_sees_packet(chain, p))
			continue;
		possible = eval_chain(&r, get_json_string(chain, "name"), 0);
		if (possible & VERDICT_CONTINUE)
			possible |= strcmp(get_json_string(chain, "policy"), "drop")
					    ? VERDICT_ACCEPT
					    : VERDICT_DROP;
		if (possible & VERDICT_ACCEPT)
			continue;
		snprintf(name, name_bytes, "%s %s %s", r.family, r.table,
			 get_json_string(chain, "name"));
		return true;
	}
	return false;
}
