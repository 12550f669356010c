/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Provides the clock and the median for the programs of the benchmarks. */
#ifndef RF_TESTS_BENCH_SAMPLES_H
#define RF_TESTS_BENCH_SAMPLES_H

#include <stdlib.h>
#include <time.h>

#define SAMPLES_MAX 21

static inline double read_clock_ms(clockid_t clock)
{
	struct timespec now;

	clock_gettime(clock, &now);
	return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

static inline int compare_doubles(const void *a, const void *b)
{
	double x = *(const double *)a, y = *(const double *)b;

	return (x > y) - (x < y);
}

/* Sorts the values and returns their median. */
static inline double sort_for_median(double *values, int count)
{
	qsort(values, (size_t)count, sizeof(*values), compare_doubles);
	return (values[(count - 1) / 2] + values[count / 2]) / 2;
}

#endif
