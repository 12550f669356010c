/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the parsing of a gate's status line, including counters at their maximum. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "fence/fencer/gate/dm.h"

#define MOST "18446744073709551615"

static struct rf_dm_status parse(const char *params)
{
	struct rf_dm_status s = {.exists = true};

	rf_dm_status_parse(&s, params);
	return s;
}

static void parses_gate_status(void **state)
{
	struct rf_dm_status s = parse(
		"state=open why=- epoch=7 left_ms=900 seen=7 in_flight=3 held=0 admitted=12 "
		"refused_closed=1 refused_expired=2 refused_superseded=3 refused_revoked=4 "
		"late=0 drain_us=0 checks=5 check_errors=0 inherited=0");

	(void)state;
	assert_int_equal(s.state, RF_GATE_OPEN);
	assert_int_equal(s.epoch, 7);
	assert_int_equal(s.in_flight, 3);
	assert_int_equal(s.admitted, 12);
	assert_int_equal(s.refused, 10);
	assert_int_equal(s.refused_by[RF_FENCE_REFUSED_SUPERSEDED], 3);
	/* of a newer module: what may be open counts as open */
	assert_int_equal(parse("state=ajar").state, RF_GATE_OPEN);
}

/* The kernel counts in 64 bits: the longest line that it can print is read whole. */
static void counters_at_maximum(void **state)
{
	struct rf_dm_status s = parse(
		"state=draining why=superseded epoch=" MOST " left_ms=" MOST " seen=" MOST
		" in_flight=" MOST " held=4294967295 admitted=" MOST " refused_closed=0"
		" refused_expired=0 refused_superseded=0 refused_revoked=" MOST " late=" MOST
		" drain_us=" MOST " checks=" MOST " check_errors=" MOST " inherited=1");

	(void)state;
	assert_int_equal(s.state, RF_GATE_SHUTTING);
	assert_string_equal(s.close_reason, "superseded");
	assert_true(s.epoch == UINT64_MAX && s.highest_epoch == UINT64_MAX);
	assert_true(s.in_flight == UINT64_MAX && s.admitted == UINT64_MAX);
	assert_int_equal(s.held, UINT32_MAX);
	assert_true(s.refused == UINT64_MAX);
}

/* In a reply there are 32 bits: cut, 2^32 writes in flight would be none. */
static void inflight_writes_never_read_as_zero(void **state)
{
	uint32_t n = 0;

	(void)state;
	assert_int_equal(rf_dm_clamp_count(0), 0);
	assert_int_equal(rf_dm_clamp_count(UINT32_MAX - 1ull), UINT32_MAX - 1);
	assert_int_equal(rf_dm_clamp_count(UINT32_MAX), UINT32_MAX);
	assert_int_equal(rf_dm_clamp_count(1ull << 32), UINT32_MAX);
	assert_true(rf_dm_parse_revoke_reply("drained", &n));
	assert_false(rf_dm_parse_revoke_reply("draining 2", &n));
	assert_int_equal(n, 2);
	assert_false(rf_dm_parse_revoke_reply("draining 4294967296", &n));
	assert_int_equal(n, UINT32_MAX);
	assert_false(rf_dm_parse_revoke_reply("", &n));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parses_gate_status),
		cmocka_unit_test(counters_at_maximum),
		cmocka_unit_test(inflight_writes_never_read_as_zero),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
