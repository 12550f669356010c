/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-library-times SOCKET volume NAME STATE-BYTES
 * rf-library-times SOCKET pool NAME
 *
 * Times the calls of libringfence, on the leader of a volume or on a host of a pool. Each line
 * has the medians of the duration and the CPU time in milliseconds, the peak memory of this
 * program in MiB, and the name of the call.
 */
#include <err.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>

#include "ringfence/ringfence.h"
#include "samples.h"

#define TIMEOUT_MS 30000

static struct call {
	const char *name;
	double wall[SAMPLES_MAX], cpu[SAMPLES_MAX];
} calls[16], *next;
static int sample;

static void begin_call(const char *name)
{
	next->name = name;
	next->cpu[sample] = read_clock_ms(CLOCK_PROCESS_CPUTIME_ID);
	next->wall[sample] = read_clock_ms(CLOCK_MONOTONIC);
}

static int end_call(int rc)
{
	next->wall[sample] = read_clock_ms(CLOCK_MONOTONIC) - next->wall[sample];
	next->cpu[sample] = read_clock_ms(CLOCK_PROCESS_CPUTIME_ID) - next->cpu[sample];
	if (rc < 0)
		errx(1, "%s: %s", next->name, strerror(-rc));
	next++;
	return rc;
}

#define TIME(function, ...) (begin_call(#function), end_call(function(__VA_ARGS__)))

static void use_volume(const char *socket, const char *volume, size_t state_bytes)
{
	static char state[RINGFENCE_STATE_MAX];
	struct ringfence_work work[RINGFENCE_WORK_MAX];
	struct ringfence *r;

	TIME(ringfence_open, &r, volume, socket);
	TIME(ringfence_acquire, r, TIMEOUT_MS);
	TIME(ringfence_check, r);
	TIME(ringfence_state_put, r, state, state_bytes, TIMEOUT_MS);
	TIME(ringfence_state_get, r, state, sizeof(state), &state_bytes);
	TIME(ringfence_work_begin, r, "library", "", TIMEOUT_MS);
	TIME(ringfence_work_list, r, work, RINGFENCE_WORK_MAX);
	TIME(ringfence_work_end, r, "library", TIMEOUT_MS);
	TIME(ringfence_release, r);
	ringfence_close(r);
}

static void use_pool(const char *socket, const char *pool)
{
	struct ringfence_holder *holders;
	struct ringfence_pool_info *pools;
	struct ringfence_pool *session;
	const int count = TIME(ringfence_pool_list, socket, &pools, nullptr);

	ringfence_pool_list_free(pools, count);
	TIME(ringfence_pool_open, &session, pool, socket, TIMEOUT_MS, nullptr);
	TIME(ringfence_lock, session, "library", RINGFENCE_EXCLUSIVE, 0, TIMEOUT_MS, nullptr);
	TIME(ringfence_pool_check, session, nullptr);
	TIME(ringfence_unlock, session, "library", TIMEOUT_MS, nullptr);
	TIME(ringfence_pool_holders, socket, pool, nullptr, 0, &holders, nullptr);
	free(holders);
	ringfence_pool_close(session);
}

int main(int argc, char **argv)
{
	const double start = read_clock_ms(CLOCK_MONOTONIC);
	const bool is_pool = argc == 4 && !strcmp(argv[2], "pool");
	struct rusage usage;

	if (!is_pool && argc != 5)
		errx(2, "Usage: rf-library-times SOCKET {volume NAME STATE-BYTES | pool NAME}");
	do {
		next = calls;
		if (is_pool)
			use_pool(argv[1], argv[3]);
		else
			use_volume(argv[1], argv[3], (size_t)atoi(argv[4]));
	} while (++sample < SAMPLES_MAX && read_clock_ms(CLOCK_MONOTONIC) - start < 1000);
	getrusage(RUSAGE_SELF, &usage);
	for (struct call *c = calls; c < next; c++)
		printf("%.3f %.3f %.1f %s\n", sort_for_median(c->wall, sample),
		       sort_for_median(c->cpu, sample), (double)usage.ru_maxrss / 1024,
		       c->name);
	return 0;
}
