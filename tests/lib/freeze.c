/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-hold MS PID...
 *
 * Suspends processes for MS milliseconds to simulate a stalled host or disk, and prints the
 * actual duration in milliseconds. A shell script would be too slow for the shortest stalls.
 */
#include <errno.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

static int signal_all(int signal, int count, char **pid)
{
	int failed = 0;

	for (int i = 0; i < count; i++)
		failed |= kill((pid_t)atol(pid[i]), signal);
	return failed;
}

static int64_t now_us(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (int64_t)t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

int main(int argc, char **argv)
{
	int64_t begin = now_us();
	struct timespec left;
	int failed;
	long ms;

	if (argc < 3 || (ms = atol(argv[1])) <= 0) {
		fprintf(stderr, "usage: rf-hold MS PID...\n");
		return 64;
	}
	left = (struct timespec){.tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000};
	failed = signal_all(SIGSTOP, argc - 2, argv + 2);
	while (nanosleep(&left, &left) && errno == EINTR)
		;
	failed |= signal_all(SIGCONT, argc - 2, argv + 2);
	printf("%lld\n", (long long)(now_us() - begin) / 1000);
	return failed != 0;
}
