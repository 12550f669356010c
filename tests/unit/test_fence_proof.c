/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests which evidence proves that the application on an unresponsive node can no longer write.
 * An expired lease is proof only if a gate enforces it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "tools/cli/lib/fence/volume_proof.h"
#include "daemon/lib/format/assert.h"

void rf_assert_failed(const char *what, const char *file, int line)
{
	printf("%s at %s:%d\n", what, file, line);
	abort();
}

#define VOLUME 9u
#define LIFE 0x1234u
#define LED 5u /* the epoch that it led in */

static struct rf_slot slot(uint32_t fenced, uint64_t incarnation)
{
	struct rf_slot s = {.incarnation = incarnation,
			    .state = RF_SLOT_JOINED,
			    .boot_id = {1},
			    .host = "a"};

	rf_fence_kinds_set(&s.fenced, VOLUME, fenced);
	return s;
}

/* Silent, with that fence, and nobody has led after it. */
static struct proof_facts silent(uint32_t fenced)
{
	struct proof_facts f = {.volume = VOLUME, .claims_known = true, .claimed_epoch = LED};

	f.old_slot = slot(fenced, LIFE);
	rf_bit_set(f.old_slot.gate_open, VOLUME, true);
	f.current_slot = f.old_slot;
	return f;
}

/* Another node has led later, and shut out others by an abort. by: its fence. */
static struct proof_facts followed(uint32_t fenced, uint32_t by)
{
	struct proof_facts f = silent(fenced);

	f.excluding_entry.epoch = LED + 1;
	f.owner_known = true;
	f.owner = slot(by, LIFE + 1);
	return f;
}

static void expiry_is_proof_only_for_a_gate(void **state)
{
	static const enum proof of[RF_FENCED_LAST + 1] = {[RF_FENCED_GATE] = PROOF_DEADLINE};

	(void)state;
	for (uint32_t i = 0; i <= RF_FENCED_LAST; i++) {
		struct proof_facts f = silent(i);

		assert_int_equal(proof_evaluate(&f), of[i]);
	}
}

static void the_deadline_of_an_unsafe_gate_is_no_proof(void **state)
{
	struct proof_facts f = silent(RF_FENCED_GATE);

	(void)state;
	f.old_slot.health |= RF_HEALTH_UNSAFE;
	assert_int_equal(proof_evaluate(&f), PROOF_NONE);
}

static void nothing_was_open(void **state)
{
	struct proof_facts f = silent(RF_FENCED_TARGET);

	(void)state;
	rf_bit_set(f.old_slot.gate_open, VOLUME, false);
	rf_bit_set(f.old_slot.gate_open, VOLUME + 1, true);
	assert_int_equal(proof_evaluate(&f), PROOF_NOT_OPEN);
	/* the first word of an incarnation is that all may be open: one that never ran led
	 * nothing */
	f = silent(RF_FENCED_TARGET);
	f.claimed_epoch = 0;
	assert_int_equal(proof_evaluate(&f), PROOF_NOT_OPEN);
	f.claims_known = false;
	assert_int_equal(proof_evaluate(&f), PROOF_NONE);
}

/* Rule SAME_METHOD. */
static void abort_needs_the_same_fence(void **state)
{
	static const struct {
		uint32_t fenced, by;
		enum proof proof;
	} t[] = {
		{RF_FENCED_TARGET, RF_FENCED_TARGET, PROOF_ABORTED},
		{RF_FENCED_TARGET, RF_FENCED_UNKNOWN, PROOF_ABORTED},
		{RF_FENCED_TARGET, RF_FENCED_RESERVATION, PROOF_NONE},
		{RF_FENCED_RESERVATION, RF_FENCED_RESERVATION, PROOF_ABORTED},
		{RF_FENCED_RESERVATION, RF_FENCED_TARGET, PROOF_NONE},
		{RF_FENCED_EXPIRY, RF_FENCED_RESERVATION, PROOF_ABORTED},
		{RF_FENCED_EXPIRY, RF_FENCED_TARGET, PROOF_NONE},
		{RF_FENCED_EXPIRY, RF_FENCED_UNKNOWN, PROOF_NONE},
		{RF_FENCED_UNKNOWN, RF_FENCED_TARGET, PROOF_ABORTED},
	};

	(void)state;
	for (size_t i = 0; i < sizeof(t) / sizeof(*t); i++) {
		struct proof_facts f = followed(t[i].fenced, t[i].by);

		if (proof_evaluate(&f) != t[i].proof)
			fail_msg("fence %u, shut out by %u: %s", t[i].fenced, t[i].by,
				 proof_name(proof_evaluate(&f)));
	}
}

