/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-pair-writer KIND NODE LEDGER TARGET: a program that uses a volume in the test of pairs.
 *
 *   program   Write until SIGTERM, and for one more second.
 *   stray     Behave like a program, but sync every write.
 *   library   Write during each leadership, which libringfence reports.
 *
 * TARGET is a device, or a directory on the volume. Each write goes to a block of its own, and
 * contains the epoch in which the program was started. LEDGER is a directory with these files:
 *
 *   counter      the number of the next block, which all writers share
 *   epochNODE    the newest epoch of the host, for a program without RINGFENCE_EPOCH
 *   events       a FIFO, which receives a line "NODE KIND EPOCH EVENT BLOCK" for each event
 */
#include <err.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

#include "ringfence/ringfence.h"

static constexpr int INTERVAL_MS = 250;
static constexpr unsigned WRITES_PER_SECOND = 1000 / INTERVAL_MS;
static constexpr size_t BLOCK_BYTES = 4096;

struct writer {
	const char *kind, *node, *target;
	atomic_uint *counter;
	uint64_t epoch;
	int events, synced, unsynced;
	unsigned writes;
	unsigned sync_interval; /* One in this many writes is synced. */
};

static void report_event(const struct writer *w, const char *event, unsigned block)
{
	dprintf(w->events, "%s %s %" PRIu64 " %s %u\n", w->node, w->kind, w->epoch, event,
		block);
}

/* In a filesystem the two kinds of write have separate files, so that no sync covers both. */
[[nodiscard]] static int open_target(const struct writer *w, const char *name, int flags)
{
	const int directory = open(w->target, O_PATH | O_DIRECTORY | O_CLOEXEC);
	int fd;

	if (directory < 0)
		return open(w->target, O_WRONLY | O_CLOEXEC | flags);
	fd = openat(directory, name, O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0600);
	close(directory);
	return fd;
}

static void begin_epoch(struct writer *w, uint64_t epoch)
{
	w->epoch = epoch;
	w->synced = open_target(w, "synced", O_DIRECT | O_DSYNC);
	w->unsynced = open_target(w, "unsynced", 0);
	if (w->synced < 0 || w->unsynced < 0)
		err(1, "%s: Failed to open the target", w->target);
	report_event(w, "started", 0);
}

static void write_block(struct writer *w)
{
	static alignas(BLOCK_BYTES) char data[BLOCK_BYTES];
	const bool is_synced = ++w->writes % w->sync_interval == 0;
	const unsigned block = atomic_fetch_add(w->counter, 1);

	snprintf(data, sizeof(data), "rf-pair %u %" PRIu64 "\n", block, w->epoch);
	if (pwrite(is_synced ? w->synced : w->unsynced, data, sizeof(data),
		   (off_t)(block * BLOCK_BYTES)) == sizeof(data))
		report_event(w, is_synced ? "synced" : "unsynced", block);
	else
		report_event(w, "failed", block);
}

static void end_epoch(const struct writer *w)
{
	close(w->synced);
	close(w->unsynced);
	report_event(w, "stopped", 0);
}

[[nodiscard]] static uint64_t read_epoch(int ledger, const char *node)
{
	const char *variable = getenv("RINGFENCE_EPOCH");
	char name[32], text[32] = "";

	snprintf(name, sizeof(name), "epoch%s", node);
	if (!variable && read(openat(ledger, name, O_RDONLY), text, sizeof(text) - 1) <= 0)
		err(1, "%s: Failed to read the epoch", name);
	return strtoull(variable ?: text, nullptr, 10);
}

static void run_program(struct writer *w, uint64_t epoch)
{
	const struct timespec interval = {.tv_nsec = INTERVAL_MS * 1'000'000};
	sigset_t term;

	sigemptyset(&term);
	sigaddset(&term, SIGTERM);
	sigprocmask(SIG_BLOCK, &term, nullptr);
	begin_epoch(w, epoch);
	while (sigtimedwait(&term, nullptr, &interval) != SIGTERM)
		write_block(w);
	report_event(w, "stopping", 0);
	for (unsigned i = 0; i < WRITES_PER_SECOND; i++) {
		write_block(w);
		nanosleep(&interval, nullptr);
	}
	end_epoch(w);
}

/* Returns after one leadership, or when the daemon is unreachable. */
static void run_session(struct writer *w)
{
	struct ringfence *handle;

	if (!ringfence_open(&handle, "vol0", nullptr) && !ringfence_acquire(handle, -1)) {
		begin_epoch(w, ringfence_epoch(handle));
		while (ringfence_check(handle) == 1) {
			write_block(w);
			poll(&(struct pollfd){.fd = ringfence_fd(handle), .events = POLLIN}, 1,
			     INTERVAL_MS);
		}
		report_event(w, "stopping", 0);
		sleep(1);
		end_epoch(w);
	}
	ringfence_close(handle);
}

int main(int argc, char **argv)
{
	if (argc != 5)
		errx(64, "Usage: rf-pair-writer KIND NODE LEDGER TARGET");

	const int ledger = open(argv[3], O_PATH | O_DIRECTORY);
	struct writer w = {
		.kind = argv[1],
		.node = argv[2],
		.target = argv[4],
		.counter = mmap(nullptr, sizeof(*w.counter), PROT_READ | PROT_WRITE, MAP_SHARED,
				openat(ledger, "counter", O_RDWR), 0),
		.events = openat(ledger, "events", O_WRONLY),
		.sync_interval = strcmp(argv[1], "stray") ? WRITES_PER_SECOND : 1,
	};

	if (w.counter == MAP_FAILED || w.events < 0)
		err(1, "%s: Failed to open the ledger", argv[3]);
	if (strcmp(argv[1], "library"))
		run_program(&w, read_epoch(ledger, w.node));
	else
		run_session(&w);
	return 0;
}
