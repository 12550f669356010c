/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests what daemon/control/fence_text.c reports as the weakest part of a volume's fence. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "ringfence/fence.h"
#include "daemon/control/status.h"

#define STORAGE RF_FENCE_CAN_EVICT
#define GATE (RF_FENCE_CAN_DEADLINE | RF_FENCE_CAN_DRAIN)

static void begins(const char *driver, uint32_t can, const char *words)
{
	const char *text = rf_status_describe_fence(driver, can);

	if (strncmp(text, words, strlen(words)) != 0)
		fail_msg("driver %s can %u: \"%s\"", driver ? driver : "-", can, text);
}

/* What is in force, by name; what it can do is that of all fences of the volume together. */
static void reports_weakest_fence(void **state)
{
	(void)state;
	begins("reservation", STORAGE, "storage: The array rejects");
	begins("reservation", STORAGE | RF_FENCE_UNTESTED, "storage: A reservation is in use");
	begins("reservation", STORAGE | GATE | RF_FENCE_UNTESTED,
	       "storage and host gate: A reservation");
	begins("reservation", STORAGE | GATE | RF_FENCE_DEFECT,
	       "storage: The array can let stale writes pass.");
	begins("reservation", STORAGE | RF_FENCE_DEFECT | RF_FENCE_LOSES_KEYS,
	       "storage: A reservation is in use, but stale writes can pass after a restart");
	begins("reservation", STORAGE | GATE, "storage and host gate: ");
	begins("target", STORAGE | RF_FENCE_CAN_DRAIN, "target: ");
	begins("gate", GATE, "host gate: ");
	begins("gate", RF_FENCE_CAN_DEADLINE, "host gate without drain: ");
	begins("gate", GATE | RF_FENCE_DEADLINE_ONLY, "host gate (dm-flakey): ");
	begins("reservation", 0, "unknown: ");
}

/* Rule PROVEN: a reservation that was not verified counts for nothing, whatever it could do. */
static void reports_only_effective_protection(void **state)
{
	static const char *const advisory[] = {NULL, "", "none", "expiry"};

	(void)state;
	begins("gate", STORAGE | GATE, "host gate: ");
	assert_false(rf_status_fences_at_storage("gate",
						 STORAGE | GATE)); /* and no watchdog rests */
	assert_true(rf_status_fences_at_storage("reservation", STORAGE | GATE));
	assert_false(rf_status_fences_at_storage("reservation", 0));
	for (size_t i = 0; i < sizeof(advisory) / sizeof(*advisory); i++)
		begins(advisory[i], STORAGE | GATE, "advisory only: ");
}

/* Others count with the grace: a host that may hold a write for longer says so. */
static void describes_inflight_time(void **state)
{
	char text[RF_CTL_TEXT_BYTES] = "";

	(void)state;
	assert_false(
		rf_status_describe_inflight(text, sizeof(text), "gate", GATE, false, 2000));
	assert_true(rf_status_describe_inflight(
		text, sizeof(text), "gate", GATE | 190u << RF_FENCE_HOLDS_SHIFT, false, 2000));
	assert_non_null(strstr(
		text, "for 190 s. Other nodes wait only for the grace period of 2000 ms"));
	assert_true(rf_status_describe_inflight(
		text, sizeof(text), "gate", GATE | 190u << RF_FENCE_HOLDS_SHIFT, true, 2000));
	assert_non_null(strstr(text, "for 190 s. Other nodes wait that long"));
	assert_true(rf_status_describe_inflight(
		text, sizeof(text), "gate", GATE | RF_FENCE_HOLDS_EVER << RF_FENCE_HOLDS_SHIFT,
		true, 2000));
	assert_non_null(strstr(text, "indefinitely. This node therefore does not campaign"));
	assert_true(rf_status_describe_inflight(text, sizeof(text), "gate",
						GATE | RF_FENCE_AT_GATE | RF_FENCE_UNSAFE,
						false, 2000));
	assert_non_null(strstr(text, "may delay a write below the gate indefinitely"));
	/* the storage refuses it when it comes */
	assert_false(rf_status_describe_inflight(text, sizeof(text), "reservation",
						 STORAGE | GATE | 190u << RF_FENCE_HOLDS_SHIFT,
						 false, 2000));
	begins("gate", GATE | 190u << RF_FENCE_HOLDS_SHIFT, "host gate: ");
}

/* For how long others wait for it, by fence and by the setting gate-flight. */
static void inflight_time_that_peers_wait(void **state)
{
	const uint32_t finite = GATE | 190u << RF_FENCE_HOLDS_SHIFT;
	const uint32_t ever = GATE | RF_FENCE_HOLDS_EVER << RF_FENCE_HOLDS_SHIFT;

	(void)state;
	assert_int_equal(rf_status_max_inflight_s(RF_FENCED_GATE, finite), 190);
	assert_int_equal(rf_status_max_inflight_s(RF_FENCED_GATE, ever), RF_FENCE_HOLDS_EVER);
	assert_int_equal(
		rf_status_max_inflight_s(RF_FENCED_GATE, finite | RF_FENCE_HOLDS_ACCEPTED), 0);
	assert_int_equal(rf_status_max_inflight_s(RF_FENCED_RESERVATION_GATE, finite), 0);
}

/* Of two hosts, can each stop the writes of the other should its daemon hang? */
static void hosts_with_different_fences(void **state)
{
	static const struct {
		uint32_t there, here;
		const char *says; /* which of them cannot be stopped */
	} t[] = {
		{RF_FENCED_TARGET, RF_FENCED_TARGET, NULL},
		{RF_FENCED_GATE, RF_FENCED_RESERVATION_GATE, "If this host hangs"},
		{RF_FENCED_RESERVATION, RF_FENCED_RESERVATION_GATE, NULL},
		{RF_FENCED_TARGET_GATE, RF_FENCED_GATE, "If that node hangs"},
		{RF_FENCED_UNKNOWN, RF_FENCED_GATE, NULL},
		{RF_FENCED_EXPIRY, RF_FENCED_EXPIRY, NULL},
		{RF_FENCED_TARGET, RF_FENCED_RESERVATION, "If that node hangs"},
		{RF_FENCED_TARGET, RF_FENCED_GATE, "If that node hangs"},
		{RF_FENCED_EXPIRY, RF_FENCED_GATE, "If that node hangs"},
		{RF_FENCED_GATE, RF_FENCED_RESERVATION, "If this host hangs"},
		{RF_FENCED_EXPIRY, RF_FENCED_RESERVATION, "If this host hangs"},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(t) / sizeof(*t); i++) {
		char text[RF_CTL_TEXT_BYTES] = "";
		bool differs = rf_status_describe_mismatch(text, sizeof(text), 2, "b",
							   t[i].there, t[i].here);

		if (differs != !!t[i].says || (t[i].says && !strstr(text, t[i].says)))
			fail_msg("fence %u there, %u here: \"%s\"", t[i].there, t[i].here,
				 text);
		assert_true(strlen(text) + 1 < sizeof(text));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(reports_weakest_fence),
		cmocka_unit_test(reports_only_effective_protection),
		cmocka_unit_test(describes_inflight_time),
		cmocka_unit_test(inflight_time_that_peers_wait),
		cmocka_unit_test(hosts_with_different_fences),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
