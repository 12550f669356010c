/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Holds filesystems during an orderly stop. The last unmount writes the dirty data and frees
 * the superblock with its error (generic_shutdown_super() in fs/super.c), and umount(2) still
 * succeeds. With another reference, syncfs(2) can do that writeback instead. See watch.h.
 */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/mount_table.h"
#include "filesystem.h"
#include "ringfence/gate.h"
#include "watch.h"

#define HOLD_TIMEOUT_MS 1000
/* The interval of the checks for a mount in another namespace, and for a user without any. */
#define MOUNT_POLL_MS 10
#define LAZY_POLL_MS 100

struct filesystem_search {
	struct rf_write_watch *watch;
	struct rf_stack_scan scan;
	const struct rf_stack_device *device; /* The device of the keeper that is starting. */
	int unheld;
};

/*
 * Returns a process that sees a mount of the device, or 0 if none does. The previous result
 * `witness` usually saves the search of all namespaces.
 */
static pid_t find_mount_witness(dev_t device, pid_t witness)
{
	[[gnu::cleanup(rf_mounts_free)]] struct rf_mounts mounts = {};
	const struct rf_mount *m;

	if (witness && !rf_mounts_load_process(&mounts, witness) &&
	    rf_mounts_find(&mounts, device))
		return witness;
	rf_mounts_free(&mounts);
	rf_mounts_load(&mounts);
	m = rf_mounts_find(&mounts, device);
	return m ? m->pid : 0;
}

/*
 * Waits until the device has no mount. Returns false if the parent has asked for the result.
 * An open mount table keeps its namespace alive, so only the keeper's own table is polled.
 */
static bool await_last_unmount(dev_t device, int own_table)
{
	struct pollfd fds[] = {{.fd = RF_SYNC_WORKER_FD, .events = POLLIN},
			       {.fd = own_table, .events = POLLPRI}};
	pid_t witness = find_mount_witness(device, getpid());

	do {
		poll(fds, 2, witness ? MOUNT_POLL_MS : LAZY_POLL_MS);
		if (fds[0].revents)
			return false;
	} while ((witness = find_mount_witness(device, witness)));
	return true;
}

/*
 * Runs in a child. After a lazy unmount, a program can keep writing. Only a release shows
 * whether such a program exists, so the keeper then takes the filesystem again.
 */
static void keep_filesystem(struct rf_sync_state *state, const void *search, const char *)
{
	static const struct rf_mounts no_mounts;
	const struct filesystem_search *s = search;
	const int own_table = open(RF_OWN_MOUNTS, O_RDONLY | O_CLOEXEC);
	const char *name;
	int fd;

	snprintf(state->name, sizeof(state->name), "%s", s->device->name);
	fd = rf_filesystem_open(&s->scan.mounts, s->device, RF_FILESYSTEM_DETACHED, &name);
	if (fd >= 0)
		send(RF_SYNC_WORKER_FD, "", 1, MSG_NOSIGNAL);
	while (fd >= 0) {
		const bool is_unmounted = await_last_unmount(s->device->number, own_table);
		const char *device;

		rf_sync_note_error(state->error, name, syncfs(fd) ? -errno : 0);
		close(fd);
		if (!is_unmounted)
			return;
		fd = rf_filesystem_open(&no_mounts, s->device, RF_FILESYSTEM_DETACHED, &device);
	}
	rf_sync_note_error(state->error, name, fd == -EIO ? fd : 0);
}

/* Returns true if no hook would remove the device. udev maps the partitions of multipath. */
static bool is_permanent_device(const struct rf_stack_device *d)
{
	return d->link == RF_STACK_GIVEN ||
	       (is_permanent_device(d->origin) &&
		(d->link == RF_STACK_PARTITION ||
		 rf_block_matches(d->block, "dm/uuid",
				  "part[0-9]*-" RF_MULTIPATH_UUID_PREFIX "*") ||
		 rf_block_matches(d->block, "dm/uuid", RF_GATE_UUID_PREFIX "*")));
}

/* Two keepers of one filesystem would take each other for users, and never release it. */
static bool has_keeper(const struct rf_sync_workers *keepers, dev_t device)
{
	for (size_t i = 0; i < keepers->count; i++)
		if (keepers->worker[i].state->held == device &&
		    !keepers->worker[i].state->is_done)
			return true;
	return false;
}

static int start_keeper(const struct rf_stack_device *device, void *search)
{
	struct filesystem_search *s = search;
	struct rf_sync_workers *keepers = &s->watch->keepers;
	int rc;

	if (!rf_filesystem_exists(&s->scan.mounts, device) ||
	    has_keeper(keepers, device->number))
		return 0;
	s->unheld++;
	if (!is_permanent_device(device))
		return 0;
	s->device = device;
	rc = rf_sync_workers_add(keepers, keep_filesystem, s, device->path);
	if (!rc)
		keepers->worker[keepers->count - 1].state->held = device->number;
	return rc;
}

int rf_watch_filesystems(struct rf_write_watch *watch)
{
	struct filesystem_search s = {.watch = watch};
	const struct rf_stack_walk walk = {.scan = &s.scan, .visit = start_keeper, .ctx = &s};
	const size_t known = watch->keepers.count;
	int first = watch->devices ? rf_stack_scan_all(&s.scan) : 0;
	long long until_ms;

	rf_each_watched_device (watch, d) {
		const int rc = rf_stack_visit(&walk, d->path);

		first = first ?: rc;
	}
	rf_stack_scan_free(&s.scan);
	until_ms = rf_boot_ms() + HOLD_TIMEOUT_MS;
	for (size_t i = known; i < watch->keepers.count; i++) {
		struct pollfd keeper = {.fd = watch->keepers.worker[i].fd, .events = POLLIN};
		const long long wait_ms = until_ms - rf_boot_ms();
		char byte;

		poll(&keeper, 1, (int)MAX(wait_ms, 0));
		s.unheld -= recv(keeper.fd, &byte, 1, MSG_DONTWAIT) == 1;
	}
	return first ?: s.unheld;
}
