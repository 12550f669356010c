/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * CALL(type, name, arguments) defines the simulated version of a library call. The linker
 * redirects the daemon's calls of name() to __wrap_name(). build.mk finds the names by
 * searching for CALL at the start of a line. The variable `running` points to the calling
 * machine.
 */
#ifndef RF_TESTS_SIM_DAEMON_CALLS_H
#define RF_TESTS_SIM_DAEMON_CALLS_H

#include "daemon_sim.h"

#define CALL(type, name, ...)                                                   \
	__attribute__((visibility("default"))) type __wrap_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__)

#endif
