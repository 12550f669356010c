/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests the parts of the ringfence command that need neither a disk nor a cluster. These are
 * argument parsing, iteration over records and timing rules. The control socket client is
 * tested against daemons that hang, disconnect or send invalid replies.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#undef fail /* the tool has a function of that name */

#include "tools/common/control_client.h"
#include "tools/cli/commands/timing/recommend.h"
#include "tools/cli/timing_text.h"
#include "tools/common/tool.h"
#include "daemon/lib/format/assert.h"
#include "daemon/lib/area/records.h"

struct tool tool = {.color = "auto", .quiet = true};

static char said[512];

int fail(int code, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(said, sizeof(said), fmt, ap);
	va_end(ap);
	return code;
}

void note(const char *fmt, ...)
{
	(void)fmt;
}

void *check_alloc(void *p)
{
	assert_non_null(p);
	return p;
}

void rf_assert_failed(const char *what, const char *file, int line)
{
	printf("%s at %s:%d\n", what, file, line);
	abort();
}

/* ---- values ---- */

static void parses_durations(void **state)
{
	static const struct {
		const char *text;
		bool bare, good;
		uint32_t ms;
	} t[] = {
		{"100ms", false, true, 100},  {"1.5s", false, true, 1500},
		{"2m", false, true, 120000},  {"2min", true, true, 120000},
		{"1h", false, true, 3600000}, {"5", true, true, 5000},
		{"0.25", true, true, 250},    {"0", true, true, 0},
		{"5", false, false, 0},       {"", true, false, 0},
		{"s", true, false, 0},        {"-1s", true, false, 0},
		{"1 s", true, true, 1000},    {"0.1ms", true, true, 1},
		{"1,5s", true, false, 0},     {"1.500ms", true, false, 0},
		{"1m30s", true, false, 0},    {"1d", true, false, 0},
		{"25h", true, false, 0},      {"nan", true, false, 0},
		{"inf", true, false, 0},      {"1e99s", true, false, 0},
		{"0x10s", true, false, 0},
	};
	uint32_t ms;
	size_t i;

	(void)state;
	for (i = 0; i < sizeof(t) / sizeof(t[0]); i++) {
		ms = 77;
		assert_int_equal(parse_ms(t[i].text, t[i].bare, &ms), t[i].good);
		assert_int_equal(ms, t[i].good ? t[i].ms : 77);
	}
}

static void parses_numbers(void **state)
{
	uint64_t v;

	(void)state;
	assert_true(parse_u64("18446744073709551615", 10, &v) && v == UINT64_MAX);
	assert_true(parse_u64("ffffffffffffffff", 16, &v) && v == UINT64_MAX);
	assert_false(parse_u64("18446744073709551616", 10, &v));
	assert_false(parse_u64("-1", 10, &v));
	assert_false(parse_u64("", 10, &v));
	assert_false(parse_u64(" 1", 10, &v));
	assert_true(parse_u64("010", 0, &v) && v == 10);
	assert_true(parse_u64("0x10", 0, &v) && v == 16);
	assert_false(parse_u64("1x", 10, &v));
}

/* ---- records ---- */

static void walk_covers_the_area(void **state)
{
	struct rf_super s = {.id = {.nodes = 3, .stride_bytes = 8192},
			     .volumes = 2,
			     .history = 8,
			     .state_strides = 3};
	uint64_t n, at = 0;

	(void)state;
	for (n = 0; n < record_count(&s); n++) {
		struct record r = record_at(&s, n);

		assert_int_equal(r.offset_bytes, at);
		at += r.capacity_bytes;
	}
	assert_int_equal(at, rf_geo_strides(&s) * s.id.stride_bytes);
}

/* ---- timings ---- */

static void rule_as_text(void **state)
{
	static const struct {
		enum rf_timing_rule rule;
		const char *words, *numbers;
	} t[] = {
		{RF_TIMING_ZERO, "every value is above zero and at most one hour",
		 "heartbeat 100, suspect 350, lease 1000, grace 200, hold 500, isolation 700, "
		 "slot timeout 1000, in-flight 2000 ms: each above 0, at most 1 h"},
		{RF_TIMING_LEASE, "lease >= 3 * heartbeat + 2 * worst measured disk round trip",
		 "lease 1000 ms >= 3 * heartbeat 100 ms + 2 * R 5.000 ms = 310.000 ms"},
		{RF_TIMING_SUSPECT_MAX, "suspect <= lease", "suspect 350 ms <= lease 1000 ms"},
		{RF_TIMING_SLOT, "slot timeout >= 2 * heartbeat",
		 "slot timeout 1000 ms >= 2 * heartbeat 100 ms"},
		{RF_TIMING_EPSILON, "drift <= 10 %", "drift 1 % <= 10 %"},
	};
	char text[TIMING_TEXT_BYTES];
	struct rf_timing fast;

	(void)state;
	assert_true(rf_timing_profile("fast", &fast));
	for (size_t i = 0; i < sizeof(t) / sizeof(t[0]); i++) {
		timing_format_rule(text, t[i].rule, NULL, 0);
		assert_string_equal(text, t[i].words);
		timing_format_rule(text, t[i].rule, &fast, 5000);
		assert_string_equal(text, t[i].numbers);
	}
}

