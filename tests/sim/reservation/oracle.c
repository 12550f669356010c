/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks that no write of an older epoch reaches the medium after an epoch has been granted,
 * which means that EVICT or GRANT returned OK.
 *
 * Two cases that no driver can prevent are counted instead of reported
 * (ringfence-reservation(7)). A stale host may register after the grant, and a target that
 * loses its reservations in a restart accepts writes until the leader's next check. The two
 * races that target.c marks are also only counted.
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
	uint64_t epoch, at, looked_at;
} grants[GRANTS_MAX];
static uint64_t claimed_at[GRANTS_MAX]; /* This array is indexed by epoch. */
static unsigned count;
static uint64_t forgot_at;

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
	forgot_at = 0;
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
	grants[count].looked_at = h->proved == epoch ? h->proved_at : NEVER;
	grants[count++].at = now;
	counters.grants++;
}

void oracle_target_forgot(void)
{
	forgot_at = now;
	for (unsigned i = 0; i < HOSTS_MAX; i++)
		hosts[i].settled_epoch = 0;
}

/*
 * Returns true if the write's key was registered after the last key read on which the grant of
 * a newer epoch relied.
 */
static bool registered_late(const struct admission *a)
{
	for (unsigned i = 0; i < count; i++)
		if (grants[i].epoch > a->epoch && a->since > grants[i].looked_at)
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
	counters.landed++;
	if (is_pool) {
		pool_check_write(a, forgot_at);
		return;
	}
	check_not_carried_over(a);
	for (unsigned i = 0; i < count; i++) {
		if (grants[i].host == a->host || grants[i].epoch <= a->epoch)
			continue;
		/* After a loss of the keys, a stale host can take over and then restore a path.
		 */
		bool has_forgotten = forgot_at > grants[i].looked_at;

		if (a->free && has_forgotten) {
			counters.forgotten++;
		} else if (!a->free && (!a->restored || has_forgotten) && registered_late(a)) {
			counters.late++;
		} else if (a->raced) {
			counters.raced++;
		} else {
			report_violation(
				"a write of host %u, epoch %lu, admitted %.3f ms before, "
				"landed %.3f ms after epoch %lu was granted to host %u",
				a->host->number + 1, (unsigned long)a->epoch,
				(double)(now - a->at) / (double)MS,
				(double)(now - grants[i].at) / (double)MS,
				(unsigned long)grants[i].epoch, grants[i].host->number + 1);
			return;
		}
	}
}