/* Rule SAME_POINT. */
static void an_abort_at_another_server_is_no_proof(void **state)
{
	struct proof_facts f = followed(RF_FENCED_TARGET, RF_FENCED_TARGET);

	(void)state;
	f.id.server = f.owner_id.server = 7;
	assert_int_equal(proof_evaluate(&f), PROOF_ABORTED);
	f.owner_id.server = 8;
	assert_int_equal(proof_evaluate(&f), PROOF_NONE);
}

static void only_a_reservation_outlives_a_clean_close(void **state)
{
	(void)state;
	for (uint32_t kind = 0; kind <= RF_FENCED_LAST; kind++)
		assert_int_equal(proof_needs_takeover(kind), kind == RF_FENCED_RESERVATION);
}

/* Without its own claims nobody can say that the other epoch was a later one. */
static void later_epoch_needs_known_claims(void **state)
{
	struct proof_facts f = followed(RF_FENCED_TARGET, RF_FENCED_TARGET);

	(void)state;
	f.claims_known = false;
	assert_int_equal(proof_evaluate(&f), PROOF_NONE);
}

static void next_incarnation_as_proof(void **state)
{
	struct proof_facts f = silent(RF_FENCED_TARGET);

	(void)state;
	f.current_slot = slot(RF_FENCED_TARGET, LIFE + 1);
	assert_int_equal(proof_evaluate(&f), PROOF_NEXT_INCARNATION);
	/* its first word, before it has revoked anything */
	rf_bit_set(f.current_slot.gate_open, VOLUME, true);
	assert_int_equal(proof_evaluate(&f), PROOF_NONE);

	/* it was given another fence: nobody has told the target */
	f.current_slot = slot(RF_FENCED_EXPIRY, LIFE + 1);
	assert_int_equal(proof_evaluate(&f), PROOF_NONE);

	/* on the same boot the application may have outlived its daemon */
	f = silent(RF_FENCED_EXPIRY);
	f.current_slot = slot(RF_FENCED_EXPIRY, LIFE + 1);
	assert_int_equal(proof_evaluate(&f), PROOF_NONE);
	f.current_slot.boot_id[0] = 2;
	assert_int_equal(proof_evaluate(&f), PROOF_NEXT_INCARNATION);
	strcpy(f.current_slot.host,
	       "b"); /* another machine with its id: the first one may live */
	assert_int_equal(proof_evaluate(&f), PROOF_NONE);
}

static void watchdog_reset_as_proof(void **state)
{
	struct proof_facts f = silent(RF_FENCED_EXPIRY);

	(void)state;
	f.was_reset = true;
	assert_int_equal(proof_evaluate(&f), PROOF_RESET);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(expiry_is_proof_only_for_a_gate),
		cmocka_unit_test(the_deadline_of_an_unsafe_gate_is_no_proof),
		cmocka_unit_test(nothing_was_open),
		cmocka_unit_test(abort_needs_the_same_fence),
		cmocka_unit_test(an_abort_at_another_server_is_no_proof),
		cmocka_unit_test(only_a_reservation_outlives_a_clean_close),
		cmocka_unit_test(later_epoch_needs_known_claims),
		cmocka_unit_test(next_incarnation_as_proof),
		cmocka_unit_test(watchdog_reset_as_proof),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
