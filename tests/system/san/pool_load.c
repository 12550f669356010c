/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Generates the load of `make demo-pool`.
 *
 * rf-demo-pool write DEVICE BLOCK
 *     Writes an increasing counter to a block ten times a second. It prints each error and
 *     continues, like a program that knows nothing about locks.
 * rf-demo-pool records FILE ADDRESS
 *     Appends five records a second to a file. After each fsync(2), it sends the record and the
 *     result to UDP port 7001 of ADDRESS. A record has a random ID of the process and a
 * counter. rf-demo-pool lock VG LV_UUID LOCK_ARGS COUNT Locks and unlocks an LV through
 * lvmlockd, and prints the milliseconds of each lock request.
 */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <time.h>
#include <unistd.h>

[[noreturn]] static void write_counter(const char *device, off_t index)
{
	static alignas(4096) uint64_t block[512];
	int fd = open(device, O_WRONLY | O_DIRECT);

	if (fd < 0)
		err(1, "Failed to open %s", device);
	for (;; usleep(100000)) {
		block[0]++;
		if (pwrite(fd, block, sizeof(block), index * (off_t)sizeof(block)) < 0)
			warn("Failed to write");
	}
}

[[noreturn]] static void append_records(const char *path, const char *address)
{
	const struct sockaddr_in to = {AF_INET, htons(7001), {inet_addr(address)}, {0}};
	int sock = socket(AF_INET, SOCK_DGRAM, 0), fd = open(path, O_WRONLY | O_APPEND);
	unsigned copy;

	if (sock < 0 || fd < 0 || getrandom(&copy, sizeof(copy), 0) != sizeof(copy))
		err(1, "%s: Failed to start", path);
	for (unsigned n = 0;; n++, usleep(200000)) {
		bool is_stored = dprintf(fd, "\n%08x-%u\n", copy, n) > 0 && !fsync(fd);
		char text[64];
		int bytes =
			sprintf(text, "%08x-%u %s", copy, n, is_stored ? "stored" : "failed");

		sendto(sock, text, bytes, 0, (const struct sockaddr *)&to, sizeof(to));
	}
}

/* Sends the request of lockd_lv_name() in lvm2's lib/locking/lvmlockd.c. */
static void request_mode(FILE *daemon, char *const *lv, const char *mode)
{
	bool is_granted = false;
	char line[256];

	dprintf(fileno(daemon),
		"request=\"lock_lv\"\npid=%d\nmode=\"%s\"\nopts=\"persistent\"\nvg_name=\"%"
		"s\"\n"
		"vg_lock_type=\"sanlock\"\nlv_uuid=\"%s\"\nlv_lock_args=\"%s\"\n\n##\n",
		getpid(), mode, lv[0], lv[1], lv[2]);
	while (fgets(line, sizeof(line), daemon) && strcmp(line, "##\n")) {
		int result;

		if (sscanf(line, "op_result = %d", &result) == 1)
			is_granted = !result;
	}
	if (!is_granted)
		errx(1, "lvmlockd rejected the request for mode %s.", mode);
}

static double read_clock_ms(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec * 1e3 + now.tv_nsec / 1e6;
}

static void time_locks(char *const *lv, int count)
{
	const struct sockaddr_un address = {AF_UNIX, "/run/lvm/lvmlockd.socket"};
	FILE *daemon = fdopen(socket(AF_UNIX, SOCK_STREAM, 0), "r");

	if (!daemon ||
	    connect(fileno(daemon), (const struct sockaddr *)&address, sizeof(address)))
		err(1, "Failed to connect to lvmlockd");
	while (count-- > 0) {
		double start = read_clock_ms();

		request_mode(daemon, lv, "ex");
		printf("%.3f\n", read_clock_ms() - start);
		request_mode(daemon, lv, "un");
	}
	fclose(daemon);
}

int main(int argc, char **argv)
{
	if (argc == 4 && !strcmp(argv[1], "write"))
		write_counter(argv[2], atoi(argv[3]));
	if (argc == 4 && !strcmp(argv[1], "records"))
		append_records(argv[2], argv[3]);
	if (argc != 6 || strcmp(argv[1], "lock"))
		errx(64, "Usage: write DEVICE BLOCK | records FILE ADDRESS | lock VG LV_UUID "
			 "LOCK_ARGS COUNT");
	time_locks(argv + 2, atoi(argv[5]));
	return 0;
}
