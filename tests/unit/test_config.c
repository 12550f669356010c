/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the configuration parser, including every key, the defaults, drop-in files and the
 * exact text of each error.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "daemon/lib/config/fence_args.h"
#include "daemon/lib/config/parse.h"
#include "daemon/lib/format/assert.h"
#include "daemon/node/fencer_args.h"

void rf_assert_failed(const char *what, const char *file, int line)
{
	fprintf(stderr, "%s:%d: %s\n", file, line, what);
	abort();
}

#define GOOD                                    \
	"[cluster]\nname = prod\nnode-id = 2\n" \
	"[volume v]\ndevice = /dev/mapper/v\nfence = expiry\n"

#define EVERYTHING                                                                \
	"# comment\n"                                                             \
	"; another\n"                                                             \
	"[cluster]\n"                                                             \
	"  name = prod.eu-1\n"                                                    \
	"\tnode-id = 7\n"                                                         \
	"hosts = node-a, node-b\n"                                                \
	"[network]\n"                                                             \
	"multicast = 239.1.2.3, [ff15::7]:9000\n"                                 \
	"interface = eth0 eth1\n"                                                 \
	"interface = bond0\n"                                                     \
	"port = 7500\n"                                                           \
	"ttl = 4\n"                                                               \
	"peers = 192.0.2.1 192.0.2.2:99 2001:db8::1 [2001:db8::2]:77\n"           \
	"[auth]\n"                                                                \
	"key-file = /etc/key\n"                                                   \
	"[volume a]\n"                                                            \
	"device = /dev/mapper/a\n"                                                \
	"fence = target\n"                                                        \
	"nbd-uri = nbd+unix:///?socket=/run/a.sock\n"                             \
	"priority = 0\n"                                                          \
	"[volume b]\n"                                                            \
	"area = /dev/mapper/q1 /dev/mapper/q2\n"                                  \
	"area = /dev/mapper/q3\n"                                                 \
	"fence = expiry\n"                                                        \
	"[volume c]\n"                                                            \
	"area = /dev/mapper/q1,/dev/mapper/q2,/dev/mapper/q3\n"                   \
	"fence = expiry\n"                                                        \
	"[watchdog]\nmode = required\ndevice = /dev/watchdog1\n"                  \
	"[hooks]\ndir = /h\nuser = nobody\ntimeout = 2 min\nkill-after = 500ms\n" \
	"[health]\ncommand = ping -c1 gw # comment\ninterval = 9 s ; often\n"     \
	"timeout = 3s\nleader-command = pg_isready\n"                             \
	"[log]\nlevel = debug\nfile = /var/log/r\n"

static struct rf_config c;
static char err[512];
static char warnings[8192];

static void collect(void *arg, const char *line)
{
	(void)arg;
	snprintf(warnings + strlen(warnings), sizeof(warnings) - strlen(warnings), "%s\n",
		 line);
}

static int parse(const char *text)
{
	*warnings = 0;
	return rf_config_parse(&c, "c", text, strlen(text), collect, NULL, err, sizeof(err));
}

static void parses_every_key(void **state)
{
	(void)state;
	assert_int_equal(parse(EVERYTHING), 0);
	assert_string_equal(warnings,
			    "c:8: multicast: Heartbeats are sent to port 9000, but this host "
			    "listens on port 7500. Set the port with the key \"port\".\n");
	assert_string_equal(c.cluster, "prod.eu-1");
	assert_int_equal(c.node, 7);
	assert_int_equal(c.net.groups, 2);
	assert_int_equal(c.net.group[0].in.sin_family, AF_INET);
	assert_int_equal(ntohs(c.net.group[0].in.sin_port), 7500);
	assert_int_equal(c.net.group[1].in6.sin6_family, AF_INET6);
	assert_int_equal(ntohs(c.net.group[1].in6.sin6_port), 9000);
	assert_int_equal(c.net.interfaces, 3);
	assert_string_equal(c.net.interface[2], "bond0");
	assert_int_equal(c.net.ttl, 4);
	assert_int_equal(c.net.peers, 4);
	assert_int_equal(ntohs(c.net.peer[1].in.sin_port), 99);
	assert_int_equal(ntohs(c.net.peer[2].in6.sin6_port), 7500);
	assert_int_equal(ntohs(c.net.peer[3].in6.sin6_port), 77);
	assert_string_equal(c.key_file, "/etc/key");
	assert_int_equal(c.volumes, 3);
	assert_int_equal(c.areas, 2); /* a's own device; b and c share theirs */
	assert_string_equal(c.area[c.volume[0].area].disk[0], "/dev/mapper/a");
	assert_int_equal(c.volume[1].area, c.volume[2].area);
	assert_int_equal(c.area[c.volume[1].area].disks, 3);
	assert_int_equal(c.volume[0].priority, 0);
	assert_int_equal(c.volume[1].priority, 100);
	assert_string_equal(c.volume[0].fence, "target");
	assert_int_equal(c.volume[0].settings, 1);
	assert_string_equal(c.volume[0].setting[0].key, "uri");
	assert_string_equal(c.volume[0].setting[0].value, "nbd+unix:///?socket=/run/a.sock");
	assert_int_equal(c.hooks.timeout_ms, 120000);
	assert_int_equal(c.hooks.kill_ms, 500);
	assert_string_equal(c.hooks.user, "nobody");
	assert_string_equal(c.hooks.health_command, "ping -c1 gw");
	assert_int_equal(c.hooks.health_interval_ms, 9000);
	assert_int_equal(c.log_level, 7);
}

