/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * rf-handover-floor DEVICE: measure the disk operations that a handover needs in sequence.
 *
 * Prints the duration of the data sync and the total duration in milliseconds. The program
 * overwrites the end of DEVICE, where it imitates the records of a quorum area.
 *
 * The floor contains no messages and no operation that can overlap another: phase 1 of the
 * claim, the old leader's slot write, the fresh read, and the NBD server's read and state file.
 * The comments name the rules of ringfence-protocol(7) that require each step.
 */
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#define SECTOR_BYTES 512
#define STRIDE_BYTES 4096
/* The claim region of three nodes holds the epoch sector and three ballots. */
#define REGION_BYTES (4 * STRIDE_BYTES)

/* The position of each record, in strides from the start of the claim region. */
enum record { SLOT = -1, EPOCH_SECTOR, BALLOT };

static alignas(STRIDE_BYTES) char buffer[REGION_BYTES];

static double read_clock_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

static void write_floor_record(int fd, off_t region, enum record record)
{
	if (pwrite(fd, buffer, SECTOR_BYTES, region + record * STRIDE_BYTES) != SECTOR_BYTES)
		err(1, "Failed to write a record");
}

static void read_floor_region(int fd, off_t region)
{
	if (pread(fd, buffer, REGION_BYTES, region) != REGION_BYTES)
		err(1, "Failed to read the claim region");
}

int main(int argc, char **argv)
{
	double start, synced;
	off_t region;
	int fd;

	if (argc != 2)
		errx(2, "Usage: rf-handover-floor DEVICE");
	fd = open(argv[1], O_RDWR | O_DIRECT | O_DSYNC);
	if (fd < 0)
		err(1, "%s: Failed to open the device", argv[1]);
	region = lseek(fd, -REGION_BYTES, SEEK_END);
	if (region < STRIDE_BYTES)
		errx(1, "%s: The device is too small", argv[1]);
	memset(buffer, 1, sizeof(buffer));

	start = read_clock_ms();
	if (fdatasync(fd)) /* DRAIN */
		err(1, "%s: Failed to sync the device", argv[1]);
	synced = read_clock_ms();
	write_floor_record(fd, region, EPOCH_SECTOR); /* RELEASE, AWAIT_RELEASE */
	write_floor_record(fd, region, BALLOT);
	read_floor_region(fd, region);                /* PHASE2_CHECK */
	write_floor_record(fd, region, EPOCH_SECTOR); /* ANNOUNCE */
	write_floor_record(fd, region, SLOT);         /* OPEN_BEFORE */
	read_floor_region(fd, region);                /* RENEW_CHECK */
	printf("%.3f %.3f\n", synced - start, read_clock_ms() - start);
	close(fd);
	return 0;
}
