/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the encoding of the service records, and their place in a state half. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "daemon/lib/area/service_log.h"
#include "daemon/lib/format/state_half.h"
#include "support.h"

#define HALF_BYTES 8192u

static uint8_t buffer[RF_ANNEX_HEAD_BYTES + HALF_BYTES - RF_RECORD_BYTES];
static struct rf_service_log records;

static int empty_records(void **state)
{
	(void)state;
	records = (struct rf_service_log){buffer, 0, sizeof(buffer)};
	return 0;
}

static int add(enum rf_service_action action, const char *service, const char *text)
{
	struct rf_service_event e = {
		.unix_ns = 0x0102, .epoch = 7, .node = 2, .action = action};

	strcpy(e.service, service);
	strcpy(action ? e.user : e.state, action ? "ann" : "running");
	strcpy(e.text, text);
	return rf_service_log_add(&records, &e);
}

static void expect_stop(const char *service, enum rf_service_action action, const char *text)
{
	struct rf_service_event e;

	assert_int_equal(rf_service_log_check(&records), 0);
	assert_true(rf_service_log_find_stop(&records, service, &e));
	assert_int_equal(e.action, action);
	assert_string_equal(e.service, service);
	assert_string_equal(e.text, text);
}

static bool is_stopped(const char *service)
{
	return rf_service_log_find_stop(&records, service, &(struct rf_service_event){0});
}

static void a_stop_has_the_documented_bytes(void **state)
{
#define REQUEST "\2\1\0\0\0\0\0\0\7\0\0\0\0\0\0\0\2\3\2\0\3\3dbannwhy"
	static const char expected[] = "\1\1\3\2db" REQUEST REQUEST;

	(void)state;
	assert_int_equal(add(RF_ACTION_UNMOUNT, "db", "why"), 0);
	assert_int_equal(records.bytes, sizeof(expected) - 1);
	assert_memory_equal(buffer, expected, records.bytes);
}

static void a_start_removes_only_its_own_stop(void **state)
{
	(void)state;
	add(RF_ACTION_STOP, "db", "restore");
	add(RF_ACTION_STOP, "db2", "copy");
	add(RF_ACTION_STOP, "web", "first");
	add(RF_ACTION_UNMOUNT, "web", "second");
	add(RF_ACTION_MOVE, "", "");
	add(RF_ACTION_START, "db2", "");
	add(RF_ACTION_START, "d", "");
	expect_stop("db", RF_ACTION_STOP, "restore");
	expect_stop("web", RF_ACTION_UNMOUNT, "second");
	assert_false(is_stopped("db2"));
	add(RF_ACTION_START, "", "");
	assert_false(is_stopped("db") || is_stopped("web"));
}

static void events_displace_the_oldest_but_no_stop(void **state)
{
	struct rf_service_event e;
	unsigned next = 1000;
	char text[16];

	(void)state;
	add(RF_ACTION_STOP, "db", "restore");
	for (unsigned i = 1; i <= next; i++) {
		sprintf(text, "%u", i);
		assert_int_equal(add(RF_ACTION_NONE, "web", text), 0);
	}
	expect_stop("db", RF_ACTION_STOP, "restore");
	for (uint32_t at = 0; rf_service_log_next(&records, &at, &e); next--) {
		sprintf(text, "%u", next);
		assert_string_equal(e.text, text);
	}
	/* 8,088 bytes hold the stop in 40 bytes, "1000" in 36, and 228 events in 35 each. */
	assert_int_equal(1000 - next, 229);
}

static void the_stops_are_limited_to_the_state_record(void **state)
{
	char name[RF_NAME_BYTES];

	(void)state;
	for (unsigned i = 0; i < 7; i++) {
		sprintf(name, "%063u", i);
		assert_int_equal(add(RF_ACTION_STOP, name, "why"), i < 6 ? 0 : -ENOSPC);
	}
	assert_false(is_stopped(name));
	sprintf(name, "%063u", 0);
	assert_int_equal(add(RF_ACTION_UNMOUNT, name, "again"), 0);
	records.bytes = RF_ANNEX_HEAD_BYTES;
	expect_stop(name, RF_ACTION_UNMOUNT, "");
}

