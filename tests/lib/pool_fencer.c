/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces the reservation driver in tests of the daemon's part of a pool. The file DEVICE.keyN
 * represents the key of node N on a device, and holds its epoch. This program rejects no write.
 * A request that changes a key fails or hangs if this host cannot reach the device.
 *
 * While the file DEVICE.error exists, each attempt to fence another node fails, unless that
 * node is a quiet host of a pool. The file holds the errno value, the delay of the reply in
 * milliseconds, and the message. This also works for a volume.
 *
 * A status reply reports the epoch in DEVICE.holder as the holder of a volume's reservation. If
 * DEVICE.statusN exists, each such reply on node N appends that epoch and the bitmap of keys.
 *
 * If DEVICE.flags exists at the start, the fencer adds the number in it to its capabilities.
 */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "ringfence/fence.h"

#define DAEMON_FD 3

static const char *devices[RF_DEVICES_MAX];
static unsigned device_count, host, self;

/* Return the path of a key in a buffer that the next call overwrites. */
static const char *get_key_path(const char *device, unsigned node)
{
	static char path[PATH_MAX];

	snprintf(path, sizeof(path), "%s.key%u", device, node);
	return path;
}

/* Return the start of a file in a static buffer, or "" if the file cannot be read. */
static const char *read_text(const char *path)
{
	static char text[32];
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t bytes = fd < 0 ? 0 : read(fd, text, sizeof(text) - 1);

	if (fd >= 0)
		close(fd);
	text[bytes < 0 ? 0 : bytes] = 0;
	return text;
}

/* Return false if the path is offline or a read fails. Block while the device hangs. */
static bool is_reachable(const char *device)
{
	static _Alignas(4096) char block[4096];
	char state[80];
	struct stat st;
	bool is_ok;
	int fd;

	if (stat(device, &st) || !S_ISBLK(st.st_mode))
		return true;
	snprintf(state, sizeof(state), "/sys/dev/block/%u:%u/device/state", major(st.st_rdev),
		 minor(st.st_rdev));
	if (strstr(read_text(state), "offline"))
		return false;
	fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
	if (fd < 0)
		return false;
	is_ok = read(fd, block, sizeof(block)) >= 0;
	close(fd);
	return is_ok;
}

static int register_key(const char *device, unsigned long long epoch)
{
	int fd = creat(get_key_path(device, self), 0600);

	if (fd < 0)
		return errno;
	dprintf(fd, "%llu\n", epoch);
	close(fd);
	return 0;
}

/*
 * Apply EVICT or REVOKE to one device, and return 0 or an errno value. As in the real driver,
 * only an EVICT of the node's own lease registers it (rule PR_POOL_RESUME), a newer key is
 * never removed, and only a registered host can remove the key of another.
 */
static int change_key(const char *device, const struct rf_fence_request *q)
{
	if (!is_reachable(device))
		return EIO;
	if (q->verb == RF_FENCE_EVICT && host == self)
		return register_key(device, q->epoch);
	if (access(get_key_path(device, host), F_OK))
		return 0;
	if (q->epoch && strtoull(read_text(get_key_path(device, host)), NULL, 10) > q->epoch)
		return ESTALE;
	if (access(get_key_path(device, self), F_OK))
		return EBADE;
	return unlink(get_key_path(device, host)) && errno != ENOENT ? errno : 0;
}

/* As in leave_without_array() of the real driver, a host can leave although its key remains. */
static void change_keys(const struct rf_fence_request *q, struct rf_fence_reply *r)
{
	for (unsigned i = 0; i < device_count; i++) {
		int error = change_key(devices[i], q);

		if (!error || q->verb == RF_FENCE_REVOKE)
			continue;
		r->result = RF_FENCE_FAILED;
		r->error = error;
		snprintf(r->text, sizeof(r->text), "Failed to change the key of node %u: %s",
			 host, strerror(error));
	}
}

static unsigned count_keys(unsigned node)
{
	unsigned keys = 0;

	for (unsigned i = 0; i < device_count; i++)
		keys += !access(get_key_path(devices[i], node), F_OK);
	return keys;
}

/* Return true if a failure is injected, and store that failure in the reply. */
static bool inject_failure(struct rf_fence_reply *r)
{
	char path[PATH_MAX];
	unsigned delay_ms;
	FILE *f;

	snprintf(path, sizeof(path), "%s.error", devices[0]);
	f = fopen(path, "re");
	if (!f)
		return false;
	if (fscanf(f, "%d %u %159[^\n]", &r->error, &delay_ms, r->text) == 3)
		usleep(delay_ms * 1000);
	fclose(f);
	r->result = RF_FENCE_FAILED;
	return true;
}

static void report_status(unsigned node, struct rf_fence_reply *r)
{
	char path[PATH_MAX];
	int fd;

	for (unsigned bit = 0; bit < 8; bit++) {
		const unsigned keys = count_keys(bit + 1);

		if (keys == device_count)
			r->present[0] |= (uint8_t)(1u << bit);
		else if (keys)
			r->partial_node = bit + 1;
	}
	snprintf(path, sizeof(path), "%s.holder", devices[0]);
	r->epoch = strtoull(read_text(path), NULL, 10);
	snprintf(path, sizeof(path), "%s.status%u", devices[0], node);
	fd = open(path, O_WRONLY | O_APPEND | O_CLOEXEC);
	if (fd < 0)
		return;
	dprintf(fd, "epoch=%llu keys=%u\n", (unsigned long long)r->epoch, r->present[0]);
	close(fd);
}

static uint32_t read_extra_flags(void)
{
	char path[PATH_MAX];
	unsigned flags;
	FILE *file;

	snprintf(path, sizeof(path), "%s.flags", devices[0]);
	file = fopen(path, "re");
	if (!file)
		return 0;
	if (fscanf(file, "%u", &flags) != 1)
		abort();
	fclose(file);
	return flags;
}

int main(int argc, char **argv)
{
	struct rf_fence_reply r = {.magic = RF_FENCE_MAGIC,
				   .can = RF_FENCE_CAN_EVICT | RF_FENCE_CAN_CONFIRM |
					  RF_FENCE_AT_RESERVATION,
				   .driver = "reservation"};
	struct rf_fence_request q;
	bool is_pool = false;

	for (int i = 1; i < argc; i++)
		if (!strncmp(argv[i], "device=", 7))
			devices[device_count++] = argv[i] + 7;
		else
			is_pool |= !strcmp(argv[i], "pool=1");
	r.can |= read_extra_flags();
	snprintf(r.text, sizeof(r.text), "%s",
		 r.can & RF_FENCE_DEFECT ? "The array has a defect" : "");
	while (write(DAEMON_FD, &r, sizeof(r)) > 0) {
		do { /* A request without an ID is a hint, which gets no reply. */
			if (read(DAEMON_FD, &q, sizeof(q)) <= 0)
				return 0;
		} while (!q.id);
		host = is_pool ? q.volume + 1 : 0;
		self = is_pool ? q.node : 0;
		r = (struct rf_fence_reply){
			.magic = RF_FENCE_MAGIC, .verb = q.verb, .id = q.id, .epoch = q.epoch};
		if ((q.verb == RF_FENCE_EVICT || q.verb == RF_FENCE_GRANT) &&
		    (!host || host != self) && !(q.evidence & RF_FENCE_QUIET) &&
		    inject_failure(&r))
			continue;
		if (q.verb == RF_FENCE_EVICT ||
		    (q.verb == RF_FENCE_REVOKE && host && host == self))
			change_keys(&q, &r);
		if (q.verb == RF_FENCE_STATUS)
			report_status(q.node, &r);
	}
	return 0;
}
