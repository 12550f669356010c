/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how the file of a service is parsed, printed and edited. */
#include <errno.h>

#include "daemon/service/definition.h"
#include "support.h"

#define HEAD "[service db]\nvolume = vol0\n"
#define PLAIN                                                                       \
	HEAD "mount = /srv/db\naddress = 192.0.2.20/24\nunit = db.service\nunit = " \
	     "web.service\n"

static char error[RF_SERVICE_ERROR_BYTES];
static struct rf_service s;

static int parse(const char *text)
{
	*error = 0;
	return rf_service_parse(&s, text, strlen(text), "f", error);
}

static void assert_contains(const char *text, const char *part)
{
	if (!strstr(text, part))
		fail_msg("\"%s\" lacks \"%s\"", text, part);
}

static void assert_canonical(const char *text, const char *expected)
{
	char *printed;

	if (parse(text))
		fail_msg("%s", error);
	printed = rf_service_format(&s);
	assert_string_equal(printed, expected);
	free(printed);
}

static void every_key_survives_printing(void **state)
{
	static const char text[] = HEAD
		"vg = data\nmount = tables:/srv/db\nmount = log:/srv/db/a,b\n"
		"mount-options = noatime,context=\"u:r:t:s0:c1,c2\"\n"
		"bind = /srv/db/state:/var/lib/nfs\naddress = 192.0.2.20/32\n"
		"address = 2001:db8::20/64\ninterface = eth0\ninterface = ens3\n"
		"gateway = 192.0.2.1\nunit = db@a\\x2db.service\nunit = db.socket\njob = "
		"dump.timer\n"
		"profile = none\ncheck = \"test -e /a ; echo 'b' #1\"\ncheck-port = 5432\n"
		"check-interval = 500 ms\ncheck-timeout = 7 s\ncheck-failures = 9\n"
		"config-test = nginx -t\nsame-files = /etc/my db/*.conf\nsame-files = "
		"!/etc/key\n"
		"start-timeout = 10 min\nstop-timeout = 90 s\nrestarts = 0\nfailover = none\n"
		"id = user:db:120\nid = group:db:121\nprefer = b\nprefer = a\nfailback = yes\n"
		"apart = nfs\n";
	char device[2 * RF_SERVICE_PATH_BYTES], line[64];

	(void)state;
	assert_canonical(text, text);
	for (unsigned i = 0; rf_service_key_name(i); i++) {
		snprintf(line, sizeof(line), "\n%s = ", rf_service_key_name(i));
		assert_contains(text, line);
	}
	assert_string_equal(s.check, "test -e /a ; echo 'b' #1");
	assert_int_equal(s.start_timeout_ms, 600000);
	assert_int_equal(s.address[1].prefix, 64);
	rf_service_mount_device(&s, &s.mount[1], device);
	assert_string_equal(device, "/dev/data/log");
}

static void typed_files_have_the_same_meaning(void **state)
{
	static const char *const typed[] = {
		"\xef\xbb\xbf[service db]\r\nvolume=vol0\r\nmount=/srv/db\r\n"
		"address=192.0.2.20/24\r\nunit=db web",
		"# The database\n; of the department\n\n  [ Service \"db\" ] # x\n\tVolume : "
		"vol0\n"
		"  # indented\n  ; indented\nUNIT = db.service, web ; the two servers\n"
		"address = '192.0.2.20/24'   # moves\nmount = 1:/srv//./db/\n",
		HEAD "mount\xc2\xa0=\xc2\xa0\xe2\x80\x9c/srv/db\xe2\x80\x9d\naddress = "
		     "192.0.2.20/24,\n"
		     "unit = \"db\", \"web\"\nfailover = ALL\nfailback = no\nstart-timeout = "
		     "1.5min\n",
		HEAD "unit = db;web\nmount = /srv/db\naddress = 192.0.2.20/24\n\n\n",
	};

	(void)state;
	for (size_t i = 0; i < COUNT(typed); i++)
		assert_canonical(typed[i], PLAIN);
	assert_canonical(HEAD "mount = /a, 2:/b 3:/c\nbind = x/y/:/d,z:/e\njob = dump\n",
			 HEAD "mount = /a\nmount = 2:/b\nmount = 3:/c\nbind = /a/x/y:/d\n"
			      "bind = /a/z:/e\njob = dump.timer\n");
}