static void as_a_file(void *arg, const struct rf_config_key_change *key)
{
	size_t n = strlen(warnings);
	const char *end = strchr(key->key, ']') + 1;

	(void)arg;
	if (strcmp(key->to, "none") != 0)
		snprintf(warnings + n, sizeof(warnings) - n, "%.*s\n%s = \"%s\"\n",
			 (int)(end - key->key), key->key, end, key->to);
}

/* What --check-config prints is the whole: read again, it says the same. */
static void prints_every_key(void **state)
{
	static char shown[sizeof(warnings)];
	char name[40];

	(void)state;
	assert_int_equal(parse(EVERYTHING "[volume d]\ndevice=/d\n"
					  "fence=gate\ngate-reads=Refuse\ngroup=g\n"
					  "[volume r]\ndevice=/r\narea=/q\nfence=reservation\n"
					  "reservation-drain=abort\n"),
			 0);
	*warnings = 0;
	rf_config_show(&c, as_a_file, NULL);
	memcpy(shown, warnings, sizeof(shown));
	for (size_t i = 0; i < rf_config_keys_count; i++) {
		snprintf(name, sizeof(name), "\n %s = ", rf_config_keys[i].name);
		if (!strstr(shown, name))
			fail_msg("%s is not shown in\n%s", name, shown);
	}
	assert_non_null(strstr(shown, "gate-reads = \"refuse\"")); /* as its driver knows it */
	assert_int_equal(parse(shown), 0);
	*warnings = 0;
	rf_config_show(&c, as_a_file, NULL);
	assert_string_equal(warnings, shown);
}

/* Each line in another hand; the same as GOOD says, and more. */
static void normalizes_input(void **state)
{
	(void)state;
	assert_int_equal(
		parse("\xef\xbb\xbf[Cluster]\r\n"
		      "Name = \"prod\"  # the big one\r\n"
		      "node-id = 2 # x\r\n"
		      "[ network ]\r\n"
		      "interface = eth0 # heartbeat\r\n"
		      "[volume \"v\"]\r\n"
		      "device\xc2\xa0= \xe2\x80\x9c/dev/mapper/v\xe2\x80\x9d ; LUN 4\r\n"
		      "area = \"/dev/mapper/a\", '/dev/mapper/b', /dev/mapper/c # all\r\n"
		      "fence = Target\r\n"
		      "nbd-uri = 'nbd://san/' # storage\r\n"
		      "[health]\r\n"
		      "command = \"test -e /a ; test -e /b # c\"\r\n"
		      "interval = 9 S\r\n"),
		0);
	assert_string_equal(warnings, "");
	assert_string_equal(c.cluster, "prod");
	assert_int_equal(c.node, 2);
	assert_int_equal(c.net.interfaces, 1);
	assert_string_equal(c.net.interface[0], "eth0");
	assert_string_equal(c.volume[0].name, "v");
	assert_string_equal(c.volume[0].device, "/dev/mapper/v");
	assert_int_equal(c.area[0].disks, 3);
	assert_string_equal(c.area[0].disk[1], "/dev/mapper/b");
	assert_string_equal(c.volume[0].fence, "target");
	assert_string_equal(c.volume[0].setting[0].value, "nbd://san/");
	assert_string_equal(c.hooks.health_command, "test -e /a ; test -e /b # c");
	assert_int_equal(c.hooks.health_interval_ms, 9000);
}

