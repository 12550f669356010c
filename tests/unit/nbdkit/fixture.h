/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The one lab of a test program, made anew for each test. */
#ifndef RF_TESTS_UNIT_NBDKIT_FIXTURE_H
#define RF_TESTS_UNIT_NBDKIT_FIXTURE_H

#include "lab.h"

/* incarnations */
#define A 0x1111111111111111ull
#define B 0x2222222222222222ull
#define C 0x3333333333333333ull

extern struct lab lab;

int setup(void **state);       /* with one quorum disk */
int setup_three(void **state); /* with three */
int teardown(void **state);
/* What may not be refused. */
struct nbd_handle *require_connection(struct nbd_handle *h);

#endif
