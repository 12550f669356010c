/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides the cmocka fixture that creates a new lab (lab.h) for each test. */
#ifndef RF_TESTS_UNIT_NBDKIT_FIXTURE_H
#define RF_TESTS_UNIT_NBDKIT_FIXTURE_H

#include "lab.h"

/* The tests use these values as incarnations. */
#define A 0x1111111111111111ull
#define B 0x2222222222222222ull
#define C 0x3333333333333333ull

extern struct lab lab;

int setup(void **state);       /* Creates a lab with one quorum disk. */
int setup_three(void **state); /* Creates a lab with three quorum disks. */
int teardown(void **state);
/* Returns `h`, and fails the test if the server rejected the connection. */
struct nbd_handle *require_connection(struct nbd_handle *h);

#endif