static void rejects_other_encodings(void **state)
{
	static const char utf16[] = "\xff\xfe[\0c\0";

	(void)state;
	assert_int_equal(
		rf_config_parse(&c, "c", utf16, sizeof(utf16), collect, NULL, err, sizeof(err)),
		-EINVAL);
	assert_non_null(strstr(err, "encoded in UTF-16. Save it as UTF-8"));
	assert_int_equal(parse("[cluster]\rname = x\r"), -EINVAL);
	assert_non_null(strstr(err, "carriage return"));
}

#define VOLUME "[cluster]\nname=x\nnode-id=1\n[volume v]\narea=/q\ndevice=/a\n"
#define FIVE_FENCES                                                                     \
	"Set fence to \"reservation, gate\", \"reservation\", \"target\", \"gate\" or " \
	"\"expiry\". Only \"expiry\" rejects no stale write. See ringfence(7)."

static void fences_in_order(void **state)
{
	(void)state;
	assert_int_equal(parse(VOLUME "gate-reads=pass\nfence=Reservation  GATE,\n"), 0);
	assert_string_equal(c.volume[0].fence, "reservation, gate");
	assert_int_equal(c.volume[0].fences, 2);
	assert_string_equal(c.volume[0].fence_name[0], "reservation");
	assert_string_equal(c.volume[0].fence_name[1], "gate");
	assert_string_equal(c.volume[0].setting[0].fence, "gate");
	assert_string_equal(c.volume[0].gate, "v");
}

/* Tries every list of up to three names. */
static void accepts_only_five_fences(void **state)
{
	static const char *const words[] = {"", "reservation,", "target,", "gate,", "expiry,"};
	char accepted[200] = "";

	(void)state;
	for (unsigned i = 1; i < 5 * 5 * 5; i++) {
		char list[64], text[256];

		if (!(i % 5) || (i >= 25 && !(i / 5 % 5)))
			continue;
		snprintf(list, sizeof(list), "%s%s%s", words[i / 25], words[i / 5 % 5],
			 words[i % 5]);
		snprintf(text, sizeof(text), VOLUME "fence=%s\n%s", list,
			 strstr(list, "target") ? "nbd-uri=nbd://h\n" : "");
		if (parse(text))
			assert_non_null(strstr(err, FIVE_FENCES));
		else
			strcat(strcat(accepted, c.volume[0].fence), "|");
	}
	assert_string_equal(accepted, "reservation|target|gate|expiry|reservation, gate|");
}

static const char *join_arguments(const struct rf_fence_args *a, unsigned first)
{
	static char text[600];

	*text = 0;
	for (unsigned i = first; a->argv[i]; i++)
		snprintf(text + strlen(text), sizeof(text) - strlen(text), " %s", a->argv[i]);
	return text;
}

/* Each fence receives its own settings as arguments, and none of another fence. */
static void builds_arguments_of_each_fence(void **state)
{
	static const struct {
		const char *config, *driver, *arguments;
	} rows[] = {
		{VOLUME "fence=reservation, gate\ngate-reads=pass\n", "reservation",
		 " device=/a grace-ms=70"},
		{VOLUME "fence=reservation, gate\ngate-reads=pass\n", "gate",
		 " reads=pass name=v device=/a disk=/q"},
		{VOLUME "fence=target\nnbd-uri=nbd://h\n", "target",
		 " uri=nbd://h key-file=/etc/ringfence/key"},
		{VOLUME "fence=expiry\n", "none", ""},
	};
	const struct rf_super area = {.timing.grace_ms = 70};
	static struct rf_fence_args a;

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		char want[400];

		assert_int_equal(parse(rows[i].config), 0);
		a.count = 0;
		rf_fence_args_add_driver(&a, &c, &c.volume[0], rf_driver_facts(rows[i].driver),
					 &area, 3);
		snprintf(want, sizeof(want), "%s area=%032d volume=3 node=1", rows[i].arguments,
			 0);
		assert_string_equal(join_arguments(&a, 0), want);
	}
}

#define IDS " area=00000000000000000000000000000000 volume=0 node=1"
#define RESERVED " device=/a grace-ms=0" IDS