/* ringfence-timing(7) has each rule as `timing` prints it, and its reason below. */
static void the_manual_has_each_rule(void **state)
{
	char words[TIMING_TEXT_BYTES], entry[400], page[65536];
	FILE *f = fopen("man/ringfence-timing.7.md", "r");
	size_t n;

	(void)state;
	assert_non_null(f);
	n = fread(page, 1, sizeof(page) - 1, f);
	page[n] = 0;
	fclose(f);
	for (int rule = RF_TIMING_ZERO; rule < RF_TIMING_RULES; rule++) {
		timing_format_rule(words, rule, NULL, 0);
		snprintf(entry, sizeof(entry), "- `%s`\n\n  Reason: %s.\n", words,
			 rf_timing_rules[rule].reason);
		if (!strstr(page, entry))
			print_error("no entry in the page:\n%s", entry);
		assert_non_null(strstr(page, entry));
	}
}

/* ---- the control socket ---- */

enum daemon { SILENT, CLOSES, NOISE, SHORT, NEWER, NO_ROWS, ENDLESS_TEXT, ENDLESS_ROW };

static void answer(int fd, enum daemon kind)
{
	struct rf_ctl_done done = {.h = {RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_DONE}};
	struct rf_ctl_lease row;
	char noise[100];

	memset(noise, 0x5a, sizeof(noise));
	switch (kind) {
	case SILENT:
	case CLOSES:
		return;
	case NOISE:
		assert_true(send(fd, noise, sizeof(noise), MSG_NOSIGNAL) > 0);
		return;
	case SHORT:
		assert_true(send(fd, &done, sizeof(done) - 1, MSG_NOSIGNAL) > 0);
		return;
	case NEWER:
		done.h.version++;
		break;
	case NO_ROWS:
		break;
	case ENDLESS_ROW:
		memset(&row, 'x', sizeof(row));
		/* A daemon of release 0.4.0 sends this kind of row, which the client must skip.
		 */
		row.h = (struct rf_ctl_head){RF_CTL_MAGIC, RF_CTL_VERSION, 2};
		assert_true(send(fd, &row, sizeof(row), MSG_NOSIGNAL) > 0);
		row.h = (struct rf_ctl_head){RF_CTL_MAGIC, RF_CTL_VERSION, RF_CTL_ROW_VOLUME};
		strcpy(row.name, "vol0");
		assert_true(send(fd, &row, sizeof(row), MSG_NOSIGNAL) > 0);
		break;
	case ENDLESS_TEXT:
		done.code = RF_EXIT_NO;
		memset(done.text, 'x', sizeof(done.text));
		break;
	}
	assert_true(send(fd, &done, sizeof(done), MSG_NOSIGNAL) > 0);
}

/* A daemon of one client, in a process of its own. */
static pid_t serve(char path[64], enum daemon kind)
{
	struct sockaddr_un a = {.sun_family = AF_UNIX};
	char request[256];
	int fd, client;
	pid_t pid;

	snprintf(path, 64, "/tmp/ringfence-cli.%d", (int)getpid());
	unlink(path);
	snprintf(a.sun_path, sizeof(a.sun_path), "%s", path);
	fd = socket(AF_UNIX, SOCK_SEQPACKET, 0);
	assert_true(fd >= 0 && !bind(fd, (struct sockaddr *)&a, sizeof(a)) && !listen(fd, 1));
	pid = fork();
	assert_true(pid >= 0);
	if (!pid) {
		client = accept(fd, NULL, NULL);
		if (recv(client, request, sizeof(request), 0) > 0)
			answer(client, kind);
		/* until the client has gone */
		if (kind != CLOSES)
			(void)!recv(client, request, sizeof(request), 0);
		_exit(0);
	}
	close(fd);
	tool.socket = path;
	return pid;
}

static void control_socket(void **state)
{
	static const struct {
		enum daemon kind;
		int code;
		const char *words;
	} t[] = {
		{SILENT, RF_EXIT_UNREACHABLE, "did not answer"},
		{CLOSES, RF_EXIT_UNREACHABLE, "closed the connection"},
		{NOISE, RF_EXIT_UNREACHABLE, "another version"},
		{SHORT, RF_EXIT_UNREACHABLE, "another version"},
		{NEWER, RF_EXIT_UNREACHABLE, "another version"},
		{NO_ROWS, RF_EXIT_NO_SUCH, "is not configured"},
		{ENDLESS_TEXT, RF_EXIT_NO, "xxx"},
	};
	struct rf_ctl_lease v;
	char path[64];
	size_t i;
	pid_t pid;

	(void)state;
	for (i = 0; i < sizeof(t) / sizeof(t[0]); i++) {
		pid = serve(path, t[i].kind);
		said[0] = 0;
		assert_int_equal(control_get_lease("vol0", &v, false), t[i].code);
		assert_non_null(strstr(said, t[i].words));
		assert_int_equal(waitpid(pid, NULL, 0), pid);
		unlink(path);
	}
	assert_int_equal(control_get_lease("vol0", &v, false), RF_EXIT_UNREACHABLE);
	assert_non_null(strstr(said, "Check that ringfenced is running"));
}

