/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that no write reaches the medium after a later epoch of its lease has been opened, or
 * after its host has shown a host lease as closed. A write belongs to the epoch in which its
 * program has submitted it, whichever key admits it. There are no exceptions.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "world.h"

bool violated, traced;
char violation[256];
struct sim_counters counters;

static struct {
	uint64_t epoch, since;
} excluded[HOSTS_MAX];

void print_trace(const char *fmt, ...)
{
	va_list ap;

	printf("%10.3f ", (double)(now - 1000 * SECOND) / (double)MS);
	va_start(ap, fmt);
	vprintf(fmt, ap);
	va_end(ap);
	putchar('\n');
}

void report_violation(const char *fmt, ...)
{
	va_list ap;

	if (violated)
		return;
	violated = true;
	va_start(ap, fmt);
	vsnprintf(violation, sizeof(violation), fmt, ap);
	va_end(ap);
	trace("VIOLATION: %s", violation);
}

void oracle_begin(void)
{
	violated = false;
	memset(excluded, 0, sizeof(excluded));
}

void oracle_exclude(unsigned lease, uint64_t epoch)
{
	if (epoch <= excluded[lease].epoch)
		return;
	excluded[lease].epoch = epoch;
	excluded[lease].since = now;
	counters.exclusions++;
}

void oracle_landed(const struct write *w, uint64_t accepted_at)
{
	const unsigned lease = get_lease(w->host);

	counters.landed++;
	if (w->epoch < excluded[lease].epoch)
		report_violation(
			"a stale write of host %u, epoch %" PRIu64
			", accepted %.3f ms before, landed %.3f ms after the exclusion "
			"for epoch %" PRIu64,
			w->host->number + 1, w->epoch, (double)(now - accepted_at) / (double)MS,
			(double)(now - excluded[lease].since) / (double)MS,
			excluded[lease].epoch);
}