/* Hosts with different releases compare the digest. */
static void digest_is_stable(void **state)
{
	(void)state;
	assert_int_equal(parse(PLAIN), 0);
	assert_int_equal(rf_service_digest(&s), 0x26953ae6ed60bfc7);
	assert_canonical(PLAIN "id = group:b:2 user:b:2 user:a:1\n",
			 PLAIN "id = user:a:1\nid = user:b:2\nid = group:b:2\n");
	assert_int_not_equal(rf_service_digest(&s), 0x26953ae6ed60bfc7);
}

static void errors_name_line_and_cause(void **state)
{
	static const char *const cases[][2] = {
		{"", "f:1: The file defines no service"},
		{"\xff\xfe[", "UTF-16"},
		{"[service db]\rvolume = v\r", "carriage returns"},
		{"volume = v\n", "f:1: Key \"volume\" appears before"},
		{"[service]\n", "Write [service NAME]"},
		{"[service ../x]\n", "Invalid service name"},
		{"[service db] volume = v\n", "line of its own"},
		{"\n[service db]\nunit = a\n", "f:2: The key volume is missing"},
		{HEAD, "nothing to start"},
		{HEAD "[service b]\n", "f:3: The file has a second section"},
		{HEAD "adress = 192.0.2.20/24\n",
		 "f:3: Unknown key \"adress\". Did you mean \"address\"?"},
		{HEAD "volume = b\n",
		 "f:3: Duplicate key volume. It is already set in line 2."},
		{HEAD "unit db\n", "f:3: Invalid line"},
		{HEAD "unit =\n", "is empty"},
		{HEAD "unit = a ; b\n", "after the semicolon"},
		{HEAD "mount = /a ; 2:/b\n", "after the semicolon"},
		{HEAD "check = true ; false\n", "does not run"},
		{HEAD "unit = a, a.service\n", "given twice"},
		{HEAD "unit = a@\n", "template unit"},
		{HEAD "unit = a.target\n", "not supported"},
		{HEAD "unit = ../a\n", "Invalid unit"},
		{HEAD "unit = ringfenced\n", "depends on this unit"},
		{HEAD "job = a.service\n", ".timer unit"},
		{HEAD "job = a\nunit = a.timer\n", "f:3: job a.timer is also listed"},
		{HEAD "mount = srv\n", "absolute path"},
		{HEAD "mount = /srv/../etc\n", "absolute path"},
		{HEAD "mount = /var/lib\n", "would hide system files"},
		{HEAD "mount = /srv/a b\n", "Invalid mount"},
		{HEAD "mount = lv:/a\n", "f:3: mount lv:/a: Invalid device number"},
		{HEAD "mount = /a 1:/b\n", "same device"},
		{HEAD "mount = /a/b 2:/a\n", "parent directory first"},
		{HEAD "mount = /a\nmount-options = ro, noatime\n", "without spaces"},
		{HEAD "mount = /a\nbind = /b:/c\n", "f:4: bind /b:/c: The source is not on"},
		{HEAD "mount = /a/b\nbind = x:/a\n", "would hide the mount"},
		{HEAD "bind = a:/b\nunit = a\n", "f:3: The key bind requires the key mount"},
		{HEAD "address = 192.0.2.20\n", "prefix length"},
		{HEAD "address = 192.0.2.020/24\n", "leading zeros"},
		{HEAD "address = 192.0.2.20/024\n", "leading zeros"},
		{HEAD "address = 192.0.2.255/24\n", "broadcast"},
		{HEAD "address = 192.0.2.20/32\n", "set `interface`"},
		{HEAD "address = 192.0.2.20/24 192.0.2.20/25\n", "given twice"},
		{HEAD "stop-timeout = 30\n", "needs a unit"},
		{HEAD "check-port = 70000\n", "from 1 to 65535"},
		{HEAD "id = db:120\n", "user:NAME:ID"},
		{HEAD "unit = a\nid = user:a:1 user:a:2\n", "IDs 1 and 2"},
		{HEAD "unit = a\napart = db\n", "itself"},
		{HEAD "prefer = a b c d e f g h i j k l m n o p q\n", "maximum is 16"},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		assert_int_equal(parse(cases[i][0]), -EINVAL);
		assert_contains(error, cases[i][1]);
	}
	assert_int_equal(rf_service_parse(&s, PLAIN, sizeof(PLAIN), "f", error), -EINVAL);
	assert_contains(error, "f:7: The line contains a NUL byte");
}