/* The settings are those that release 0.4.0 has hashed, so its leaders survive an upgrade. */
static void gives_a_reservation_its_gate(void **state)
{
	static const struct {
		const char *config, *arguments, *settings;
	} rows[] = {
		{VOLUME "fence=reservation\n", " reservation" RESERVED " map=v",
		 " reservation" RESERVED},
		{VOLUME "fence=expiry\n",
		 " none map=v" IDS " deadline-file=/s.v.deadline lease-ms=0", " none"},
		{VOLUME "fence=reservation, gate\ngate-reads=pass\n",
		 " reservation" RESERVED " name=v reads=pass disk=/q",
		 " chain driver=reservation" RESERVED
		 " driver=gate reads=pass name=v device=/a disk=/q" IDS},
	};
	static struct area_state area;
	static struct volume_state volume = {.area_state = &area};
	static struct daemon d = {.volume_state = &volume, .socket = "/s"};
	static struct rf_fence_args a;

	(void)state;
	for (size_t i = 0; i < sizeof(rows) / sizeof(*rows); i++) {
		assert_int_equal(parse(rows[i].config), 0);
		d.config = c;
		rf_fencer_build_args(&a, &d, 0, true);
		assert_string_equal(join_arguments(&a, 1), rows[i].arguments);
		rf_fencer_list_settings(&a, &d, 0);
		assert_string_equal(join_arguments(&a, 0), rows[i].settings);
	}
}

static void has_defaults(void **state)
{
	struct in_addr group;

	(void)state;
	assert_int_equal(parse(GOOD), 0);
	assert_int_equal(c.net.groups, 1);
	inet_pton(AF_INET, "239.255.74.11", &group);
	assert_int_equal(c.net.group[0].in.sin_addr.s_addr, group.s_addr);
	assert_int_equal(ntohs(c.net.group[0].in.sin_port), RF_CONFIG_PORT);
	assert_int_equal(c.net.ttl, 1);
	assert_string_equal(c.key_file, "/etc/ringfence/key");
	assert_string_equal(c.hooks.dir, "/etc/ringfence/hooks.d");
	assert_int_equal(c.log_level, 6);
	assert_string_equal(c.log_file, "");
}

static void logs_warnings(void **state)
{
	(void)state;
	assert_int_equal(parse("[cluster]\nname=x\nnode-id=1\n[volume "
			       "v]\ndevice=/dev/sdb\nfence=expiry\n"),
			 0);
	assert_string_equal(warnings,
			    "c:5: device /dev/sdb: This device name can change at the next "
			    "boot. Use a path in /dev/disk/by-id or /dev/mapper.\n");
}