/* Every text of a row ends, whatever was sent. */
static void status_strings_are_terminated(void **state)
{
	struct rf_ctl_lease v;
	char path[64];
	pid_t pid = serve(path, ENDLESS_ROW);

	(void)state;
	assert_int_equal(control_get_lease("vol0", &v, false), 0);
	assert_int_equal(strnlen(v.owner_host, sizeof(v.owner_host)), sizeof(v.owner_host) - 1);
	assert_int_equal(strnlen(v.driver, sizeof(v.driver)), sizeof(v.driver) - 1);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	unlink(path);
}

static void long_names(void **state)
{
	struct rf_ctl_request request;
	char name[RF_NAME_BYTES + 1];

	(void)state;
	memset(name, 'n', sizeof(name));
	name[RF_NAME_BYTES] = 0;
	assert_int_equal(control_init_request(&request, RF_CTL_VOLUME, name),
			 RF_EXIT_BAD_VALUE);
	name[RF_NAME_BYTES - 1] = 0;
	assert_int_equal(control_init_request(&request, RF_CTL_VOLUME, name), 0);
}

/* A fast disk gets the profile fast; every disk up to a limit gets what fits it. */
static void recommended_timings_are_valid(void **state)
{
	struct rf_timing fast, to;
	uint32_t r_us;

	(void)state;
	assert_true(rf_timing_profile("fast", &fast));
	assert_true(recommend_timing(&to, &fast, recommend_disk_rtt_us(1000), 500));
	assert_memory_equal(&to, &fast, sizeof(to));
	for (r_us = 1; r_us < 60000000; r_us = r_us * 3 / 2 + 1) {
		assert_true(recommend_timing(&to, &fast, r_us, 100000));
		assert_true(to.heartbeat_ms * 1000ull >= 4ull * r_us);
		assert_int_equal(to.grace_ms, fast.grace_ms);
		assert_int_equal(rf_timing_check(&to, r_us), RF_TIMING_OK);
	}
	assert_false(recommend_timing(&to, &fast, 2000000000, 1000));
	assert_int_equal(recommend_disk_rtt_us(UINT32_MAX), UINT32_MAX);
	assert_int_equal(recommend_disk_rtt_us(7), 7 * RECOMMEND_HEADROOM);
}

/* What was measured, against what each profile bears. */
static void counts_false_failovers(void **state)
{
	struct stall_histograms q = {.has_peers = true};
	struct rf_histogram before;
	struct false_failovers n;

	(void)state;
	rf_histogram_add(&q.host, 9000000);
	rf_histogram_add(&q.disk, 1000000);
	assert_int_equal(recommend_profile(&q, 1000), RF_PROFILE_FLASH);
	assert_int_equal(recommend_profile(&q, 120000),
			 RF_PROFILE_FAST); /* lease >= 3 HB + 2 R */
	q.has_peers = false;
	assert_int_equal(recommend_profile(&q, 1000), RF_PROFILE_FAST);
	rf_histogram_add(&q.host, 60000000); /* a pause of 60 ms */
	rf_histogram_add(&q.network, 2000000000);
	n = estimate_false_failovers(&rf_timing_profiles[RF_PROFILE_FLASH].timing, &q);
	assert_true(n.host == 1 && !n.disk && n.network == 1);
	n = estimate_false_failovers(&rf_timing_profiles[RF_PROFILE_FAST].timing, &q);
	assert_true(!n.host && !n.disk && n.network == 1);
	assert_int_equal(recommend_profile(&q, 1000), RF_PROFILE_SAN);
	before = q.network;
	rf_histogram_add(&q.network, 300000000000);
	assert_int_equal(recommend_profile(&q, 1000), RF_PROFILES);
	subtract_histogram(&q.network, &before);
	assert_false(is_histogram_empty(&q.network));
	subtract_histogram(&q.network, &q.network);
	assert_true(is_histogram_empty(&q.network));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parses_durations),
		cmocka_unit_test(parses_numbers),
		cmocka_unit_test(walk_covers_the_area),
		cmocka_unit_test(rule_as_text),
		cmocka_unit_test(the_manual_has_each_rule),
		cmocka_unit_test(recommended_timings_are_valid),
		cmocka_unit_test(counts_false_failovers),
		cmocka_unit_test(control_socket),
		cmocka_unit_test(status_strings_are_terminated),
		cmocka_unit_test(long_names),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
