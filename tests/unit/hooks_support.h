/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides a real hook runner that runs test scripts, and records its reports. */
#ifndef RF_TESTS_UNIT_HOOKS_SUPPORT_H
#define RF_TESTS_UNIT_HOOKS_SUPPORT_H

#include <stdint.h>
#include <sys/stat.h>

#include "daemon/hooks/protocol.h"

#define LIMIT_MS 10000

extern char dir[64], hooks_dir[96], err[512];
extern struct rf_hooks *hooks;
extern struct rf_hooks_config config;
extern const struct rf_hooks_ops ops;

extern struct hooks_fixture {
	/* Holds one line per report, such as "done 3 5 0", "quiet 0 5" or "line FROM: TEXT". */
	char text[65536];
	unsigned done, quiet, health, died;
} test_env;

int setup(void **state);
int teardown(void **state);
uint64_t now_ms(void);
/*
 * Processes reports until *what reaches `count` or, if `what` is NULL, until a report contains
 * `text`. Fails the test on timeout.
 */
void wait_for_hooks(const unsigned *what, unsigned count, const char *text);
bool output_contains(const char *what);
void write_hook_script(const char *name, mode_t mode, const char *body);
void start_hook_runner(void);
void run_hook(uint32_t volume, uint32_t hook, const char *event, uint64_t epoch);

#endif
