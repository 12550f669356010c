/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests how a series of slot reads proves that an incarnation of a node has stopped writing. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "tools/cli/lib/fence/node_stopped.h"
#include "daemon/lib/format/assert.h"
#include "daemon/lib/format/timing.h"

void rf_assert_failed(const char *what, const char *file, int line)
{
	printf("%s at %s:%d\n", what, file, line);
	abort();
}

#define LIFE 0x1234u
#define MS RF_MS_NS

static struct rf_timing fast(void)
{
	struct rf_timing t;

	assert_true(rf_timing_profile("fast", &t));
	return t;
}

static struct rf_slot slot(uint64_t seq)
{
	struct rf_slot s = {.seq = seq, .incarnation = LIFE, .state = RF_SLOT_JOINED};

	rf_bit_set(s.gate_open, 0, true);
	return s;
}

static struct node_stopped begun(uint64_t seq, uint64_t at_ns)
{
	struct rf_timing t = fast();
	struct rf_slot s = slot(seq);
	struct node_stopped v;

	node_stopped_begin(&v, &t, &s, 7, at_ns);
	return v;
}

/* A reading that took no time. */
static enum node_stopped_method look(struct node_stopped *v, const struct rf_slot *s,
				     uint64_t ms)
{
	return node_stopped_update(v, s, ms * MS, ms * MS);
}

/* (lease + hold)(1 + 1 %) + grace: a leader may renew late within the hold time */
static void expiry_covers_lease_hold_and_grace(void **state)
{
	struct rf_timing t = fast();

	(void)state;
	assert_int_equal(node_stopped_expiry_ns(&t, 0), 1715 * MS);
	assert_int_equal(node_stopped_expiry_ns(&t, 190), (1715 - 200 + 190000) * MS);
	assert_true(node_stopped_expiry_ns(&t, 0) > rf_timing_expiry_ns(&t));
}

static void unchanged_slot_expires(void **state)
{
	struct node_stopped v = begun(10, 1000 * MS);
	struct rf_slot s = slot(10);

	(void)state;
	assert_int_equal(look(&v, &s, 2714), STOP_UNVERIFIED);
	/* begun before the time was up: may show an earlier state */
	assert_int_equal(node_stopped_update(&v, &s, 2714 * MS, 9000 * MS), STOP_UNVERIFIED);
	assert_int_equal(look(&v, &s, 2715), STOP_LEASE_EXPIRED);
}

static void slot_change_restarts_the_wait(void **state)
{
	struct node_stopped v = begun(10, 1000 * MS);
	struct rf_slot s = slot(11);

	(void)state;
	/* counted from the end of the reading that showed it first */
	assert_int_equal(node_stopped_update(&v, &s, 2000 * MS, 2500 * MS), STOP_UNVERIFIED);
	assert_int_equal(look(&v, &s, 4214), STOP_UNVERIFIED);
	assert_int_equal(look(&v, &s, 4215), STOP_LEASE_EXPIRED);
	/* also backwards: a disk that missed a write */
	s.seq = 10;
	assert_int_equal(look(&v, &s, 9000), STOP_UNVERIFIED);
}

static void ack_needs_incarnation_and_closed_gates(void **state)
{
	struct node_stopped v = begun(10, 0);
	struct rf_slot s = slot(11);

	(void)state;
	s.order_seq = 7;
	s.health = RF_HEALTH_STOPPED;
	assert_int_equal(look(&v, &s, 1), STOP_UNVERIFIED); /* a gate is open */
	rf_bit_set(s.gate_open, 0, false);
	rf_bit_set(s.gate_open, 200, true);
	assert_int_equal(look(&v, &s, 2), STOP_UNVERIFIED);
	rf_bit_set(s.gate_open, 200, false);
	s.order_seq = 6;
	assert_int_equal(look(&v, &s, 3), STOP_UNVERIFIED); /* another order */
	s.order_seq = 7;
	s.health = 0;
	assert_int_equal(look(&v, &s, 4), STOP_UNVERIFIED); /* not stopped */
	s.health = RF_HEALTH_STOPPED;
	s.incarnation++;
	assert_int_equal(look(&v, &s, 5), STOP_UNVERIFIED); /* another incarnation */
	s.incarnation--;
	assert_int_equal(look(&v, &s, 6), STOP_ACKNOWLEDGED);
}

static void left_cleanly(void **state)
{
	struct node_stopped v = begun(10, 0);
	struct rf_slot s = slot(11);

	(void)state;
	rf_bit_set(s.gate_open, 0, false);
	s.state = RF_SLOT_FREE;
	assert_int_equal(look(&v, &s, 1), STOP_CLEAN_EXIT);
	s.incarnation++; /* somebody else left */
	assert_int_equal(look(&v, &s, 2), STOP_UNVERIFIED);
}

/* CASES 18: the next incarnation neither shortens nor cancels the wait for the old one. */
static void later_incarnation(void **state)
{
	struct node_stopped v = begun(10, 0);
	struct rf_slot s = slot(5000);

	(void)state;
	s.incarnation++;
	rf_bit_set(s.gate_open, 0, false);
	assert_int_equal(look(&v, &s, 1700), STOP_UNVERIFIED);
	assert_true(v.has_later_incarnation);
	s.seq++; /* it lives; that says nothing of the old one */
	assert_int_equal(look(&v, &s, 1715), STOP_UNVERIFIED);
	assert_int_equal(look(&v, &s, 3414), STOP_UNVERIFIED);
	assert_int_equal(look(&v, &s, 3415), STOP_LEASE_EXPIRED);
}

/* A ghost of the old incarnation over the new one's slot: it moved once more. */
static void delayed_write_of_old_incarnation(void **state)
{
	struct node_stopped v = begun(10, 0);
	struct rf_slot old = slot(11), new = slot(5000);

	(void)state;
	new.incarnation++;
	assert_int_equal(look(&v, &new, 100), STOP_UNVERIFIED);
	assert_int_equal(look(&v, &old, 1000), STOP_UNVERIFIED);
	assert_int_equal(look(&v, &old, 2714), STOP_UNVERIFIED);
	assert_int_equal(look(&v, &new, 2714), STOP_UNVERIFIED);
	assert_int_equal(look(&v, &new, 4428), STOP_UNVERIFIED);
	assert_int_equal(look(&v, &new, 4429), STOP_LEASE_EXPIRED);
}

static void a_gate_that_does_not_drain(void **state)
{
	struct node_stopped v = begun(10, 0);
	struct rf_slot s = slot(11);

	(void)state;
	s.health = RF_HEALTH_STOPPED | RF_HEALTH_UNDRAINED;
	assert_int_equal(look(&v, &s, 1), STOP_UNVERIFIED);
	assert_true(v.drain_failed);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(expiry_covers_lease_hold_and_grace),
		cmocka_unit_test(unchanged_slot_expires),
		cmocka_unit_test(slot_change_restarts_the_wait),
		cmocka_unit_test(ack_needs_incarnation_and_closed_gates),
		cmocka_unit_test(left_cleanly),
		cmocka_unit_test(later_incarnation),
		cmocka_unit_test(delayed_write_of_old_incarnation),
		cmocka_unit_test(a_gate_that_does_not_drain),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