static void long_lines_are_not_cut(void **state)
{
	char text[4096];

	(void)state;
	snprintf(text, sizeof(text), PLAIN "# %02000d\ncheck = %01023d\n", 0, 0);
	assert_int_equal(parse(text), 0);
	assert_int_equal(strlen(s.check), 1023);
	snprintf(text, sizeof(text), PLAIN "check = %01024d\n", 0);
	assert_int_equal(parse(text), -EINVAL);
	snprintf(text, sizeof(text), PLAIN "unit = a%2000s\n", "b");
	assert_int_equal(parse(text), -EINVAL);
}

static void edits_keep_the_rest(void **state)
{
	static const char *const cases[][3] = {
		{"# a\nrestarts = 1", "check-port=80", "# a\nrestarts = 1\ncheck-port = 80\n"},
		{"  Restarts=1  # why\r\nx\r\n", "restarts = 5",
		 "  restarts = 5  # why\r\nx\r\n"},
		{"restarts = 1 # why\n#restarts = 2\n", "restarts=", "# why\n#restarts = 2\n"},
		{"unit = a\nx = 1\nunit = b\n", "unit=c,d", "unit = c,d\nx = 1\n"},
		{"unit=a # first\nx = 1\n", "unit+=a.service b",
		 "unit=a # first\nunit = b.service\nx = 1\n"},
		{"unit = a b c # all\nunit=d\n", "unit-=b.service",
		 "unit = a, c # all\nunit=d\n"},
		{"address = 2001:DB8:0::1/64\n", "address-=2001:db8::1/64", ""},
		{"mount = 1:/a\n", "mount-=/a", ""},
		{"mount = /a\nbind = x:/b\n", "bind-=/a/x:/b", "mount = /a\n"},
		{"check = 'a #b' # c\n", "check=x ; y", "check = \"x ; y\" # c\n"},
	};

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		char *text = strdup(cases[i][0]);

		if (rf_service_edit(&text, cases[i][1], error))
			fail_msg("%s: %s", cases[i][1], error);
		assert_string_equal(text, cases[i][2]);
		free(text);
	}
}

static void removal_of_an_absent_entry_warns(void **state)
{
	char *text = strdup("unit = a b\n");

	(void)state;
	assert_int_equal(rf_service_edit(&text, "unit-=c,a", error), 1);
	assert_string_equal(error, "The list unit has no entry c.service.");
	assert_string_equal(text, "unit = b\n");
	free(text);
}

static void invalid_edits_change_nothing(void **state)
{
	static const char *const cases[][2] = {
		{"unit", "KEY=VALUE"},
		{"unti=a", "Did you mean \"unit\""},
		{"restarts+=1", "not take a list"},
		{"unit+=", "is empty"},
		{"check=a\nunit = b", "one line"},
		{"address=x", "Invalid address"},
	};
	char *text = strdup(PLAIN);

	(void)state;
	for (size_t i = 0; i < COUNT(cases); i++) {
		assert_int_equal(rf_service_edit(&text, cases[i][0], error), -EINVAL);
		assert_contains(error, cases[i][1]);
		assert_string_equal(text, PLAIN);
	}
	free(text);
}

static void services_cannot_share_parts(void **state)
{
	static const char *const cases[][2] = {
		{HEAD "address = 192.0.2.20/25\n", "uses this address"},
		{HEAD "mount = 2:/srv/db\n", "uses this mount point"},
		{HEAD "mount = 2:/srv\n", "one mount could hide the other"},
		{HEAD "mount = 2:/a\nbind = x:/srv/db/x\n", "one mount could hide the other"},
		{HEAD "mount = /a\n", "uses this device"},
	};
	static struct rf_service other;

	(void)state;
	assert_int_equal(parse(PLAIN), 0);
	other = s;
	for (size_t i = 0; i < COUNT(cases); i++) {
		assert_int_equal(parse(cases[i][0]), 0);
		assert_int_equal(rf_service_check_conflict(&s, &other, error), -EINVAL);
		assert_contains(error, cases[i][1]);
	}
	assert_int_equal(parse(HEAD "mount = 2:/srv/db2\nunit = db\n"), 0);
	assert_int_equal(rf_service_check_conflict(&s, &other, error), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_key_survives_printing),
		cmocka_unit_test(typed_files_have_the_same_meaning),
		cmocka_unit_test(digest_is_stable),
		cmocka_unit_test(errors_name_line_and_cause),
		cmocka_unit_test(long_lines_are_not_cut),
		cmocka_unit_test(edits_keep_the_rest),
		cmocka_unit_test(removal_of_an_absent_entry_warns),
		cmocka_unit_test(invalid_edits_change_nothing),
		cmocka_unit_test(services_cannot_share_parts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
