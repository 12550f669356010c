/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * CALL(type, name, arguments): what a call of the daemon does here. The linker turns its
 * calls of name() to __wrap_name(); build.mk finds the names by this word at the beginning
 * of a line. `running` is the machine that calls.
 */
#ifndef RF_TESTS_SIM_DAEMON_CALLS_H
#define RF_TESTS_SIM_DAEMON_CALLS_H

#include "daemon_sim.h"

#define CALL(type, name, ...)                                                   \
	__attribute__((visibility("default"))) type __wrap_##name(__VA_ARGS__); \
	type __wrap_##name(__VA_ARGS__)

#endif
