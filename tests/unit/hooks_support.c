/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides a real hook runner that runs test scripts (see hooks_support.h). */
#include <poll.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <cmocka.h>

#include "hooks_support.h"

char dir[64], hooks_dir[96], err[512];
struct rf_hooks *hooks;
struct rf_hooks_config config;

struct hooks_fixture test_env;

__attribute__((format(printf, 1, 2))) static void append_output(const char *format, ...)
{
	size_t n = strlen(test_env.text);
	va_list ap;

	va_start(ap, format);
	vsnprintf(test_env.text + n, sizeof(test_env.text) - n, format, ap);
	va_end(ap);
}

static void on_done(void *w, uint32_t volume, uint32_t hook, uint64_t epoch, int32_t status)
{
	(void)w;
	(void)volume;
	append_output("done %u %u %d\n", hook, (unsigned)epoch, status);
	test_env.done++;
}

static void on_quiet(void *w, uint32_t volume, uint64_t epoch)
{
	(void)w;
	append_output("quiet %u %u\n", volume, (unsigned)epoch);
	test_env.quiet++;
}

static void on_line(void *w, bool warning, const char *from, const char *text)
{
	(void)w;
	append_output("%s %s: %s\n", warning ? "warn" : "line", from, text);
}

static void on_health(void *w, bool good)
{
	(void)w;
	append_output("health %d\n", good);
	test_env.health++;
}

static void on_died(void *w)
{
	(void)w;
	test_env.died++;
}

static void on_restarted(void *w)
{
	(void)w;
	append_output("restarted\n");
}

const struct rf_hooks_ops ops = {NULL,      on_done, on_quiet,    on_line,
				 on_health, on_died, on_restarted};

uint64_t now_ms(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

void wait_for_hooks(const unsigned *what, unsigned count, const char *text)
{
	uint64_t limit = now_ms() + LIMIT_MS;

	while (what ? *what < count : !strstr(test_env.text, text)) {
		struct pollfd p = {.fd = rf_hooks_fd(hooks), .events = POLLIN};

		if (now_ms() > limit)
			fail_msg("waited too long; so far:\n%s", test_env.text);
		if (poll(&p, 1, 20) > 0)
			rf_hooks_dispatch(hooks);
	}
}

bool output_contains(const char *what)
{
	return strstr(test_env.text, what) != NULL;
}

void write_hook_script(const char *name, mode_t mode, const char *body)
{
	char path[160];
	FILE *f;

	snprintf(path, sizeof(path), "%s/%s", hooks_dir, name);
	f = fopen(path, "w");
	assert_non_null(f);
	fprintf(f, "#!/bin/sh\n%s\n", body);
	fclose(f);
	assert_int_equal(chmod(path, mode), 0);
}

void start_hook_runner(void)
{
	assert_int_equal(rf_hooks_start(&hooks, &config, &ops, err, sizeof(err)), 0);
}

void run_hook(uint32_t volume, uint32_t hook, const char *event, uint64_t epoch)
{
	struct rf_hooks_call c = {
		.volume = volume,
		.hook = hook,
		.node = 2,
		.leader = 2,
		.prev_leader = 1,
		.epoch = epoch,
		.prev_epoch = epoch - 1,
		.sequence = 17,
		.unix_ns = 1700000000ull * 1000000000u,
		.role = "leader",
		.prev_role = "reconciling",
		.reason = "silence",
		.cluster = "prod",
		.host = "hostb",
		.device = "/dev/mapper/v",
		.desc = "node 2 leads",
	};

	snprintf(c.event, sizeof(c.event), "%s", event);
	snprintf(c.volume_name, sizeof(c.volume_name), "v%u", volume);
	assert_int_equal(rf_hooks_run(hooks, &c), 0);
}

int setup(void **state)
{
	(void)state;
	memset(&test_env, 0, sizeof(test_env));
	snprintf(dir, sizeof(dir), "/tmp/rf-hooks-XXXXXX");
	if (!mkdtemp(dir))
		return -1;
	chmod(dir, 0755);
	snprintf(hooks_dir, sizeof(hooks_dir), "%s/hooks.d", dir);
	config = (struct rf_hooks_config){.timeout_ms = LIMIT_MS, .kill_ms = 100};
	snprintf(config.dir, sizeof(config.dir), "%s", hooks_dir);
	return mkdir(hooks_dir, 0755);
}

int teardown(void **state)
{
	char command[128];

	(void)state;
	rf_hooks_stop(hooks);
	hooks = NULL;
	snprintf(command, sizeof(command), "rm -rf %s", dir);
	return system(command);
}
