/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Waits until this host leads a volume, and then writes the epoch to the last
 * sector of the fenced device. The SAN demonstration watches that sector on the array's medium
 * to measure the time to the first write. It sizes the LUN so that no filesystem block covers
 * the sector.
 */
#include <err.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "ringfence/ringfence.h"

#define SECTOR 512

int main(int argc, char **argv)
{
	static alignas(4096) char sector[SECTOR];
	struct ringfence *handle = NULL;
	int fd;

	if (argc != 3)
		errx(64, "usage: rf-demo-probe VOLUME DEVICE");
	if (ringfence_open(&handle, argv[1], NULL) < 0 || ringfence_acquire(handle, -1) < 0)
		errx(1, "%s: %s", argv[1], ringfence_error(handle));
	snprintf(sector, sizeof(sector), "epoch %" PRIu64, ringfence_epoch(handle));
	fd = open(argv[2], O_WRONLY | O_DIRECT);
	if (fd < 0) {
		warn("%s: Failed to open the device", argv[2]);
		return 1;
	}
	if (lseek(fd, -SECTOR, SEEK_END) < 0 || write(fd, sector, SECTOR) != SECTOR)
		err(1, "%s: Failed to write the last sector", argv[2]);
	close(fd);
	ringfence_release(handle);
	ringfence_close(handle);
	return 0;
}
