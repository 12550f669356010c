/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the NBD server as in production, in the background and on TCP (127.0.0.1). */
#ifndef RF_TESTS_UNIT_NBDKIT_TCP_H
#define RF_TESTS_UNIT_NBDKIT_TCP_H

#include "lab.h"

uint16_t lab_port(void); /* Returns a loopback TCP port that is not in use. */
/*
 * Starts nbdkit with the additional `options` and returns its PID. The server is not a child of
 * the calling process.
 */
pid_t lab_background(const struct lab *lab, uint16_t port, const char *options);

#endif
