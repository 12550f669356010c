/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rfcycles DM-DEVICE TABLE EPOCH INCARNATION COUNT GRANT_MS TAKE-OVER RESTORE
 *
 * Loads COUNT instances of a gate in sequence while threads write through it. Each instance
 * receives a grant for GRANT_MS, which then expires, is revoked, or ends in a takeover. For a
 * takeover, the grant is three times as long, and the program runs the command TAKE-OVER and
 * afterwards RESTORE.
 *
 * The program counts a failure if a write succeeds although it was submitted after the deadline
 * or after a completed revocation. It also counts a gate that reopens after a takeover, a write
 * error other than a refusal, and any other error. The time limit of the VM detects a hang.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "dm.h"

#define THREADS 3u

static struct dm gate;
static char path[64];
static uint64_t grant_ns;
static unsigned bad, superseded;
static _Atomic uint64_t last_ok_ns, writes, refusals;
/* This is the errno of a write that failed with an error other than a refusal. */
static _Atomic int unexpected_errno;

static uint64_t clock_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_BOOTTIME, &t);
	return (uint64_t)t.tv_sec * 1000000000u + (uint64_t)t.tv_nsec;
}

static void report_failure(unsigned cycle, const char *what, int64_t n)
{
	if (bad++ < 10)
		printf("cycle %u: %s (%" PRId64 ")\n", cycle, what, n);
}

static void *run_writer_thread(void *number)
{
	off_t at = (off_t)(uintptr_t)number * 1048576;
	int fd = open(path, O_WRONLY | O_DIRECT);
	void *block = aligned_alloc(4096, 4096);
	ssize_t n;

	memset(block, 1, 4096);
	for (;;) {
		uint64_t now = clock_ns(), seen = last_ok_ns;

		n = fd < 0 ? -1 : pwrite(fd, block, 4096, at);
		if (n != 4096)
			break;
		writes++;
		while (now > seen && !atomic_compare_exchange_weak(&last_ok_ns, &seen, now))
			;
	}
	if (n < 0 && fd >= 0 && errno == ENODEV)
		refusals++;
	else
		unexpected_errno = n < 0 ? errno : EIO;
	free(block);
	if (fd >= 0)
		close(fd);
	return NULL;
}

static void end_by_revoke(unsigned cycle)
{
	const char *reply;
	struct timespec some = {.tv_nsec = 1000 * (long)(cycle * 7919 % (grant_ns / 1500))};
	uint64_t drained;

	nanosleep(&some, NULL);
	if (dm_message(&gate, "revoke 5000", &reply) || strcmp(reply, "drained"))
		report_failure(cycle, "revoke did not drain", 0);
	drained = clock_ns();
	nanosleep(&some, NULL);
	if (last_ok_ns > drained)
		report_failure(cycle, "a write succeeded after drained",
			       (int64_t)(last_ok_ns - drained));
}

/* This structure holds the command-line arguments. */
struct plan {
	const char *table, *epoch, *incarnation, *take_over, *restore;
};

static int send_grant(const struct plan *p, uint64_t deadline)
{
	char message[96];

	snprintf(message, sizeof(message), "grant %s %" PRIu64 " %s", p->epoch, deadline,
		 p->incarnation);
	return dm_message(&gate, message, NULL);
}

/*
 * Runs the command that writes another owner into the claim region. The gate detects that at
 * its next read of the region, unless it expires first.
 */
static void end_by_takeover(unsigned cycle, const char *take_over)
{
	if (system(take_over))
		report_failure(cycle, "the takeover did not work", errno);
}

static void after_takeover(unsigned cycle, const struct plan *p)
{
	const char *status = "";

	if (!send_grant(p, clock_ns() + grant_ns))
		report_failure(cycle, "opened again after the takeover", 0);
	if (dm_status(&gate, &status))
		report_failure(cycle, "no status", errno);
	superseded += strstr(status, " why=superseded ") != NULL;
	if (system(p->restore))
		report_failure(cycle, "restoring did not work", errno);
}

static void one_cycle(unsigned cycle, const struct plan *p)
{
	pthread_t thread[THREADS];
	uint64_t deadline;
	unsigned i;
	int r = dm_load(&gate, p->table);

	if (r) {
		report_failure(cycle, "load", r);
		return;
	}
	last_ok_ns = 0;
	unexpected_errno = 0;
	/* A takeover gets a longer grant, because starting its command takes time. */
	deadline = clock_ns() + grant_ns * (cycle % 3 == 2 ? 3 : 1);
	r = send_grant(p, deadline);
	/* An emulated machine may miss the deadline, in which case the gate returns ETIME. */
	if (r && r != -ETIME)
		report_failure(cycle, "grant", r);
	for (i = 0; i < THREADS; i++)
		pthread_create(&thread[i], NULL, run_writer_thread, (void *)(uintptr_t)i);
	if (cycle % 3 == 1)
		end_by_revoke(cycle);
	if (cycle % 3 == 2)
		end_by_takeover(cycle, p->take_over);
	for (i = 0; i < THREADS; i++)
		pthread_join(thread[i], NULL);
	if (unexpected_errno)
		report_failure(cycle, "a write ended by an error that is no refusal",
			       unexpected_errno);
	if (last_ok_ns > deadline)
		report_failure(cycle, "a write submitted late succeeded, ns late",
			       (int64_t)(last_ok_ns - deadline));
	if (cycle % 3 == 2)
		after_takeover(cycle, p);
}

int main(int argc, char **argv)
{
	unsigned count, i;
	struct plan plan;

	if (argc != 9)
		return 64;
	plan = (struct plan){argv[2], argv[3], argv[4], argv[7], argv[8]};
	snprintf(path, sizeof(path), DM_DIRECTORY "%s", argv[1]);
	count = (unsigned)atoi(argv[5]);
	grant_ns = (uint64_t)atoi(argv[6]) * 1000000u;
	if (dm_open(&gate, argv[1]))
		return 1;
	for (i = 1; i <= count; i++)
		one_cycle(i, &plan);
	printf("cycles=%u writes=%" PRIu64 " refusals=%" PRIu64 " superseded=%u bad=%u\n",
	       count, (uint64_t)writes, (uint64_t)refusals, superseded, bad);
	return bad != 0;
}