static const struct {
	const char *text, *error;
} errors[] = {
	{"", "c: [cluster] name is missing. Set it to the cluster name that was given to "
	     "`ringfence format`."},
	{"[cluster]\nname=x\n", "c: [cluster] node-id is missing. Give each host a unique ID, "
				"starting at 1, or list all host names in [cluster] hosts."},
	{"[cluster]\nname=x\nnode-id=1\n",
	 "c: No volume is configured. Add a [volume NAME] section or a [pool NAME] section."},
	{GOOD "[health]\ncommand = test -e /a ; test -e /b\n",
	 "c:8: command: The text after the semicolon is a comment and does "
	 "not run. Put all commands in one pair of quotes, or begin the comment with #."},
	{"[cluster] name = x\n",
	 "c:1: The setting after the section header is not used. Move it "
	 "to a line of its own."},
	{"name = x\n", "c:1: Key \"name\" appears before any [section] header."},
	{"[cluster\n", "c:1: Invalid section header: the closing ']' is missing."},
	{"[clustr]\n", "c:1: Unknown section [clustr]. Did you mean [cluster]?"},
	{"[zzzzzzzz]\n",
	 "c:1: Unknown section [zzzzzzzz]. See ringfence.conf(5) for the valid sections."},
	{"[cluster x]\n", "c:1: Section [cluster] does not take a name."},
	{"[volume]\n", "c:1: Section [volume] needs a name. Write [volume NAME]."},
	{"[volume a b]\n", "c:1: Invalid volume \"a b\". Use only letters, digits, '_', '-' "
			   "and '.', and begin with a letter, a digit or '_'."},
	{"[volume ../x]\n", "c:1: Invalid volume \"../x\". Use only letters, digits, '_', '-' "
			    "and '.', and begin with a letter, a digit or '_'."},
	{"[cluster]\nnodeid = 1\n",
	 "c:2: Unknown key in [cluster]: \"nodeid\". Did you mean \"node-id\"?"},
	{"[cluster]\nfrobnicate = 1\n", "c:2: Unknown key in [cluster]: \"frobnicate\". See "
					"ringfence.conf(5) for the valid keys."},
	{"[cluster]\nttl = 1\n",
	 "c:2: Unknown key in [cluster]: \"ttl\". Move it to section [network]."},
	{"[cluster]\nname = x\n\nname = y\n",
	 "c:4: Duplicate key name. It is already set at c:2."},
	{"[cluster]\nname\n", "c:2: Syntax error. Expected [section] or KEY = VALUE."},
	{"[cluster]\nname =\n", "c:2: The value of name is empty."},
	{"[cluster]\nname = a b\n", "c:2: Invalid name \"a b\". Use only letters, digits, '_', "
				    "'-' and '.', and begin with a letter, a digit or '_'."},
	{"[cluster]\nnode-id = two\n",
	 "c:2: Invalid node-id \"two\". The value must be a number."},
	{"[cluster]\nnode-id = -1\n",
	 "c:2: Invalid node-id \"-1\". The value must be a number."},
	{"[cluster]\nnode-id = 0\n",
	 "c:2: Invalid node-id \"0\". The value must be from 1 to 128."},
	{"[cluster]\nnode-id = 129\n",
	 "c:2: Invalid node-id \"129\". The value must be from 1 to 128."},
	{"[cluster]\nnode-id = 99999999999999999999\n",
	 "c:2: Invalid node-id \"99999999999999999999\". The value must be from 1 to 128."},
	{"[cluster]\nquorum = majority\n",
	 "c:2: Unknown key in [cluster]: \"quorum\". The quorum disks store this value, and "
	 "`ringfence change` sets it. Remove this line."},
	{"[cluster]\nNodes = 3\n",
	 "c:2: Unknown key in [cluster]: \"Nodes\". The quorum disks store this value, and "
	 "`ringfence change` sets it. Remove this line."},
	{"\n[timing]\nlease = 1 s\n",
	 "c:2: Unknown section [timing]. The quorum disks store the timings, and "
	 "`ringfence change` sets them. Remove this section."},
	{"[network]\nport = 65536\n",
	 "c:2: Invalid port \"65536\". The value must be from 1 to 65535."},
	{"[network]\nmulticast = 10.0.0.1\n",
	 "c:2: Invalid multicast \"10.0.0.1\". The value must be a multicast address, such as "
	 "239.255.74.11."},
	{"[network]\nmulticast = 239.0.0.1 239.0.0.2\n",
	 "c:2: Invalid multicast \"239.0.0.2\". Only one IPv4 group and one IPv6 group are "
	 "allowed."},
	{"[network]\npeers = 239.0.0.1\n",
	 "c:2: Invalid peers \"239.0.0.1\". Peers must have unicast addresses. For a multicast "
	 "group, set multicast = 239.0.0.1."},
	{"[network]\ninterface = abcdefghijklmnop\n",
	 "c:2: The value of interface is longer than 15 bytes."},
	{"[auth]\nkey-file = key\n",
	 "c:2: Invalid key-file \"key\". The value must be an absolute path."},
	{"[hooks]\ntimeout = 5\n",
	 "c:2: Invalid timeout \"5\". The duration needs a unit: ms, s, min or h."},
	{"[hooks]\ntimeout = 5 d\n",
	 "c:2: Invalid timeout \"5 d\". The unit is unknown. Use ms, s, min or h."},
	{"[hooks]\ntimeout = soon\n", "c:2: Invalid timeout \"soon\". The value must be a "
				      "duration, such as 500 ms, 10 s or 2 min."},
	{"[hooks]\ntimeout = 1ms\n",
	 "c:2: Invalid timeout \"1ms\". The value must be from 10 ms to 3600000 ms."},
	{"[hooks]\ntimeout = 61 min\n",
	 "c:2: Invalid timeout \"61 min\". The value must be from 10 ms to 3600000 ms."},
	{"[log]\nlevel = loud\n",
	 "c:2: Invalid level \"loud\". The value must be one of error, warning, info, debug."},
	{"[volume v]\narea = a\n",
	 "c:2: Invalid area \"a\". The value must be an absolute path."},
	{"[volume v]\narea = /1 /2 /3 /4 /5 /6\n",
	 "c:2: area lists too many quorum disks. The maximum is 5."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\nfence=expiry\n",
	 "c:4: volume v: No quorum disk is configured. Set area, or set device to a device "
	 "that contains the quorum area."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\narea=/a /b\nfence=expiry\n",
	 "c:5: volume v: The key \"area\" lists 2 quorum disks. List 1, 3 or 5 disks, because "
	 "an even number can split into halves that both lack a majority."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\narea=/a\nfence=expiry\n"
	 "[volume w]\narea=/b /a /c\nfence=expiry\n",
	 "c:8: volume w: /a is also in another quorum area. Volumes that share a quorum disk "
	 "must list the same disks in the key \"area\"."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\ndevice=/a\nfence=magic\n",
	 "c:6: volume v: Invalid fence \"magic\". " FIVE_FENCES},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\ndevice=/a\nfence=none\n", /* a driver */
	 "c:6: volume v: Invalid fence \"none\". " FIVE_FENCES},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\ndevice=/a\nfence=target\n",
	 "c:6: volume v: fence = target requires the key nbd-uri."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\ndevice=/a\nfence=expiry\nnbd-uri=nbd://h\n",
	 "c:7: volume v: nbd-uri is not used by fence = expiry. Remove the line or change the "
	 "fence."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\ndevice=/a\nfence=expiry\ngate=g\n",
	 "c:7: volume v: The key \"gate\" is not used by fence = expiry. Remove the line or "
	 "change the "
	 "fence."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\narea=/a\nfence=gate\n",
	 "c:6: volume v: fence = gate requires the key device."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\ndevice=/a\nfence=gate\nnbd-uri=nbd://h\n",
	 "c:7: volume v: nbd-uri is not used by fence = gate. Remove the line or change the "
	 "fence."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\ndevice=/a\nfence=reservation\n",
	 "c:5: volume v: fence = reservation cannot be used on quorum disk /a. Give the area "
	 "its own device, formatted with --reserve whole."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\narea=/a\nfence=reservation\n",
	 "c:6: volume v: fence = reservation requires the key device."},
	{VOLUME, "c:4: volume v: No fence is set. " FIVE_FENCES},
	{VOLUME "fence=gate, expiry\n",
	 "c:7: volume v: Invalid fence \"gate, expiry\". " FIVE_FENCES},
	{VOLUME "fence=,\n", "c:7: volume v: Invalid fence \",\". " FIVE_FENCES},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\narea=/q\ndevice=/a\n"
	 "fence=reservation gate\nnbd-uri=nbd://h\n",
	 "c:8: volume v: nbd-uri is not used by fence = reservation, gate. Remove the line or "
	 "change the fence."},
	{"[cluster]\nname=x\nnode-id=1\n[volume v]\narea=/q\ndevice=/a\n"
	 "fence=reservation gate\ngate-flight=refuse\n",
	 "c:8: volume v: gate-flight = refuse is valid only with fence = gate and no other "
	 "fence. Remove the gate-flight line."},
	{"[volume v]\ngate-reads = maybe\n",
	 "c:2: Invalid gate-reads \"maybe\". The value must be one of pass, refuse."},
	{GOOD "[watchdog]\ndevice = /dev/watchdog0\n",
	 "c:8: [watchdog] device = /dev/watchdog0 is not used by mode = off. Set mode to "
	 "automatic or required, or remove the line."},
	{GOOD "[watchdog]\nmode = sometimes\n",
	 "c:8: Invalid mode \"sometimes\". The value must be one of off, automatic, required."},
	{GOOD "[health]\ninterval = 1 s\ntimeout = 2 s\n",
	 "c:9: [health] timeout (2000 ms) is longer than interval (1000 ms). Reduce timeout or "
	 "increase interval."},
	{GOOD "[health]\nfailures = 3\n", "c:8: [health] failures is set, but no health check "
					  "is configured. Set command or leader-command."},
	{GOOD "[health]\nleader-command = true\nfailures = 3\nwindow = 20 s\n",
	 "c:10: [health] window (20000 ms) is shorter than failures x interval (30000 ms). "
	 "Increase window."},
};

