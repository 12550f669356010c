/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The server as it runs on a host of its own: on TCP, here of 127.0.0.1, in the background. */
#ifndef RF_TESTS_UNIT_NBDKIT_TCP_H
#define RF_TESTS_UNIT_NBDKIT_TCP_H

#include "lab.h"

uint16_t lab_port(void); /* that nobody listens on */
/* options: more of nbdkit's. Its pid: it is no child of this process. */
pid_t lab_background(const struct lab *lab, uint16_t port, const char *options);

#endif