/* A payload can leave any room. A later event must not become the reason of a stop. */
static void the_records_can_be_cut_anywhere_after_the_stops(void **state)
{
	for (uint32_t cut = 2 + 5 + 4; cut < 120; cut++) {
		struct rf_service_event e;

		empty_records(state);
		add(RF_ACTION_STOP, "db", "restore");
		add(RF_ACTION_UNMOUNT, "web", "copy");
		records.bytes = cut;
		add(RF_ACTION_NONE, "mail", "event");
		expect_stop("web", RF_ACTION_UNMOUNT, cut < 11 + 32 ? "" : "copy");
		expect_stop("db", RF_ACTION_STOP, cut < 11 + 32 + 34 ? "" : "restore");
		assert_true(rf_service_log_next(&records, &(uint32_t){0}, &e));
		assert_string_equal(e.text, "event");
	}
}

static void invalid_records_are_never_empty(void **state)
{
	static const struct {
		const char *data;
		uint32_t bytes;
		int error;
	} cases[] = {{"\xff", 1, -ENODATA},      {"\2\0", 2, -EPROTONOSUPPORT},
		     {"\1", 1, -EBADMSG},        {"\1\1", 2, -EBADMSG},
		     {"\1\1\2\2d", 5, -EBADMSG}, {"\1\1\1\1d", 5, -EBADMSG},
		     {"\1\1\2\0", 4, -EBADMSG},  {"\1\2\2\1d", 5, -EBADMSG}};

	(void)state;
	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		memcpy(buffer, cases[i].data, records.bytes = cases[i].bytes);
		assert_int_equal(rf_service_log_check(&records), cases[i].error);
	}
}

static void the_annex_yields_to_the_payload(void **state)
{
	static uint8_t half[HALF_BYTES], payload[HALF_BYTES], loaded[sizeof(buffer)];

	(void)state;
	for (size_t i = 0; i < sizeof(buffer); i++)
		buffer[i] = (uint8_t)(i % 251);
	for (uint32_t length = 0; length <= HALF_BYTES - RF_RECORD_BYTES; length += 1920) {
		struct rf_state s = {.epoch = 1, .length_bytes = length};
		struct rf_newest_annex newest = {.data = loaded};

		assert_int_equal(
			rf_state_pack(half, HALF_BYTES, &s, payload, buffer, sizeof(buffer)),
			HALF_BYTES);
		assert_true(rf_state_payload_is_valid(half, HALF_BYTES, &s));
		rf_newest_annex_scan(&newest, 1, half, &s);
		assert_int_equal(newest.bytes, sizeof(buffer) - length);
		assert_memory_equal(loaded, buffer, newest.bytes);
		half[HALF_BYTES - 1] ^= 1;
		assert_false(rf_state_payload_is_valid(half, HALF_BYTES, &s));
	}
}

static void a_state_without_an_annex_keeps_the_earlier_one(void **state)
{
	static uint8_t half[HALF_BYTES];
	const struct rf_state older = {
		.epoch = 1, .version = 9, .has_annex = 1, .annex_bytes = 1, .annex = "o"};
	const struct rf_state newer = {
		.epoch = 2, .version = 9, .has_annex = 1, .annex_bytes = 1, .annex = "n"};
	struct rf_newest_annex newest = {.data = buffer};

	(void)state;
	rf_newest_annex_scan(&newest, 1, half, &(struct rf_state){.epoch = 3, .version = 10});
	rf_newest_annex_scan(&newest, 2, half, &newer);
	rf_newest_annex_scan(&newest, 2, half, &older);
	assert_false(rf_newest_annex_check_loss(&newest, 2, 3, 4));
	assert_false(rf_newest_annex_check_loss(&newest, 3, 3, 3));
	assert_int_equal(buffer[0], 'n');
	/* Node 3 has no readable half, and may have led in epoch 4. */
	assert_true(rf_newest_annex_check_loss(&newest, 3, 3, 4));
	records.bytes = newest.bytes;
	assert_int_equal(rf_service_log_check(&records), -ENODATA);
}

#define TEST(f) cmocka_unit_test_setup(f, empty_records)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_stop_has_the_documented_bytes),
		TEST(a_start_removes_only_its_own_stop),
		TEST(events_displace_the_oldest_but_no_stop),
		TEST(the_stops_are_limited_to_the_state_record),
		TEST(the_records_can_be_cut_anywhere_after_the_stops),
		TEST(invalid_records_are_never_empty),
		TEST(the_annex_yields_to_the_payload),
		TEST(a_state_without_an_annex_keeps_the_earlier_one),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