static void names_each_error(void **state)
{
	(void)state;
	for (size_t i = 0; i < sizeof(errors) / sizeof(*errors); i++) {
		assert_int_equal(parse(errors[i].text), -EINVAL);
		assert_string_equal(err, errors[i].error);
	}
}

static void rejects_binary_input(void **state)
{
	char line[400];

	(void)state;
	memset(line, 'x', sizeof(line));
	memcpy(line, "[cluster]\nname = ", 17);
	line[sizeof(line) - 1] = 0;
	assert_int_equal(parse(line), -EINVAL);
	assert_string_equal(err, "c:2: The line is longer than 198 bytes. You can split a long "
				 "list by repeating its key.");
	assert_int_equal(
		rf_config_parse(&c, "c", "[log]\n\0\n", 8, NULL, NULL, err, sizeof(err)),
		-EINVAL);
	assert_string_equal(
		err,
		"c:2: The line contains a NUL byte. The configuration must be a text file.");
}

/* ---- files ---- */

static char dir[64];

static void put(const char *name, const char *text)
{
	char path[128];
	FILE *f;

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	f = fopen(path, "w");
	assert_non_null(f);
	fputs(text, f);
	fclose(f);
}

static int load(void)
{
	char path[128];

	snprintf(path, sizeof(path), "%s/ringfence.conf", dir);
	return rf_config_load(&c, path, NULL, NULL, err, sizeof(err));
}

