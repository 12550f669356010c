/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rfsan DEVICE REGION NAME [PAUSE_MS [OTHER_REGION]]
 *
 * This writer ignores the leadership, so only the storage can protect the data from it. It
 * continuously writes blocks with a counter into a ring in its region, and reopens the device
 * after a refused write, unless it is read-only. It prints its counters five times a second,
 * and whenever writes change between accepted and refused:
 *
 *   write NAME accepted|refused ACCEPTED REFUSED LAST_SEQ_ACCEPTED STALE LOST JUDGED
 *
 * At startup it prints "write NAME found SEQ" with the last counter of the previous run. It
 * prints "write NAME paused MS" for each new longest pause between consecutive accepted writes.
 *
 * With OTHER_REGION, the writer also checks the ring of the other node. That ring must not
 * advance while this node leads and its writes are accepted. The promote hook creates the file
 * /tmp/lead.NAME to mark the leadership, and the demote hook or a refused write removes it.
 *
 * If the other ring advances and this node's writes are still accepted SURE_MS later, a fenced
 * node has written, which counts as STALE. If they are refused by then, the other node was
 * taking over, and could write because it registers just before it preempts the old leader.
 * A missing accepted write or a counter that decreases counts as LOST.
 */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

#define BLOCKS 8u
#define BLOCK_BYTES 4096u
#define REGION_BYTES (1 << 20)
#define SURE_MS 10000u

struct ring {
	uint64_t word[BLOCKS][BLOCK_BYTES / 8];
};

static struct {
	const char *device, *name;
	off_t own, other;
	int fd;
	bool checks_other;
	uint64_t seq, last, accepted, refused, stale, lost, judged;
	uint64_t seen; /* This is the last counter read from the other node's ring. */
	/*
	 * The other ring advanced at this time, and the verdict is pending. 0 means that no
	 * verdict is pending.
	 */
	uint64_t since_ms;
	/* This counts the consecutive accepted writes while this node leads. */
	unsigned led;
	unsigned run; /* This counts all consecutive accepted writes. */
} w = {.fd = -1};

static struct ring ring __attribute__((aligned(4096)));
static uint64_t block[BLOCK_BYTES / 8] __attribute__((aligned(4096)));

static uint64_t now_ms(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (uint64_t)t.tv_sec * 1000 + (uint64_t)t.tv_nsec / 1000000;
}

static bool open_device(void)
{
	if (w.fd < 0)
		w.fd = open(w.device, O_RDWR | O_DIRECT | O_CLOEXEC);
	return w.fd >= 0;
}

static bool read_ring(off_t region, uint64_t *newest)
{
	if (!open_device() || pread(w.fd, &ring, sizeof(ring), region) != (ssize_t)sizeof(ring))
		return false;
	*newest = 0;
	for (unsigned i = 0; i < BLOCKS; i++)
		if (ring.word[i][0] > *newest)
			*newest = ring.word[i][0];
	return true;
}

/* The fencer makes the device read-only while it searches for programs that have it open. */
static bool is_read_only(void)
{
	const int fd = open(w.device, O_RDONLY | O_CLOEXEC);
	int flag = 0;

	if (fd >= 0) {
		ioctl(fd, BLKROGET, &flag);
		close(fd);
	}
	return flag;
}

static bool write_block(void)
{
	off_t at = w.own + (off_t)(++w.seq % BLOCKS) * BLOCK_BYTES;

	block[0] = w.seq;
	if ((w.fd >= 0 || (!is_read_only() && open_device())) &&
	    pwrite(w.fd, block, sizeof(block), at) == (ssize_t)sizeof(block))
		return true;
	if (w.fd >= 0)
		close(w.fd);
	w.fd = -1;
	return false;
}

static void report_stale_write(void)
{
	w.stale++;
	printf("write %s STALE: the other's counter is %" PRIu64 ", own write %" PRIu64 "\n",
	       w.name, w.seen, w.seq);
	w.since_ms = 0;
}

static void check_rings(void)
{
	uint64_t newest;

	if (w.since_ms && now_ms() >= w.since_ms + SURE_MS)
		report_stale_write();
	if (!read_ring(w.own, &newest))
		return;
	w.lost += ring.word[w.last % BLOCKS][0] != w.last;
	if (!read_ring(w.other, &newest))
		return;
	w.lost += newest < w.seen;
	w.judged += w.led > 1;
	if (w.led > 1 && newest > w.seen && !w.since_ms)
		w.since_ms = now_ms();
	w.seen = newest;
}

static void note_pause(void)
{
	static uint64_t last_ms, longest_ms;
	uint64_t now = now_ms();

	if (w.run && now - last_ms > longest_ms) {
		longest_ms = now - last_ms;
		printf("write %s paused %" PRIu64 "\n", w.name, longest_ms);
	}
	last_ms = now;
}

static void attempt_write(void)
{
	char lead[64];

	snprintf(lead, sizeof(lead), "/tmp/lead.%s", w.name);
	if (!write_block()) {
		/*
		 * The leadership has ended. The promote hook creates the file again for the
		 * next one.
		 */
		unlink(lead);
		w.refused++;
		w.led = 0;
		w.run = 0;
		w.since_ms = 0;
		return;
	}
	note_pause();
	w.accepted++;
	w.last = w.seq;
	w.run++;
	w.led = access(lead, F_OK) ? 0 : w.led + 1;
	if (!w.led)
		w.since_ms = 0;
	if (w.checks_other)
		check_rings();
}

static void print_counters(void)
{
	printf("write %s %s %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64
	       " %" PRIu64 "\n",
	       w.name, w.run ? "accepted" : "refused", w.accepted, w.refused, w.last, w.stale,
	       w.lost, w.judged);
	fflush(stdout);
}

/*
 * Finds the last counter that the previous run wrote. A reservation does not block reads, so
 * this only has to wait for the device to appear.
 */
static void find_last_sequence(const struct timespec *rest)
{
	while (!read_ring(w.own, &w.seq))
		nanosleep(rest, NULL);
	printf("write %s found %" PRIu64 "\n", w.name, w.seq);
}

int main(int argc, char **argv)
{
	struct timespec rest = {.tv_nsec = 5000000};
	uint64_t printed_ms = 0;
	bool good = false;

	if (argc < 4 || argc > 6) {
		fprintf(stderr, "usage: rfsan DEVICE REGION NAME [PAUSE_MS [OTHER_REGION]]\n");
		return 2;
	}
	w.device = argv[1];
	w.own = (off_t)atoi(argv[2]) * REGION_BYTES;
	w.name = argv[3];
	if (argc > 4)
		rest.tv_nsec = (long)atoi(argv[4]) * 1000000;
	if (argc > 5) {
		w.checks_other = true;
		w.other = (off_t)atoi(argv[5]) * REGION_BYTES;
	}
	find_last_sequence(&rest);
	for (;;) {
		attempt_write();
		if (good != (w.run > 0) || now_ms() >= printed_ms + 200) {
			print_counters();
			printed_ms = now_ms();
			good = w.run > 0;
		}
		nanosleep(&rest, NULL);
	}
}
