/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that no write of an older epoch reaches the medium after an epoch has been granted,
 * which means that EVICT or GRANT returned OK.
 *
 * A write must also not be accepted under a key whose epoch was claimed after the write was
 * submitted, if another host has led in between.
 */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "world.h"

#define GRANTS_MAX 256u

bool violated, traced;
char violation[256];
struct sim_counters counters;

static struct {
	const struct host *host;
	uint64_t epoch, at;
} grants[GRANTS_MAX];
static uint64_t claimed_at[GRANTS_MAX]; /* This array is indexed by epoch. */
static unsigned count;

void trace(const char *fmt, ...)
{
	va_list ap;

	if (!traced)
		return;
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
	count = 0;
}

void oracle_claimed(uint64_t epoch)
{
	claimed_at[epoch % GRANTS_MAX] = now;
}

void oracle_granted(const struct host *h, uint64_t epoch)
{
	for (unsigned i = 0; i < count; i++)
		if (grants[i].epoch == epoch)
			return;
	if (count == GRANTS_MAX)
		return;
	trace("host %u: granted epoch %lu", h->number + 1, (unsigned long)epoch);
	grants[count].host = h;
	grants[count].epoch = epoch;
	grants[count++].at = now;
	counters.grants++;
}

void oracle_target_forgot(void)
{
	for (unsigned i = 0; i < HOSTS_MAX; i++)
		hosts[i].settled_epoch = 0;
}

bool has_superseded_writer(void)
{
	for (const struct host *h = hosts; h < hosts + mix.hosts; h++)
		if (h->user_epoch != epochs &&
		    (h->user_epoch || h->in_flight || h->queued_writes))
			return true;
	return false;
}

static void check_not_carried_over(const struct admission *a)
{
	if (a->free || a->registered_free || !a->epoch ||
	    a->submitted >= claimed_at[a->epoch % GRANTS_MAX])
		return;
	for (unsigned i = 0; i < count; i++)
		if (grants[i].host != a->host && grants[i].at > a->submitted)
			report_violation(
				"host %u submitted a write before epoch %lu was granted to "
				"host %u, "
				"and its key of epoch %lu admitted it",
				a->host->number + 1, (unsigned long)grants[i].epoch,
				grants[i].host->number + 1, (unsigned long)a->epoch);
}

void oracle_landed(const struct admission *a)
{
	uint64_t epoch = 0; /* The program wrote in this epoch. */

	counters.landed++;
	if (is_pool) {
		pool_check_write(a);
		return;
	}
	check_not_carried_over(a);
	for (unsigned i = 0; i < count; i++)
		if (grants[i].host == a->host && grants[i].at <= a->submitted)
			epoch = grants[i].epoch;
	for (unsigned i = 0; i < count; i++) {
		if (grants[i].host == a->host || grants[i].epoch <= epoch)
			continue;
		report_violation("a write of host %u, epoch %lu, admitted %.3f ms before, "
				 "landed %.3f ms after epoch %lu was granted to host %u",
				 a->host->number + 1, (unsigned long)epoch,
				 (double)(now - a->at) / (double)MS,
				 (double)(now - grants[i].at) / (double)MS,
				 (unsigned long)grants[i].epoch, grants[i].host->number + 1);
		return;
	}
}