/* What it names runs as root. */
static void checks_file_permissions(void **state)
{
	char path[128];

	(void)state;
	put("ringfence.conf", GOOD);
	snprintf(path, sizeof(path), "%s/ringfence.conf", dir);
	assert_int_equal(chmod(path, 0666), 0);
	assert_int_equal(load(), -EPERM);
	assert_non_null(strstr(err, "ringfence.conf is world-writable (mode 0666"));
	assert_int_equal(chmod(path, 0664), 0);
	*warnings = 0;
	assert_int_equal(rf_config_load(&c, path, collect, NULL, err, sizeof(err)), 0);
	assert_non_null(strstr(warnings, "ringfence.conf is group-writable (mode 0664"));
	assert_int_equal(chmod(path, 0644), 0);
	*warnings = 0;
	assert_int_equal(rf_config_load(&c, path, collect, NULL, err, sizeof(err)), 0);
	assert_null(strstr(warnings, "writ"));
	assert_int_equal(unlink(path), 0);
}

static void reads_dropins_in_order(void **state)
{
	char path[128], expect[256];

	(void)state;
	assert_int_equal(load(), -ENOENT);
	snprintf(expect, sizeof(expect),
		 "%s/ringfence.conf: Failed to read the configuration file: No such file or "
		 "directory",
		 dir);
	assert_string_equal(err, expect);
	put("ringfence.conf", GOOD);
	assert_int_equal(load(), 0); /* no conf.d at all */
	snprintf(path, sizeof(path), "%s/conf.d", dir);
	mkdir(path, 0755);
	put("conf.d/20-b.conf", "[volume w]\ndevice=/dev/mapper/w\nfence=expiry\n");
	put("conf.d/10-a.conf", "[log]\nlevel = error\n[volume v]\npriority = 5\n");
	put("conf.d/ignored.conf~", "nonsense");
	put("conf.d/.hidden.conf", "nonsense");
	assert_int_equal(load(), 0);
	assert_int_equal(c.files, 3);
	assert_int_equal(c.volumes, 2);
	assert_int_equal(c.volume[0].priority, 5);
	assert_int_equal(c.log_level, 3);
	put("conf.d/30-c.conf", "\n[log]\nlevel = info\n");
	assert_int_equal(load(), -EINVAL);
	snprintf(expect, sizeof(expect),
		 "%s/conf.d/30-c.conf:3: Duplicate key level. It is already set at "
		 "%s/conf.d/10-a.conf:2.",
		 dir, dir);
	assert_string_equal(err, expect);
	put("conf.d/30-c.conf", "\n[volume v]\ngate = g\n"); /* what does not fit shows later */
	assert_int_equal(load(), -EINVAL);
	snprintf(expect, sizeof(expect),
		 "%s/conf.d/30-c.conf:3: volume v: The key \"gate\" is not used by fence = "
		 "expiry. Remove "
		 "the line or change the fence.",
		 dir);
	assert_string_equal(err, expect);
}

static int make_dir(void **state)
{
	(void)state;
	snprintf(dir, sizeof(dir), "/tmp/rf-config-XXXXXX");
	return mkdtemp(dir) ? 0 : -1;
}

static int remove_dir(void **state)
{
	char command[128];

	(void)state;
	snprintf(command, sizeof(command), "rm -rf %s", dir);
	return system(command);
}

/* ---- CASES 14, 15: the disk counts ---- */

