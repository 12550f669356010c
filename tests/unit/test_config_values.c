/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Checks that configuration values are read as their author means them, or are reported. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "daemon/lib/config/config.h"

enum outcome { ACCEPTED, REJECTED };

static const struct value_case {
	const char *section, *key, *value;
	enum outcome outcome;
	/* The effective entries if the value is accepted, and otherwise a part of the message.
	 */
	const char *expected;
} cases[] = {
#define PEERS "network", "peers"
	{PEERS, "10.0.0.1 ; 10.0.0.2 ; two hosts", REJECTED, "semicolon"},
	{PEERS, "10.0.0.1;10.0.0.2:9", ACCEPTED, "10.0.0.1:7411 10.0.0.2:9"},
	{PEERS, "10.0.0.1 ; db1", ACCEPTED, "10.0.0.1:7411"},
	{PEERS, "10.0.0.1 ; was 10.0.0.9", ACCEPTED, "10.0.0.1:7411"},
	{PEERS, "10.0.0.1 # 10.0.0.9", ACCEPTED, "10.0.0.1:7411"},
	{PEERS, "192.168.001.007", ACCEPTED, "192.168.1.7:7411"},
	{PEERS, "::ffff:10.0.0.1", ACCEPTED, "10.0.0.1:7411"},
	{PEERS, "db1, 2b.example.org.:9", ACCEPTED, "db1:7411 2b.example.org.:9"},
	{PEERS, "fe80::1%late0 [fe80::2%7]:9", ACCEPTED, "[fe80::1%late0]:7411 [fe80::2%7]:9"},
	{PEERS, "db1 ; db2", REJECTED, "a host or a comment"},
	{PEERS, "10.0.0.1 ; 10.0.0.020", REJECTED, "semicolon"},
	{PEERS, "10.0.0.010", REJECTED, "leading zero"},
	{PEERS, "10.1.2", REJECTED, "four decimal"},
	{PEERS, "10.0.0.1 7411", REJECTED, "four decimal"},
	{PEERS, "0x0a000001", REJECTED, "four decimal"},
	{PEERS, "10.0.0.1-3", REJECTED, "four decimal"},
	{PEERS, "10.0.0.256", REJECTED, "four decimal"},
	{PEERS, "10.0.0.1/24", REJECTED, "prefix length"},
	{PEERS, "10.0.0.1:72947", REJECTED, "The port"},
	{PEERS, "10.0.0.1:-1", REJECTED, "The port"},
	{PEERS, "fe80::1%eth0:7411", REJECTED, "The zone"},
	{PEERS, "[]", REJECTED, "Write an address"},
	{PEERS, "0.0.0.0", REJECTED, "one host"},
	{PEERS, "2001:db8::7:7411", ACCEPTED, "[2001:db8::7:7411]:7411"},
	{"network", "multicast", "239.1", REJECTED, "four decimal"},
	{"network", "multicast", "group", REJECTED, "multicast address"},
	{"network", "multicast", "239.0.0.1 ; ff05::1", REJECTED, "semicolon"},
	{"network", "interface", "eth0;eth1", ACCEPTED, "eth0 eth1"},
	{"network", "interface", "eth0 ; the 10G link", ACCEPTED, "eth0"},
	{"network", "interface", "eth0 ; eth1", REJECTED, "semicolon"},
	{"network", "interface", "10.0.0.1", REJECTED, "is an address"},
	{"network", "port", "010", ACCEPTED, "10"},
	{"network", "port", "7,411", REJECTED, "without separators"},
	{"network", "port", "-1", REJECTED, "must be a number"},
	{"network", "port", "18446744073709551617", REJECTED, "from 1 to 65535"},
	{"cluster", "hosts", "a, -, -, d", ACCEPTED, "a - - d"},
	{"cluster", "hosts", "a, , c", REJECTED, "empty entry"},
	{"cluster", "hosts", "a ; b", REJECTED, "a host or a comment"},
	{"volume v", "area", "\"/dev/a;/dev/b;/dev/c\"", ACCEPTED, "/dev/a /dev/b /dev/c"},
	{"volume v", "area", "/dev/a ; /dev/b ; /dev/c", REJECTED, "semicolon"},
	{"volume v", "area", "/dev/a:/dev/b:/dev/c", REJECTED, "several paths"},
	{"volume v", "device", "/dev/a; /dev/b ; LUN 4", ACCEPTED, "/dev/a /dev/b /dev/v"},
	{"volume v", "device", "/dev/a ; /dev/b", REJECTED, "semicolon"},
	{"volume v", "device", "/dev/a; LUN 4", REJECTED, "absolute path"},
	{"volume v", "fence", "expiry ; gate", REJECTED, "semicolon"},
	{"hooks", "timeout", "1.5\ts", ACCEPTED, "1500 ms"},
	{"hooks", "timeout", "1,5 s", REJECTED, "decimal point"},
	{"hooks", "timeout", "1 min 30 s", REJECTED, "one unit"},
	{"hooks", "timeout", "4294967396 ms", REJECTED, "must be from"},
	{"hooks", "timeout", "30.000 ms", REJECTED, "read as 30 ms"},
	{"restart", "within", "0.0001 s", REJECTED, "read as 0 ms"},
};

static char message[512], entries[512];

static void keep_first_warning(void *arg, const char *line)
{
	(void)arg;
	if (!*message)
		snprintf(message, sizeof(message), "%s", line);
}

static void collect_entries(void *key, const struct rf_config_key_change *k)
{
	size_t used = strlen(entries);

	if (!strcmp(k->key, key))
		snprintf(entries + used, sizeof(entries) - used, "%s%s", used ? " " : "",
			 k->to);
}

static void reads_or_reports_each_value(void **state)
{
	static struct rf_config c;

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		const struct value_case *t = &cases[i];
		char text[512], key[64];
		enum outcome outcome = REJECTED;

		snprintf(text, sizeof(text),
			 "[%s]\n%s = %s\n[cluster]\nname = c\nnode-id = 1\n[volume v]\ndevice "
			 "= /dev/v\n%s",
			 t->section, t->key, t->value,
			 strcmp(t->key, "fence") ? "fence = expiry\n" : "");
		snprintf(key, sizeof(key), "[%s] %s", t->section, t->key);
		*entries = 0;
		if (!rf_config_parse(&c, "c", text, strlen(text), keep_first_warning, NULL,
				     message, sizeof(message))) {
			outcome = ACCEPTED;
			rf_config_show(&c, collect_entries, key);
		}
		if (outcome != t->outcome ||
		    (outcome != ACCEPTED &&
		     (!strstr(message, "c:2: ") || !strstr(message, t->expected))))
			fail_msg("%s = %s: outcome %d, message: %s", key, t->value, outcome,
				 message);
		if (outcome == ACCEPTED)
			assert_string_equal(entries, t->expected);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(reads_or_reports_each_value)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
