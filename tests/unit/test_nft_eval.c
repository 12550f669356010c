/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the evaluation of whether firewall rules drop heartbeats. The input is the output of
 * nft 1.0.6 for rules from firewalld, from ufw and written by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tools/cli/doctor/nft_eval.h"

#define BASE(name, policy)                                    \
	"{'chain':{'family':'inet','table':'t','name':'" name \
	"','type':'filter','hook':'input','prio':0,'policy':'" policy "'}},"
#define RULE(chain, expr) \
	"{'rule':{'family':'inet','table':'t','chain':'" chain "','expr':[" expr "]}},"
#define META(key, op, right) \
	"{'match':{'op':'" op "','left':{'meta':{'key':'" key "'}},'right':" right "}},"
#define FIELD(protocol, field, right)                                                      \
	"{'match':{'op':'==','left':{'payload':{'protocol':'" protocol "','field':'" field \
	"'}},'right':" right "}},"
#define STATE(right) "{'match':{'op':'in','left':{'ct':{'key':'state'}},'right':" right "}},"
#define XT(name) "{'xt':{'type':'match','name':'" name "'}},"
#define ACCEPT "{'counter':{'packets':0,'bytes':0}},{'accept':null}"
#define DROP "{'drop':null}"
#define JUMP(to) "{'jump':{'target':'" to "'}}"
#define GOTO(to) "{'goto':{'target':'" to "'}}"

static struct nft_packet packet;
static char chain[128];

/* Quotes are single ones above. */
static bool drops(const char *rules)
{
	char text[8192];
	struct json_object *o;
	bool dropped;

	snprintf(text, sizeof(text), "{'nftables':[%s{'metainfo':{}}]}", rules);
	for (char *p = text; *p; p++)
		*p = *p == '\'' ? '"' : *p;
	o = json_tokener_parse(text);
	assert_non_null(o);
	dropped = nft_is_packet_dropped(o, &packet, chain, sizeof(chain));
	json_object_put(o);
	return dropped;
}

static int setup(void **state)
{
	(void)state;
	packet = (struct nft_packet){false, "eth1", "239.255.74.11", 7411};
	return 0;
}

static void test_plain_rules(void **state)
{
	(void)state;
	assert_false(drops(""));
	assert_false(drops(BASE("in", "accept")));
	assert_true(drops(BASE("in", "drop")));
	assert_string_equal(chain, "inet t in");
	assert_false(
		drops(BASE("in", "drop") RULE("in", FIELD("udp", "dport", "7411") ACCEPT)));
	assert_true(drops(BASE("in", "drop") RULE("in", FIELD("tcp", "dport", "7411") ACCEPT)));
	assert_true(drops(BASE("in", "accept") RULE("in", "{'reject':null}")));
	/* what one chain accepts another one may still drop */
	assert_true(drops(BASE("in", "drop") RULE("in", ACCEPT) BASE("late", "drop")));
}

static void test_conditions(void **state)
{
	static const struct {
		const char *condition;
		bool holds;
	} rows[] = {
		{FIELD("udp", "dport", "{'range':[7000,7500]}"), true},
		{FIELD("udp", "dport", "{'range':[7412,7500]}"), false},
		{FIELD("udp", "dport", "{'set':[53,7411]}"), true},
		{FIELD("udp", "dport", "{'set':[53,{'range':[1,9]}]}"), false},
		{FIELD("th", "dport", "7411"), true},
		{FIELD("ip", "daddr", "'239.255.74.11'"), true},
		{FIELD("ip", "daddr", "{'prefix':{'addr':'224.0.0.0','len':4}}"), true},
		{FIELD("ip", "daddr", "{'prefix':{'addr':'239.255.74.8','len':31}}"), false},
		{FIELD("ip6", "daddr", "'ff05::7411'"), false},
		{META("iifname", "==", "'eth1'"), true},
		{META("iifname", "==", "'eth*'"), true},
		{META("iifname", "!=", "'eth1'"), false},
		{META("l4proto", "==", "{'set':['icmp','udp']}"), true},
		{META("l4proto", "==", "17"), true},
		{META("pkttype", "==", "'multicast'"), true},
		{STATE("['established','related']"), false},
		{STATE("['new','established']"), true},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
		char rules[1024];

		snprintf(rules, sizeof(rules), BASE("in", "drop") RULE("in", "%s" ACCEPT),
			 rows[i].condition);
		if (drops(rules) == rows[i].holds)
			fail_msg("accepted under %s", rows[i].condition);
	}
}