static void compares_with_the_disk(void **state)
{
	struct rf_super s = {.id.nodes = 3, .disk_count = 1, .quorum = RF_QUORUM_MAJORITY};

	(void)state;
	strcpy(s.cluster_name, "prod");
	assert_int_equal(parse(GOOD), 0);
	assert_int_equal(rf_config_check_superblock(&c, 0, &s, err, sizeof(err)), 0);
	s.id.nodes = 1;
	assert_int_equal(rf_config_check_superblock(&c, 0, &s, err, sizeof(err)), -EINVAL);
	assert_string_equal(err, "c: node-id is 2, but /dev/mapper/v was formatted for nodes 1 "
				 "to 1. Give this host an unused ID in that range.");
	s.disk_count = 3;
	s.id.nodes = 3;
	assert_int_equal(rf_config_check_superblock(&c, 0, &s, err, sizeof(err)), -EINVAL);
	assert_string_equal(err, "c: /dev/mapper/v: The configuration lists 1 quorum disks, "
				 "but the area has 3. Correct the key \"area\".");
	strcpy(s.cluster_name, "test");
	assert_int_equal(rf_config_check_superblock(&c, 0, &s, err, sizeof(err)), -EINVAL);
	assert_string_equal(err,
			    "c: The cluster name is \"prod\", but /dev/mapper/v belongs to "
			    "cluster \"test\". Check the device path and [cluster] name.");
}

static void collect_change(void *arg, const struct rf_config_key_change *changed)
{
	(void)arg;
	snprintf(warnings + strlen(warnings), sizeof(warnings) - strlen(warnings),
		 "%s %s: %s -> %s\n", changed->is_reloadable ? "now" : "restart", changed->key,
		 changed->from, changed->to);
}

static const char *differ(const char *before, const char *after)
{
	static struct rf_config was;

	assert_int_equal(parse(before), 0);
	was = c;
	assert_int_equal(parse(after), 0);
	*warnings = 0;
	rf_config_diff(&was, &c, collect_change, NULL);
	return warnings;
}

static void reports_changed_keys(void **state)
{
	(void)state;
	assert_string_equal(differ(GOOD, GOOD), "");
	assert_string_equal(differ(GOOD, GOOD "[log]\nlevel = debug\nfile = /x\n[hooks]\n"
					      "timeout = 7s\npre-campaign = yes\n"),
			    "now [hooks] timeout: 30000 ms -> 7000 ms\n"
			    "now [hooks] pre-campaign: no -> yes\n"
			    "now [log] level: info -> debug\n"
			    "now [log] file: none -> /x\n");
	/* a setting of a fence, a volume that goes, what was a list of its own */
	assert_string_equal(
		differ("[cluster]\nname = prod\nnode-id = 2\n"
		       "[volume v]\ndevice = /dev/mapper/v\nfence = gate\n"
		       "[volume w]\ndevice = /dev/mapper/w\nfence = expiry\npriority = 9\n"
		       "[network]\npeers = 10.0.0.1\n",
		       "[cluster]\nname = prod\nnode-id = 3\n"
		       "[volume v]\ndevice = /dev/mapper/v\nfence = gate\n"
		       "gate-reads = refuse\narea = /dev/mapper/q\n"
		       "[network]\npeers = 10.0.0.1 [fd00::1]:9\nttl = 3\n"),
		"restart [cluster] node-id: 2 -> 3\n"
		"now [network] peers: 10.0.0.1:7411 -> 10.0.0.1:7411, [fd00::1]:9\n"
		"restart [network] ttl: 1 -> 3\n"
		"restart [volume v] area: /dev/mapper/v -> /dev/mapper/q\n"
		"restart [volume v] gate-reads: pass -> refuse\n"
		"restart [volume w]: there -> removed\n");
	assert_string_equal(differ(GOOD "priority = 9\n",
				   GOOD "[volume w]\ndevice = /dev/mapper/w\nfence = expiry\n"),
			    "now [volume v] priority: 9 -> 100\n"
			    "restart [volume w]: none -> added\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parses_every_key),
		cmocka_unit_test(prints_every_key),
		cmocka_unit_test(has_defaults),
		cmocka_unit_test(normalizes_input),
		cmocka_unit_test(rejects_other_encodings),
		cmocka_unit_test(fences_in_order),
		cmocka_unit_test(accepts_only_five_fences),
		cmocka_unit_test(builds_arguments_of_each_fence),
		cmocka_unit_test(gives_a_reservation_its_gate),
		cmocka_unit_test(logs_warnings),
		cmocka_unit_test(names_each_error),
		cmocka_unit_test(rejects_binary_input),
		cmocka_unit_test_setup_teardown(checks_file_permissions, make_dir, remove_dir),
		cmocka_unit_test_setup_teardown(reads_dropins_in_order, make_dir, remove_dir),
		cmocka_unit_test(compares_with_the_disk),
		cmocka_unit_test(reports_changed_keys),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
