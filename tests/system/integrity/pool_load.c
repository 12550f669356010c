// SPDX-License-Identifier: GPL-2.0-or-later
/*
 * This is the application of the pool in `make check-integrity`. It runs under `ringfence lock`
 * and does nothing about the page cache itself.
 *
 *   rf-pool-load direct|fsync|dirty DEVICE BLOCK ID [MARKER]
 *   rf-pool-load compare DEVICE BLOCK
 *   rf-pool-load show DEVICE BLOCK
 *
 * The first form reads the block and replaces it with the version ID. It uses direct I/O,
 * buffered I/O with fsync, or buffered I/O that leaves a dirty page. With MARKER, it creates
 * that file and pauses until the file is removed. The pause is before the write, or with
 * "dirty" after it. pool_checker.py describes the lines that it prints.
 *
 * "compare" checks that a buffered read and a later direct read return the same version.
 * "show" prints the version.
 */
#include <err.h>
#include <fcntl.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <termios.h>
#include <unistd.h>

#include "ringfence/claim.h"

#define BLOCK_BYTES 4096
#define POLL_US 50000

struct block {
	char id[32];
	uint32_t number;
	uint8_t payload[BLOCK_BYTES - 40];
	uint32_t crc; /* CRC32C of the preceding fields. */
} __attribute__((aligned(BLOCK_BYTES)));

static const char *device;
static uint32_t block_number;

static int open_device(int flags)
{
	int fd = open(device, flags);

	if (fd < 0)
		err(1, "cannot open %s", device);
	return fd;
}

/* Read the block. Its ID is "empty" if it was never written, and "corrupt" if it is invalid. */
static void read_block(int fd, struct block *b)
{
	static const struct block empty;

	if (pread(fd, b, BLOCK_BYTES, (off_t)block_number * BLOCK_BYTES) != BLOCK_BYTES)
		err(1, "cannot read block %u", block_number);
	if (!memcmp(b, &empty, BLOCK_BYTES))
		strcpy(b->id, "empty");
	else if (b->number != block_number ||
		 b->crc != rf_crc32c(b, offsetof(struct block, crc)))
		strcpy(b->id, "corrupt");
}

static void fill_block(struct block *b, const char *id)
{
	*b = (struct block){.number = block_number};
	snprintf(b->id, sizeof(b->id), "%s", id);
	srandom(rf_crc32c(id, strlen(id)));
	for (size_t i = 0; i < sizeof(b->payload); i++)
		b->payload[i] = (uint8_t)random();
	b->crc = rf_crc32c(b, offsetof(struct block, crc));
}

static void pause_at_marker(const char *marker)
{
	if (!marker)
		return;
	if (close(creat(marker, 0600)) != 0)
		err(1, "cannot create %s", marker);
	while (access(marker, F_OK) == 0)
		usleep(POLL_US);
}

static void update_block(const char *mode, const char *id, const char *marker)
{
	bool stays_dirty = !strcmp(mode, "dirty");
	int fd = open_device(O_RDWR | (strcmp(mode, "direct") ? 0 : O_DIRECT));
	struct block b;

	read_block(fd, &b);
	/* The line must leave the serial port before the write, because the power can fail. */
	dprintf(STDOUT_FILENO, "history write %s %u %s %s\n", id, block_number, b.id, mode);
	tcdrain(STDOUT_FILENO);
	fill_block(&b, id);
	pause_at_marker(stays_dirty ? NULL : marker);
	if (pwrite(fd, &b, BLOCK_BYTES, (off_t)block_number * BLOCK_BYTES) != BLOCK_BYTES)
		err(1, "cannot write %s", id);
	if (stays_dirty)
		pause_at_marker(marker);
	else if (fsync(fd) == 0)
		dprintf(STDOUT_FILENO, "history ack %s\n", id);
	else
		err(1, "cannot sync %s", id);
}

static void compare_reads(void)
{
	struct block cached, stored;

	read_block(open_device(O_RDONLY), &cached);
	usleep(POLL_US);
	read_block(open_device(O_RDONLY | O_DIRECT), &stored);
	dprintf(STDOUT_FILENO, "history %s %u %s %s\n",
		strcmp(cached.id, stored.id) ? "stale-read" : "read", block_number, cached.id,
		stored.id);
}

int main(int argc, char **argv)
{
	struct block b;

	if (argc < 4)
		errx(2, "usage: rf-pool-load OPERATION DEVICE BLOCK [ID [MARKER]]");
	device = argv[2];
	block_number = (uint32_t)atoi(argv[3]);
	if (argc > 4) {
		update_block(argv[1], argv[4], argv[5]);
	} else if (!strcmp(argv[1], "compare")) {
		compare_reads();
	} else {
		read_block(open_device(O_RDONLY), &b);
		puts(b.id);
	}
	return 0;
}