/* What cannot be judged is never called dropped. */
static void test_unknown_expressions(void **state)
{
	(void)state;
	assert_false(drops(BASE("in", "drop")
				   RULE("in", FIELD("ip", "saddr", "'10.0.0.1'") ACCEPT)));
	assert_false(
		drops(BASE("in", "drop") RULE("in", FIELD("udp", "dport", "'@ports'") ACCEPT)));
	assert_false(drops(BASE("in", "drop") RULE("in", XT("multiport") ACCEPT)));
	assert_false(
		drops(BASE("in", "accept") RULE("in", FIELD("udp", "sport", "7411") DROP)));
	packet.interface = NULL;
	assert_false(
		drops(BASE("in", "drop") RULE("in", META("iifname", "==", "'eth1'") ACCEPT)));
	assert_true(drops(BASE("in", "drop") RULE("in", META("iifname", "==", "'lo'") ACCEPT)));
	/* a circle that the kernel would refuse ends, too */
	assert_false(drops(BASE("in", "drop") RULE("in", JUMP("a")) RULE("a", JUMP("a"))));
}

#define FIREWALLD(more)                                                                     \
	BASE("INPUT", "accept")                                                             \
	RULE("INPUT", STATE("{'set':['established','related']}") ACCEPT)                    \
	RULE("INPUT",                                                                       \
	     "{'match':{'op':'in','left':{'ct':{'key':'status'}},'right':'dnat'}}," ACCEPT) \
	RULE("INPUT", META("iifname", "==", "'lo'") ACCEPT)                                 \
	RULE("INPUT", JUMP("ZONES"))                                                        \
	RULE("INPUT", STATE("'invalid'") DROP)                                              \
	RULE("INPUT", "{'reject':{'type':'icmpx','expr':'admin-prohibited'}}")              \
	RULE("ZONES", META("iifname", "==", "'eth2'") GOTO("trusted"))                      \
	RULE("ZONES", GOTO("public"))                                                       \
	RULE("trusted", ACCEPT)                                                             \
	RULE("public", JUMP("allow"))                                                       \
	RULE("public", META("l4proto", "==", "{'set':['icmp','ipv6-icmp']}") ACCEPT)        \
	RULE("allow", FIELD("tcp", "dport", "22") ACCEPT) more

static void test_firewalld(void **state)
{
	(void)state;
	assert_true(drops(FIREWALLD("")));
	assert_false(drops(FIREWALLD(RULE("allow", FIELD("udp", "dport", "7411") ACCEPT))));
	packet.interface = "eth2";
	assert_false(drops(FIREWALLD("")));
}

/* By way of iptables-nft, which lists its own matches by name. */
#define UFW(more)                                                                        \
	BASE("INPUT", "drop")                                                            \
	RULE("INPUT", JUMP("before"))                                                    \
	RULE("before", META("iifname", "==", "'lo'") ACCEPT)                             \
	RULE("before", XT("conntrack") ACCEPT)                                           \
	RULE("before", XT("conntrack") DROP)                                             \
	RULE("before", META("l4proto", "==", "'icmp'") XT("icmp") ACCEPT)                \
	RULE("before", JUMP("not-local"))                                                \
	RULE("before", JUMP("user"))                                                     \
	RULE("not-local", XT("addrtype") "{'return':null}")                              \
	RULE("not-local", "{'limit':{'rate':3,'burst':10,'per':'minute'}}," JUMP("log")) \
	RULE("not-local", DROP)                                                          \
	RULE("user", FIELD("tcp", "dport", "22") ACCEPT) more

static void test_ufw(void **state)
{
	(void)state;
	assert_true(drops(UFW("")));
	assert_false(drops(UFW(RULE("user", FIELD("udp", "dport", "7411") ACCEPT))));
	assert_false(
		drops(UFW(RULE("user", FIELD("udp", "dport", "7411") XT("conntrack") ACCEPT))));
}

#define MAP(key, pairs) "{'vmap':{'key':{" key "},'data':{'set':[" pairs "]}}}"

static void test_map(void **state)
{
	(void)state;
	assert_true(drops(BASE("in", "drop") RULE(
		"in", MAP("'ct':{'key':'state'}",
			  "['established',{'accept':null}],['invalid',{'drop':null}]"))));
	assert_false(drops(BASE("in", "drop") RULE(
		"in", MAP("'meta':{'key':'iifname'}",
			  "['lo',{'accept':null}],['eth1',{'jump':{'target':'lan'}}]"))
				   RULE("lan", ACCEPT)));
}

/* The question of a switch, which is not UDP. */
static void test_query(void **state)
{
	(void)state;
	packet.to = "224.0.0.1";
	packet.port = 0;
	assert_true(drops(FIREWALLD(RULE("allow", FIELD("udp", "dport", "7411") ACCEPT))));
	assert_false(drops(FIREWALLD(RULE("allow", META("l4proto", "==", "'igmp'") ACCEPT))));
	assert_false(drops(UFW(RULE("user", FIELD("ip", "protocol", "2") ACCEPT))));
}

int main(void)
{
#define T(test) cmocka_unit_test_setup(test, setup)
	const struct CMUnitTest tests[] = {
		T(test_plain_rules), T(test_conditions), T(test_unknown_expressions),
		T(test_firewalld),   T(test_ufw),        T(test_map),
		T(test_query),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
