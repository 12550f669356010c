/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Keeps the checkpoint in the file SOCKET.state if a pool has reservations, so that a daemon
 * can resume the host lease at any time until the host reboots (rule RESUME_KEPT).
 *
 * Two locks on the file SOCKET.sessions replace the guarantees of the state holder process. See
 * fcntl(2) for their lifetimes.
 * - The daemon has a process-associated lock on OWNER_BYTE, which no child inherits. Another
 *   daemon can take that lock only after this one has exited (rule ONE_PROCESS).
 * - The daemon has an open file description lock on IO_BYTE. The event loop keeps that file
 * open until the kernel has completed the daemon's I/O, even after a crash (rule
 * RESUME_OLD_IO).
 */
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "checkpoint.h"
#include "daemon/control/listen.h"
#include "daemon/lib/format/timing.h"
#include "daemon/lib/log/log.h"
#include "daemon/lib/sys/clock.h"
#include "daemon/lib/sys/file_lock.h"
#include "ringfence/error.h"

#define OWNER_BYTE 0
#define IO_BYTE 1
/* Time to wait for a previous daemon that was signalled but has not exited yet. */
#define OWNER_WAIT_NS (2000 * RF_MS_NS)
#define POLL_NS (10 * RF_MS_NS)

static bool lock_byte(int fd, int command, short type, off_t byte)
{
	return !fcntl(fd, command,
		      &(struct flock){.l_type = type, .l_start = byte, .l_len = 1});
}

/* Returns false with errno if the file is still locked after OWNER_WAIT_NS. */
static bool await_ownership(int fd)
{
	for (const uint64_t until_ns = rf_boot_ns() + OWNER_WAIT_NS;;
	     rf_wait_readable(-1, rf_boot_ns() + POLL_NS)) {
		if (lock_byte(fd, F_SETLK, F_WRLCK, OWNER_BYTE) &&
		    lock_byte(fd, F_OFD_SETLK, F_RDLCK, IO_BYTE))
			return true;
		if (rf_boot_ns() >= until_ns)
			return false;
	}
}

int rf_state_file_lock(struct daemon *d)
{
	const char *path = rf_restart_path(d, &RF_CTL_SESSIONS_SUFFIX[1]);
	bool has_kept_area = false;
	char err[512];
	int fd;

	for (uint32_t a = 0; a < d->areas; a++)
		has_kept_area |= d->area_state[a]->is_kept;
	if (!has_kept_area)
		return RF_EXIT_YES;
	if (rf_control_make_directory(d->socket, err, sizeof(err)) != 0)
		return rf_log_fatal(RF_EXIT_CONFIG, err);
	fd = d->sessions_fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd >= 0 && await_ownership(fd))
		return RF_EXIT_YES;
	/* The lock belongs to the old descriptor table, which a hung state holder keeps. */
	if (fd >= 0 && rf_reexec_kill_holder()) {
		rf_log(RF_LOG_WARNING, "The process ringfence-will has not responded to the "
				       "restart, and was killed.");
		if (await_ownership(fd))
			return RF_EXIT_YES;
	}
	rf_log(RF_LOG_ERR, "%s: Failed to lock the file: %s. %s", path, rf_error_text(errno),
	       fd < 0 ? "Check the directory of the control socket."
		      : "Another ringfenced is already running. Stop it first.");
	return RF_EXIT_CONFIG;
}

static void on_old_io_timer(struct rf_timer *t, uint64_t now_ns)
{
	const struct rf_event e = {.kind = RF_EV_ADMIN, .admin.verb = RF_ADMIN_OLD_IO_DONE};
	struct daemon *d = t->owner;

	if (rf_file_byte_is_locked(d->sessions_fd, IO_BYTE))
		rf_loop_set_timer(d->loop, t, now_ns + POLL_NS);
	else
		rf_dispatch_to_all_areas(d, &e);
}

void rf_state_file_await_old_io(struct daemon *d)
{
	static struct rf_timer timer = {.fire = on_old_io_timer};

	timer.owner = d;
	if (d->sessions_fd)
		rf_loop_set_timer(d->loop, &timer, rf_loop_clock_ns());
}
