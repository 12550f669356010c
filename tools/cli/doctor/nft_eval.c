/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "nft_eval.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#define DEPTH_MAX 16u /* of jumps, as in the kernel: NFT_JUMP_STACK_SIZE */

enum holds { NO, MAYBE, YES };

/* What may become of the packet; GOES_ON: with the next rule, LEAVES: back to who jumped here.
 */
enum { ACCEPTED = 1, DROPPED = 2, GOES_ON = 4, LEAVES = 8 };

struct rules {
	struct json_object *all;
	const struct nft_packet *packet;
	const char *family, *table;
};

static struct json_object *get(struct json_object *o, const char *key)
{
	struct json_object *value = NULL;

	if (json_object_is_type(o, json_type_object))
		json_object_object_get_ex(o, key, &value);
	return value;
}

static const char *text(struct json_object *o, const char *key)
{
	const char *s = json_object_get_string(get(o, key));

	return s ? s : "";
}

/* ---- what the packet has ---- */

/* known false: cannot be told; text NULL: it has no such field, and the rule is not for it. */
struct value {
	bool known;
	const char *text;
	int number;
};

#define UNKNOWN ((struct value){.known = false})
#define NONE ((struct value){.known = true})
#define IS(string) ((struct value){.known = true, .text = (string)})

static struct value protocol(const struct nft_packet *p)
{
	return p->port ? (struct value){true, "udp", IPPROTO_UDP}
		       : (struct value){true, "igmp", IPPROTO_IGMP};
}

static struct value meta(const struct nft_packet *p, const char *key)
{
	if (!strcmp(key, "iifname") || !strcmp(key, "iif"))
		return p->interface ? IS(p->interface) : UNKNOWN;
	if (!strcmp(key, "l4proto"))
		return protocol(p);
	if (!strcmp(key, "nfproto"))
		return IS(p->ip6 ? "ipv6" : "ipv4");
	if (!strcmp(key, "protocol"))
		return IS(p->ip6 ? "ip6" : "ip");
	return strcmp(key, "pkttype") ? UNKNOWN : IS("multicast");
}

static struct value payload(const struct nft_packet *p, const char *header, const char *field)
{
	if (p->port && (!strcmp(header, "udp") || !strcmp(header, "th")))
		return strcmp(field, "dport") ? UNKNOWN : (struct value){true, "", p->port};
	if (strcmp(header, "ip") && strcmp(header, "ip6"))
		return *header ? NONE : UNKNOWN;
	if (p->ip6 != !strcmp(header, "ip6"))
		return NONE;
	if (!strcmp(field, "protocol") || !strcmp(field, "nexthdr"))
		return protocol(p);
	return strcmp(field, "daddr") ? UNKNOWN : IS(p->to);
}

static struct value value_of(const struct nft_packet *p, struct json_object *left)
{
	struct json_object *o = get(left, "meta");

	if (o)
		return meta(p, text(o, "key"));
	o = get(left, "payload");
	if (o)
		return payload(p, text(o, "protocol"), text(o, "field"));
	o = get(left, "ct"); /* what comes to a group answers nothing, and is not translated */
	if (o && !strcmp(text(o, "key"), "state"))
		return IS("new");
	if (o && !strcmp(text(o, "key"), "status"))
		return NONE;
	o = get(left, "fib");
	if (o && !strcmp(text(o, "result"), "type") && strstr(text(o, "flags"), "daddr"))
		return IS("multicast");
	return UNKNOWN;
}

/* ---- whether a condition holds ---- */

static enum holds in_prefix(const char *address, struct json_object *prefix)
{
	int family = strchr(address, ':') ? AF_INET6 : AF_INET;
	int bits = json_object_get_int(get(prefix, "len"));
	unsigned char a[16], b[16];

	if (inet_pton(family, address, a) != 1 ||
	    inet_pton(family, text(prefix, "addr"), b) != 1 || bits < 0 ||
	    bits > (family == AF_INET ? 32 : 128))
		return MAYBE;
	if (memcmp(a, b, (size_t)bits / 8))
		return NO;
	return bits % 8 && (a[bits / 8] ^ b[bits / 8]) >> (8 - bits % 8) ? NO : YES;
}

static enum holds same_text(const char *have, const char *want)
{
	size_t len = strlen(want);

	if (*want == '@') /* a set with a name */
		return MAYBE;
	if (len && want[len - 1] == '*')
		return strncmp(have, want, len - 1) ? NO : YES;
	return strcmp(have, want) ? NO : YES;
}

static enum holds equals(const struct value *v, struct json_object *right);

static enum holds any_of(const struct value *v, struct json_object *list)
{
	enum holds best = NO;

	for (size_t i = 0; i < json_object_array_length(list); i++) {
		enum holds one = equals(v, json_object_array_get_idx(list, i));

		best = one > best ? one : best;
	}
	return best;
}

static enum holds in_range(const struct value *v, struct json_object *range)
{
	struct json_object *low = json_object_array_get_idx(range, 0);
	struct json_object *high = json_object_array_get_idx(range, 1);

	if (!json_object_is_type(low, json_type_int) ||
	    !json_object_is_type(high, json_type_int))
		return MAYBE;
	return v->number >= json_object_get_int(low) && v->number <= json_object_get_int(high)
		       ? YES
		       : NO;
}

static enum holds equals(const struct value *v, struct json_object *right)
{
	if (json_object_is_type(right, json_type_string))
		return same_text(v->text, json_object_get_string(right));
	if (json_object_is_type(right, json_type_int) && v->number)
		return v->number == json_object_get_int(right) ? YES : NO;
	if (json_object_is_type(right, json_type_array))
		return any_of(v, right);
	if (json_object_is_type(get(right, "set"), json_type_array))
		return any_of(v, get(right, "set"));
	if (json_object_is_type(get(right, "range"), json_type_array))
		return in_range(v, get(right, "range"));
	if (get(right, "prefix"))
		return in_prefix(v->text, get(right, "prefix"));
	return get(right, "elem") ? equals(v, get(get(right, "elem"), "val")) : MAYBE;
}

/* Where the interface is not known, it is not that one. */
static bool is_lo(struct json_object *left, struct json_object *right)
{
	return !strncmp(text(get(left, "meta"), "key"), "iif", 3) &&
	       json_object_is_type(right, json_type_string) &&
	       !strcmp(json_object_get_string(right), "lo");
}

static enum holds compare(const struct nft_packet *p, struct json_object *left, const char *op,
			  struct json_object *right)
{
	struct value v = value_of(p, left);
	enum holds same;

	if (!v.known)
		return is_lo(left, right) ? NO : MAYBE;
	if (!v.text)
		return NO;
	same = equals(&v, right);
	if (!strcmp(op, "!="))
		return YES - same;
	return strcmp(op, "==") && strcmp(op, "in") ? MAYBE : same;
}

/* ---- rules ---- */

static unsigned walk(const struct rules *r, const char *chain, unsigned depth);

static unsigned verdict(const struct rules *r, const char *word, struct json_object *detail,
			unsigned depth)
{
	unsigned there;

	if (!strcmp(word, "accept") || !strcmp(word, "queue"))
		return ACCEPTED;
	if (!strcmp(word, "drop") || !strcmp(word, "reject"))
		return DROPPED;
	if (!strcmp(word, "return"))
		return LEAVES;
	if (strcmp(word, "jump") && strcmp(word, "goto"))
		return GOES_ON;
	there = walk(r, text(detail, "target"), depth + 1);
	if (there & GOES_ON && !strcmp(word, "goto"))
		return (there & ~(unsigned)GOES_ON) | LEAVES;
	return there;
}

static unsigned first_verdict(const struct rules *r, struct json_object *o, unsigned depth)
{
	if (json_object_is_type(o, json_type_object)) {
		json_object_object_foreach (o, word, detail) {
			return verdict(r, word, detail, depth);
		}
	}
	return GOES_ON;
}

/* { KEY vmap { VALUE : VERDICT, … } } */
static unsigned verdict_map(const struct rules *r, struct json_object *map, unsigned depth)
{
	struct json_object *list = get(get(map, "data"), "set");
	unsigned may = GOES_ON;

	if (!json_object_is_type(list, json_type_array))
		return ACCEPTED | DROPPED | GOES_ON;
	for (size_t i = 0; i < json_object_array_length(list); i++) {
		struct json_object *pair = json_object_array_get_idx(list, i);
		enum holds here;
		unsigned now;

		if (!json_object_is_type(pair, json_type_array))
			return ACCEPTED | DROPPED | GOES_ON;
		here = compare(r->packet, get(map, "key"),
			       "==", json_object_array_get_idx(pair, 0));
		if (here == NO)
			continue;
		now = first_verdict(r, json_object_array_get_idx(pair, 1), depth);
		if (here == YES)
			return (may & ~(unsigned)GOES_ON) | now;
		may |= now;
	}
	return may;
}

/*
 * iptables' own matches are listed by name only. One for the state alone is for answers, or
 * for what is invalid; beside other conditions it may be for new packets.
 */
static enum holds foreign(struct json_object *xt, bool *state)
{
	if (strcmp(text(xt, "type"), "match"))
		return YES;
	if (strcmp(text(xt, "name"), "conntrack") && strcmp(text(xt, "name"), "state"))
		return MAYBE;
	*state = true;
	return YES;
}

static enum holds condition(const struct rules *r, const char *word, struct json_object *detail)
{
	if (!strcmp(word, "match"))
		return compare(r->packet, get(detail, "left"), text(detail, "op"),
			       get(detail, "right"));
	return strcmp(word, "limit") && strcmp(word, "quota") && strcmp(word, "ct count")
		       ? YES
		       : MAYBE;
}

static unsigned apply(const struct rules *r, struct json_object *statements, unsigned depth)
{
	bool state = false, others = false;
	enum holds all = YES;
	unsigned result = GOES_ON;

	for (size_t i = 0; i < json_object_array_length(statements) && all != NO; i++) {
		struct json_object *s = json_object_array_get_idx(statements, i);

		if (!json_object_is_type(s, json_type_object))
			continue;
		json_object_object_foreach (s, word, detail) {
			enum holds one = strcmp(word, "xt") ? condition(r, word, detail)
							    : foreign(detail, &state);

			others |= !strcmp(word, "match") || one == MAYBE;
			all = one < all ? one : all;
			if (all != NO && result == GOES_ON)
				result = strcmp(word, "vmap") ? verdict(r, word, detail, depth)
							      : verdict_map(r, detail, depth);
			if (!strcmp(word, "xt") && !strcmp(text(detail, "name"), "REJECT"))
				result = DROPPED;
		}
	}
	if (all == NO || (state && !others))
		return GOES_ON;
	return all == MAYBE || state ? result | GOES_ON : result;
}

static bool of_table(const struct rules *r, struct json_object *o)
{
	return o && !strcmp(text(o, "family"), r->family) &&
	       !strcmp(text(o, "table"), r->table);
}

static unsigned walk(const struct rules *r, const char *chain, unsigned depth)
{
	unsigned may = 0;

	if (depth > DEPTH_MAX)
		return ACCEPTED | DROPPED | GOES_ON;
	for (size_t i = 0; i < json_object_array_length(r->all); i++) {
		struct json_object *rule = get(json_object_array_get_idx(r->all, i), "rule");
		unsigned now;

		if (!of_table(r, rule) || strcmp(text(rule, "chain"), chain) ||
		    !json_object_is_type(get(rule, "expr"), json_type_array))
			continue;
		now = apply(r, get(rule, "expr"), depth);
		may |= now & (ACCEPTED | DROPPED);
		if (now & LEAVES)
			may |= GOES_ON;
		if (!(now & GOES_ON))
			return may;
	}
	return may | GOES_ON;
}

static bool sees(struct json_object *chain, const struct nft_packet *p)
{
	const char *family = text(chain, "family"), *hook = text(chain, "hook");

	return !strcmp(text(chain, "type"), "filter") &&
	       (!strcmp(hook, "input") || !strcmp(hook, "prerouting")) &&
	       (!strcmp(family, "inet") || !strcmp(family, p->ip6 ? "ip6" : "ip"));
}

bool nft_drops(struct json_object *ruleset, const struct nft_packet *p, char *name,
	       size_t name_bytes)
{
	struct json_object *all = get(ruleset, "nftables");

	for (size_t i = 0; all && i < json_object_array_length(all); i++) {
		struct json_object *chain = get(json_object_array_get_idx(all, i), "chain");
		struct rules r = {all, p, text(chain, "family"), text(chain, "table")};
		unsigned may;

		if (!chain || !sees(chain, p))
			continue;
		may = walk(&r, text(chain, "name"), 0);
		if (may & GOES_ON)
			may |= strcmp(text(chain, "policy"), "drop") ? ACCEPTED : DROPPED;
		if (may & ACCEPTED)
			continue;
		snprintf(name, name_bytes, "%s %s %s", r.family, r.table, text(chain, "name"));
		return true;
	}
	return false;
}
